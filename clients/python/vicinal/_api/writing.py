"""Writes. Each is on stable storage when it returns."""

from collections.abc import Mapping

from .._data.encoding import checked_ids, encode_column, ids_message
from .._data.frames import SLICE_ROWS, column_values
from .._data.schema import Schema
from .._data.tables import Source
from .._data.values import filter_message, is_many
from ..errors import InvalidArgument
from ..types import Message, Parameters, Progress, Written
from .handles import CollectionHandle, remote_of
from .loading import Load


async def insert(
    self: CollectionHandle, data: object, *, ids: object = None, progress: Progress = None
) -> Written:
    """Adds rows, and skips those whose ids exist.

    `data` is a frame of pandas, polars, pyarrow or DuckDB, a dictionary of columns, a dictionary
    or an object with named fields for one row, vectors, or any iterable of these. Give `ids` if it
    has no column `id`.
    """
    return await Load(remote_of(self), "Rows/Insert", {}, Source(data, ids)).run(progress)


async def upsert(
    self: CollectionHandle,
    data: object,
    *,
    ids: object = None,
    condition: str | None = None,
    parameters: Parameters | None = None,
    existing_only: bool = False,
    progress: Progress = None,
) -> Written:
    """Adds rows like `insert`, and replaces those whose ids exist if they pass `condition`."""
    fields: Message = {
        "condition": filter_message(condition, parameters),
        "existing_only": existing_only,
    }
    return await Load(remote_of(self), "Rows/Upsert", fields, Source(data, ids)).run(progress)


async def update(
    self: CollectionHandle,
    data: object,
    *,
    ids: object = None,
    condition: str | None = None,
    parameters: Parameters | None = None,
    progress: Progress = None,
) -> Written:
    """Sets the given columns of existing rows, if they pass `condition`. Other columns stay."""
    fields = {"filter": filter_message(condition, parameters)}
    return await Load(remote_of(self), "Rows/Update", fields, Source(data, ids)).run(progress)


async def update_where(
    self: CollectionHandle,
    filter: str,
    values: Mapping[str, object],
    *,
    parameters: Parameters | None = None,
) -> int:
    """Gives all rows that pass the same values, at once in each shard. Returns their number."""
    remote, passing = remote_of(self), filter_message(filter, parameters)

    async def attempt(schema: Schema) -> int:
        columns = [encode_column(name, [value], schema).message for name, value in values.items()]
        answer = await remote.call("Rows/Update", {"filter": passing, "columns": columns})
        return int(answer["updated"])

    return await remote.with_schema(attempt)


async def delete(
    self: CollectionHandle,
    ids: object = None,
    *,
    filter: str | None = None,
    parameters: Parameters | None = None,
) -> int:
    """Deletes rows by one id, by many or by a filter. Returns how many there were."""
    if (ids is None) == (filter is None):
        raise InvalidArgument('give either `ids` or `filter`; filter="true" deletes all rows')
    remote = remote_of(self)
    if passing := filter_message(filter, parameters):
        return int((await remote.call("Rows/Delete", {"filter": passing}))["deleted"])
    given = column_values("ids", ids if is_many(ids) else [ids])

    async def attempt(schema: Schema) -> int:
        distinct, deleted = list(dict.fromkeys(checked_ids(given, schema))), 0
        for start in range(0, len(distinct), SLICE_ROWS):
            request = {"ids": ids_message(distinct[start : start + SLICE_ROWS], schema)}
            deleted += (await remote.call("Rows/Delete", request))["deleted"]
        return deleted

    return await remote.with_schema(attempt)
