"""One write that puts rows in the place of others."""

from .._data.encoding import checked_ids, encode_column, ids_message, key_message
from .._data.schema import Schema
from .._data.tables import UNNAMED, Source, Table
from .._data.values import filter_message
from .._progress import Meter
from ..errors import InvalidArgument
from ..types import Key, Message, Parameters, Replaced
from .embedding import Gaps, telling_cuts, with_named_texts
from .handles import CollectionHandle, Remote, remote_of
from .levels import check_level
from .loading import bare_column, key_column
from .waiting import call_patiently


async def replace(
    self: CollectionHandle,
    filter: str,
    data: object,
    *,
    parameters: Parameters | None = None,
    ids: object = None,
    key: Key | None = None,
) -> Replaced:
    """Upserts rows and deletes the others that pass `filter`, such as a document's old chunks.

    It is one request, and no reader of a shard sees both. A row with the same id and text keeps
    its vector. With `key`, it writes and deletes only that tenant's rows.
    """
    with telling_cuts(remote := remote_of(self)):
        return await write(remote, filter_message(filter, parameters), Source(data, ids), key)


async def write(
    remote: Remote, filter: Message | None, source: Source, key: Key | None
) -> Replaced:
    if filter is None:
        raise InvalidArgument("give the filter of the rows to replace; `upsert` deletes none")
    await check_level(remote)
    table = await _whole(source)

    async def attempt(schema: Schema) -> Replaced:
        own, rows = filter, with_named_texts(table, schema, remote.embedder)
        if key is not None:
            key_message(key, schema)
            if column := key_column(rows, schema):
                raise InvalidArgument(f"the data has the column `{column}`, and `key` is given too")
            tenant = filter_message(
                f"({filter['text']}\n) and {schema.shard_key} = {{_key}}", {"_key": key}
            )
            assert tenant is not None
            own = tenant | {"parameters": filter["parameters"] | tenant["parameters"]}
            rows = dict(rows)
            rows[str(schema.shard_key)] = [key] * len(rows["id"])
        with Meter(False, "", "rows") as meter:
            if not len(rows["id"]):
                answer = await call_patiently(
                    remote.channel, "Rows/Delete", remote.fields | {"filter": own}, meter
                )
                return Replaced(0, 0, answer["deleted"])
            batch = _message(await _embedded(remote, rows, schema, key), schema)
            request = remote.fields | {"rows": batch, "replace": own}
            answer = await call_patiently(remote.channel, "Rows/Upsert", request, meter)
        return Replaced(answer["inserted"], answer["replaced"], answer["deleted"])

    return await remote.with_schema(attempt)


async def _whole(source: Source) -> Table:
    tables: list[Table] = []
    while table := await source.take():
        tables.append(table)
    if any(table.keys() != tables[0].keys() for table in tables):
        raise InvalidArgument("the rows of `replace` must all have the same columns")
    if len(tables) == 1:
        return tables[0]
    return {
        name: [it for of in tables for it in of[name]] for name in (tables[0] if tables else ["id"])
    }


async def _embedded(remote: Remote, table: Table, schema: Schema, key: Key | None) -> Table:
    if remote.embedder is None:
        return table
    gaps = Gaps(table, schema, remote.embedder, is_update=False)
    await gaps.keep_stored(remote, key)
    return await gaps.filled(list(range(len(table["id"]))), remote) if gaps.rows else table


def _message(table: Table, schema: Schema) -> Message:
    ids = checked_ids(table["id"], schema)
    columns = [
        encode_column(
            bare_column(it, schema) if name == UNNAMED else schema.name_of(name), it, schema, ids
        )
        for name, it in table.items()
        if name != "id"
    ]
    return {"ids": ids_message(ids, schema), "columns": [of.message for of in columns]}
