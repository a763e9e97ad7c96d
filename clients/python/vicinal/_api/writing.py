"""Writes. Each is on stable storage when it returns."""

from collections.abc import Callable, Mapping
from typing import Any

from .._data.encoding import checked_ids, encode_column, ids_message, key_message
from .._data.frames import SLICE_ROWS, column_values
from .._data.rows import Rows
from .._data.schema import Schema
from .._data.tables import Source
from .._data.values import filter_message, is_many
from .._names import listed
from .._progress import Meter
from ..errors import Error, InvalidArgument, PermissionDenied, Unimplemented
from ..types import Copies, Count, Key, Message, Names, Parameters, Progress, UpdatedParts, Written
from .copies import counted, weakest
from .embedding import with_vector
from .handles import CollectionHandle, remote_of
from .loading import Load
from .parts import Parts, id_sizes


async def insert(
    self: CollectionHandle,
    data: object,
    *,
    ids: object = None,
    key: Key | None = None,
    progress: Progress = None,
) -> Written:
    """Adds rows, and skips those whose ids exist.

    `data` is a frame of pandas, polars, pyarrow or DuckDB, a dictionary of columns, a dictionary
    or an object with named fields for one row, vectors, or any iterable of these. Give `ids` if it
    has no column `id`, and the tenant as `key` if it lacks the column of the shard key.

    With a model, it also takes bare texts. Rows that bring no vector are embedded.
    """
    return await Load(remote_of(self), "Rows/Insert", {}, Source(data, ids), key).run(progress)


async def upsert(
    self: CollectionHandle,
    data: object,
    *,
    ids: object = None,
    key: Key | None = None,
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
    return await Load(remote_of(self), "Rows/Upsert", fields, Source(data, ids), key).run(progress)


async def update(
    self: CollectionHandle,
    data: object,
    *,
    ids: object = None,
    key: Key | None = None,
    condition: str | None = None,
    parameters: Parameters | None = None,
    progress: Progress = None,
) -> Written:
    """Sets the given columns of existing rows, if they pass `condition`. Other columns stay.

    With a shard key, that column or `key` names the tenants, unless your row rule fixes it.
    """
    fields = {"filter": filter_message(condition, parameters)}
    return await Load(remote_of(self), "Rows/Update", fields, Source(data, ids), key).run(progress)


async def modify(
    self: CollectionHandle,
    id: int | str,
    change: Callable[[dict[str, Any]], Mapping[str, object]],
    *,
    key: Key | None = None,
    columns: Names = "*",
) -> bool:
    """Reads a row, and sets the columns that `change` returns. Returns whether the row exists.

    If somebody else writes the row in between, it begins again, so no change is lost.
    """
    remote, refused = remote_of(self), None

    async def read(schema: Schema) -> tuple[Rows, list[str]]:
        request = {
            "ids": ids_message(checked_ids([id], schema), schema),
            "key": None if key is None else key_message(key, schema),
            "columns": listed(columns),
            "options": {"consistency": "strong"},
            "with_versions": True,
        }
        answer = await remote.call("Rows/Get", request)
        return Rows(answer["rows"], answer, schema), answer["versions"]

    while True:
        rows, versions = await remote.with_schema(read)
        if not len(rows):
            return False
        if not versions:
            raise Unimplemented("the server knows no versions of rows; upgrade it")
        if versions == refused:
            raise PermissionDenied("the row is not yours to change")
        row = Source([{**change(rows[0]), "id": id}], None)
        if (await Load(remote, "Rows/Update", {"versions": versions}, row, key).run(False)).updated:
            return True
        refused = versions


async def update_where(
    self: CollectionHandle,
    filter: str,
    values: Mapping[str, object],
    *,
    parameters: Parameters | None = None,
    in_parts: bool = False,
    progress: Progress = None,
    on_part: Callable[[UpdatedParts], object] | None = None,
    after: UpdatedParts | None = None,
) -> Count:
    """Gives all rows that pass the same values, at once in each shard. Returns their number.

    in_parts: update any number of rows, in several writes. Others see it happen bit by bit.
    on_part: is told after each part but the last what is done so far.
    after: what `on_part` was last told. The same update then goes on from there.
    """
    if not in_parts and (on_part or after):
        raise InvalidArgument("`on_part` and `after` need `in_parts=True`")
    remote, passing = remote_of(self), filter_message(filter, parameters)
    values = await with_vector(remote, dict(values))
    done = after or UpdatedParts(0, [], b"")
    copies: Copies | None = None

    async def attempt(schema: Schema) -> Message:
        columns = [encode_column(name, [value], schema).message for name, value in values.items()]
        request: Message = {"filter": passing, "columns": columns}
        if in_parts:
            request |= {"in_parts": True, "cursor": done.cursor}
        part: Message = await remote.call("Rows/Update", request)
        return part

    with Meter(progress if in_parts else False, self.name, "rows") as meter:
        while True:
            try:
                answer = await remote.with_schema(attempt)
            except Error as error:
                error.may_be_applied |= bool(done.positions)
                raise
            copies = weakest(copies, answer)
            positions = done.positions + answer["positions"]
            done = UpdatedParts(done.updated + answer["updated"], positions, answer["next"])
            meter.show(done.updated, None)
            if not done.cursor:
                return counted(done.updated, copies, positions)
            if on_part:
                on_part(done)


async def delete(
    self: CollectionHandle,
    ids: object = None,
    *,
    key: Key | None = None,
    filter: str | None = None,
    parameters: Parameters | None = None,
) -> Count:
    """Deletes rows by one id, by many or by a filter. Returns how many there were.

    key: with a shard key, the tenant. Ids need it, unless your row rule fixes it.
    """
    if (ids is None) == (filter is None):
        raise InvalidArgument('give either `ids` or `filter`; filter="true" deletes all rows')
    remote = remote_of(self)
    if passing := filter_message(filter, parameters):
        own = None if key is None else key_message(key, await remote.fresh_schema())
        answer = await remote.call("Rows/Delete", {"filter": passing, "key": own})
        return counted(answer["deleted"], weakest(None, answer), answer["positions"])
    given = column_values("ids", ids if is_many(ids) else [ids])

    async def attempt(schema: Schema) -> Count:
        distinct, deleted = list(dict.fromkeys(checked_ids(given, schema))), 0
        tenant = None if key is None else key_message(key, schema)
        copies: Copies | None = None
        positions: list[Message] = []
        answers: list[Message] = []

        async def send(some: list[Any]) -> None:
            request = {"ids": ids_message(some, schema), "key": tenant}
            answers.append(await remote.call("Rows/Delete", request))

        try:
            await Parts(SLICE_ROWS).send(distinct, id_sizes(distinct), send)
        except Error as error:
            error.may_be_applied |= bool(answers)
            raise
        for answer in answers:
            deleted, copies = deleted + answer["deleted"], weakest(copies, answer)
            positions += answer["positions"]
        return counted(deleted, copies, positions)

    return await remote.with_schema(attempt)
