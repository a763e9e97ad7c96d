"""Reads without a query vector. In `columns`, "*" is all scalar columns and "**" adds vectors."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Callable
from typing import TYPE_CHECKING, Any, Literal, Unpack

from .._data.encoding import checked_ids, ids_message, key_message
from .._data.facets import term
from .._data.frames import SLICE_ROWS, column_values
from .._data.pictures import Picture
from .._data.rows import Rows, of_pages
from .._data.schema import Schema
from .._data.values import filter_message, from_message, is_many
from .._names import check_keywords, listed
from .._progress import Meter
from ..errors import Internal, InvalidArgument
from ..types import Consistency, FrameOptions, Key, Message, Names, Parameters, Progress
from .feed import cursor_text
from .handles import CollectionHandle, remote_of
from .levels import check_level

if TYPE_CHECKING:
    import pandas
    import polars
    import pyarrow

# The server refuses an aggregation with more groups, so this limit never cuts an answer short.
_GROUPS_MAX = 65_536


async def get(
    self: CollectionHandle,
    ids: object,
    *,
    key: Key | None = None,
    columns: Names = "*",
    partial_ok: bool = False,
    consistency: Consistency | None = None,
) -> Rows:
    """Reads up to 16,384 rows by id, in the given order. Unknown ids are left out.

    key: with a shard key, the tenant of the ids, unless your row rule fixes it.
    """
    remote, given = remote_of(self), column_values("ids", ids if is_many(ids) else [ids])
    options = {"partial_ok": partial_ok, "consistency": consistency}
    request: Message = {"columns": listed(columns), "options": options}

    async def attempt(schema: Schema) -> Rows:
        if len(given):
            wanted = ids_message(checked_ids(given, schema), schema)
            tenant = None if key is None else key_message(key, schema)
            answer = await remote.call("Rows/Get", request | {"ids": wanted, "key": tenant})
        else:
            # The server takes no empty list of ids, but the answer should have its columns.
            answer = await remote.call("Rows/Scroll", request | {"filter": {"text": "false"}})
        return Rows(answer["rows"], answer, schema)

    return await remote.with_schema(attempt)


async def count(
    self: CollectionHandle,
    filter: str | None = None,
    *,
    parameters: Parameters | None = None,
    consistency: Consistency | None = None,
) -> int:
    """Counts all rows, or those that pass a filter."""
    request = {
        "filter": filter_message(filter, parameters),
        "options": {"consistency": consistency},
    }
    return int((await remote_of(self).call("Rows/Count", request))["rows"])


async def scroll(
    self: CollectionHandle,
    filter: str | None = None,
    *,
    parameters: Parameters | None = None,
    columns: Names = "*",
    order_by: str | None = None,
    descending: bool = False,
    page_rows: int = 1000,
    partial_ok: bool = False,
    consistency: Consistency | None = None,
) -> AsyncGenerator[Rows, None]:
    """Yields pages of rows. Every row that exists from the first page to the last comes once."""
    remote = remote_of(self)
    order = {"column": order_by or "id", "direction": "descending" if descending else "ascending"}
    request: Message = {
        "filter": filter_message(filter, parameters),
        "columns": listed(columns),
        "order_by": order if order_by or descending else None,
        "limit": page_rows,
        "options": {"partial_ok": partial_ok, "consistency": consistency},
    }
    schema = await remote.fresh_schema()
    while True:
        answer = await remote.call("Rows/Scroll", request)
        if (rows := Rows(answer["rows"], answer, schema)) or rows.missing_rows:
            yield rows
        if not answer["next"]:
            return
        request["cursor"] = answer["next"]


async def export(
    self: CollectionHandle,
    filter: str | None = None,
    *,
    parameters: Parameters | None = None,
    progress: Progress = None,
    on_cursor: Callable[[str], object] | None = None,
) -> AsyncGenerator[Rows, None]:
    """Yields pages with all columns, as the collection was when the first page was asked for.

    on_cursor: called after the last page, with the cursor from which `changes` goes on.
    """
    remote = remote_of(self)
    channel = remote.channel.for_long_call()
    stream = await channel.call(
        "Rows/Export", remote.fields | {"filter": filter_message(filter, parameters)}
    )
    try:
        head = await channel.finish(stream.next())
        schema, received = Schema(head["spec"]), 0
        with Meter(progress, self.name, "rows") as meter:
            while answer := await channel.finish(stream.next()):
                rows = Rows(answer["rows"], head, schema)
                received += len(rows)
                meter.show(received, head["row_count"])
                yield rows
    finally:
        # A traceback would keep the stream, and one of the server's few exports, alive.
        del stream
    if received != head["row_count"]:
        raise Internal(f"an export of {head['row_count']} rows ended after {received}")
    if on_cursor:
        on_cursor(cursor_text(head["cursor"]))


async def to_pandas(
    self: CollectionHandle, filter: str | None = None, **options: Unpack[FrameOptions]
) -> pandas.DataFrame:
    """Returns all rows, or those that pass a filter, as one frame in the order of their ids.

    With a shard key, they are in the order of their tenants first.

    columns: the columns to read, by default all. With all, the rows are those of one moment.
    parameters, progress: as in `export`.
    """
    return (await _all(self, filter, options)).to_pandas()


async def to_polars(
    self: CollectionHandle, filter: str | None = None, **options: Unpack[FrameOptions]
) -> polars.DataFrame:
    """Like `to_pandas`, for polars."""
    return (await _all(self, filter, options)).to_polars()


async def to_arrow(
    self: CollectionHandle, filter: str | None = None, **options: Unpack[FrameOptions]
) -> pyarrow.Table:
    """Like `to_pandas`, for pyarrow."""
    return (await _all(self, filter, options)).to_arrow()


async def _all(self: CollectionHandle, filter: str | None, options: FrameOptions) -> Rows:
    check_keywords(options, FrameOptions.__annotations__)
    columns, parameters = options.get("columns", "**"), options.get("parameters")
    if columns == "**":
        pages = export(self, filter, parameters=parameters, progress=options.get("progress"))
    else:
        pages = scroll(self, filter, parameters=parameters, columns=columns, page_rows=SLICE_ROWS)
    return of_pages([page async for page in pages] or [await get(self, [], columns=columns)])


async def aggregate(
    self: CollectionHandle,
    *figures: str,
    group_by: Names = (),
    filter: str | None = None,
    parameters: Parameters | None = None,
    order: Literal["count", "key"] = "count",
    reversed: bool = False,
    limit: int | None = None,
    consistency: Consistency | None = None,
) -> list[dict[str, Any]]:
    """Returns a dictionary for each group, with its keys, `count(*)` and the figures.

    A figure is count, min, max, sum or avg of a column, like "avg(price)".
    Timestamps can be grouped by a unit, like "month(created)", and JSON by a path, like "meta.brand".
    `reversed` puts the fewest rows or the highest keys first.
    """
    remote = remote_of(self)
    keys = {text: term(text, "time_unit") for text in listed(group_by)}
    computed = {text: term(text, "function") for text in figures if text != "count(*)"}
    for text, figure in computed.items():
        if "function" not in figure:
            raise InvalidArgument(f'`{text}` is not a figure; write it like "avg(price)"')
    request: Message = {
        "group_by": list(keys.values()),
        "figures": list(computed.values()),
        "filter": filter_message(filter, parameters),
        "order": order,
        "reversed": reversed,
        "limit": _GROUPS_MAX if limit is None else limit,
        "options": {"consistency": consistency},
    }
    if reversed:
        await check_level(remote)
    answer, schema = await remote.call("Rows/Aggregate", request), await remote.fresh_schema()

    def named(terms: dict[str, Message], values: list[Message]) -> Message:
        found: Message = {}
        for (text, of), value in zip(terms.items(), values, strict=True):
            column_type = schema.scalars.get(of["column"], {}).get("type")
            found[text] = from_message(
                value, None if of.get("function") == "count" else column_type
            )
        return found

    return [
        named(keys, group["keys"]) | {"count(*)": group["rows"]} | named(computed, group["values"])
        for group in answer["groups"][:limit]
    ]


async def map(
    self: CollectionHandle,
    filter: str | None = None,
    *,
    parameters: Parameters | None = None,
    vector_column: str | None = None,
    rows: int | None = None,
    colour_by: str | None = None,
    with_queries: bool = False,
    partial_ok: bool = False,
    consistency: Consistency | None = None,
) -> Picture:
    """Draws a sample of the vectors as points in a plane. This takes up to some seconds.

    vector_column: the column to draw, if not the default one.
    rows: the size of the sample, at most and by default 10,000.
    colour_by: a scalar column whose values come with the points.
    with_queries: also place the recent queries of all users. This needs the right `manage`.
    """
    remote = remote_of(self)
    request: Message = {
        "filter": filter_message(filter, parameters),
        "vector_column": vector_column,
        "rows": rows,
        "colour_by": colour_by,
        "with_queries": with_queries,
        "options": {"partial_ok": partial_ok, "consistency": consistency},
    }
    return Picture(await remote.call("Search/Map", request), await remote.fresh_schema())
