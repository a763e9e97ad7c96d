"""Sends any number of rows in batches, several at a time."""

from __future__ import annotations

import re
import time
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, NamedTuple, TypeVar

from .._channel import AsyncChannel, Started
from .._data.cutting import cut_column, cut_ids, detach
from .._data.encoding import checked_ids, encode_column, ids_message, key_message
from .._data.multi import is_matrix
from .._data.schema import Schema
from .._data.sparse import is_sparse
from .._data.tables import (
    BATCH_BYTES,
    HELD_S,
    UNNAMED,
    Source,
    Table,
    by_tenant,
    row_names,
    without_repeats,
)
from .._data.values import Values, is_array, is_null
from .._progress import Meter
from .._trace import current_traceparent
from ..errors import Error, InvalidArgument, is_too_large
from ..types import Copies, Key, Message, Progress, Written
from .copies import weakest, with_copies
from .embedding import Gaps, existing_rows, telling_cuts, with_named_texts
from .handles import Remote
from .parts import id_sizes
from .waiting import call_patiently

T = TypeVar("T")

# As in the Rust client's writer: while one batch is synced, the next ones are on the wire.
_BATCHES_IN_FLIGHT = 4
_ELEMENT_BYTES_MAX = 4
# A guess until rows have been measured: 128 indexes and values.
_SPARSE_BYTES = 1024
# The same for a list of vectors.
_MULTI_VECTORS = 32
# The server's model must embed the batches in flight within the time of a request.
_EMBEDDED_ROWS = 128


class _Batch(NamedTuple):
    ids: list[Any]
    names: Values
    """The ids, with their tenants if the rows have them."""
    request: Message
    size: int | None
    """About how many bytes it takes. A half is not measured."""

    @property
    def rows(self) -> Message:
        """The part of the request with the ids and the columns."""
        rows: Message = self.request.get("rows", self.request)
        return rows

    def halves(self) -> tuple[_Batch, _Batch]:
        middle = len(self.ids) // 2
        return self._part(slice(0, middle)), self._part(slice(middle, len(self.ids)))

    def _part(self, rows: slice) -> _Batch:
        part: Message = {
            "ids": cut_ids(self.rows["ids"], rows),
            "columns": [cut_column(it, rows, len(self.ids)) for it in self.rows["columns"]],
        }
        request = self.request | ({"rows": part} if "rows" in self.request else part)
        return _Batch(self.ids[rows], self.names[rows], request, None)


class _Flight(NamedTuple):
    batch: _Batch
    answer: Started[Message]


class Load:
    """One insert, upsert or update. `key` is the tenant of rows that name none."""

    def __init__(
        self, remote: Remote, method: str, fields: Message, source: Source, key: Key | None = None
    ) -> None:
        if source.is_async and not isinstance(remote.channel, AsyncChannel):
            raise InvalidArgument("an async iterator needs a connection from `connect_async`")
        self._source, self._key = source, key
        self._copies: Copies | None = None
        self._positions: list[Message] = []
        self._remote, self._method, self._fields = remote, method, remote.fields | fields
        self._flights: deque[_Flight] = deque()
        self._schema: Schema | None = None
        self._row_bytes, self._batch_bytes = 1, BATCH_BYTES
        self._row_count = self._inserted = self._updated = 0
        self._skipped: list[int | str] = []
        self._is_slow = self._is_in_doubt = False
        self._failure_of_source: BaseException | None = None
        self.has_failed_to_embed = False

    async def run(self, progress: Progress, convert: Callable[[Table], Table] = dict) -> Written:
        try:
            name = self._fields["collection"]
            with telling_cuts(self._remote), Meter(progress, name, "rows") as self._meter:
                while table := await self._take():
                    schema = await self._remote.schema()
                    table = with_named_texts(convert(table), schema, self._remote.embedder)
                    for part in self._parts(table, schema):
                        await self._embed_and_write(part)
                await self._land(leave=0)
                self._meter.show(self._row_count, self._source.row_count)
        except BaseException as error:
            for flight in self._flights:
                flight.answer.cancel()
            if isinstance(error, Error) and (self._row_count or self._flights or self._is_in_doubt):
                error.may_be_applied = True
            if self._row_count:
                more = "" if error is self._failure_of_source else " More may have been written."
                error.add_note(f"{self._row_count:,} rows were acknowledged.{more}")
            raise
        counts = Written(self._inserted, self._updated, self._skipped)
        return with_copies(counts, self._row_count, self._copies, self._positions)

    async def _embed_and_write(self, table: Table) -> None:
        """Writes the rows of each call of `embed` at once, so that a failure wastes no vector."""
        remote, is_update = self._remote, self._method == "Rows/Update"
        if (embedder := remote.embedder) is None:
            return await self._write(table)

        async def find(schema: Schema) -> Gaps:
            return Gaps(table, schema, embedder, is_update=is_update)

        if not (gaps := await self._embedding(remote.with_schema(find))).rows:
            return await self._write(table)
        for run in gaps.runs(await self._skip_existing(table, gaps.rows)):
            await self._write(await self._embedding(gaps.filled(run, remote)))

    async def _embedding(self, step: Awaitable[T]) -> T:
        """If a step fails, the rows before are seen through first."""
        try:
            return await step
        except (Exception, KeyboardInterrupt) as error:
            await self._land(leave=0)
            self._failure_of_source, self.has_failed_to_embed = error, True
            raise

    async def _skip_existing(self, table: Table, rows: list[int]) -> set[int]:
        if self._method != "Rows/Insert":
            return set()
        column = key_column(table, await self._remote.schema())
        tenants = [self._key] * len(table["id"]) if column is None else list(table[column])
        found = await existing_rows(self._remote, table, rows, tenants)
        ids = [table["id"][row] for row in sorted(found)]
        self._skipped += checked_ids(ids, await self._remote.schema())
        self._row_count += len(found)
        return found

    async def _write(self, table: Table) -> None:
        await self._keep_order(table)
        start = 0
        while start < len(table["id"]):
            start += await self._send(table, start)
            self._meter.show(self._row_count, self._source.row_count)

    def _parts(self, table: Table, schema: Schema) -> Iterator[Table]:
        """Cuts a table so that no part has a row twice. A part of an update has one tenant."""
        column = key_column(table, schema)
        for part in without_repeats(table, column):
            is_update = self._method == "Rows/Update"
            yield from by_tenant(part, column) if column and is_update else [part]

    async def _take(self) -> Table | None:
        """Returns the next table. If the source fails, the rows before are seen through first."""
        # The source may now change its arrays, and a batch in flight may have to be sent again.
        for flight in self._flights:
            for column in flight.batch.rows["columns"]:
                detach(column)
        began = time.monotonic()
        try:
            table = await self._source.take()
        except (Exception, KeyboardInterrupt) as error:
            await self._land(leave=0)
            self._failure_of_source = error
            raise
        # Nothing is gained by leaving batches in flight while a slow source makes the next.
        self._is_slow = time.monotonic() - began > HELD_S / 2
        return table

    async def _keep_order(self, table: Table) -> None:
        """Waits for earlier rows of the same ids, since batches in flight may pass each other."""
        if self._schema is not None and self._flights:
            ids = checked_ids(table["id"], self._schema)
            names = set(row_names(table, ids, key_column(table, self._schema)))
            if not all(names.isdisjoint(flight.batch.names) for flight in self._flights):
                await self._land(leave=0)

    async def _send(self, table: Table, start: int) -> int:
        """Sends the batch that begins at a row, and returns its length."""
        channel = self._remote.channel

        # The first batch goes alone. It shows whether the known schema still holds.
        async def first(schema: Schema) -> int:
            batch = self._cut(table, start, schema)
            while not await self._is_taken(batch):
                batch = self._cut(table, start, schema)
            self._schema = schema
            return len(batch.ids)

        if self._schema is None:
            return await self._remote.with_schema(first)
        try:
            batch = self._cut(table, start, self._schema)
        except InvalidArgument:
            # These rows may have a new column that the first batch did not have.
            await self._land(leave=0)
            return await self._remote.with_schema(first)
        call = (await channel.connection()).call(self._method, batch.request, current_traceparent())
        await self._land(leave=_BATCHES_IN_FLIGHT - 1)
        self._flights.append(_Flight(batch, channel.start(call)))
        if self._is_slow:
            await self._land(leave=0)
        return len(batch.ids)

    def _cut(self, table: Table, start: int, schema: Schema) -> _Batch:
        """Encodes as many rows as make a batch, going by the size of the last rows."""
        # An update rewrites all vectors of its rows, so they count even if they are not sent.
        vector_bytes = _ELEMENT_BYTES_MAX * sum(of["dimension"] for of in schema.vectors.values())
        vector_bytes += _SPARSE_BYTES * len(schema.sparse)
        vector_bytes += (
            _ELEMENT_BYTES_MAX
            * _MULTI_VECTORS
            * sum(of["dimension"] for of in schema.multi.values())
        )
        if _needs_model(table, schema):
            vector_bytes = max(vector_bytes, BATCH_BYTES // _EMBEDDED_ROWS)
        column, key = key_column(table, schema), self._key
        if key is not None and column is not None:
            raise InvalidArgument(f"the data has the column `{column}`, and `key` is given too")
        sent = {name: values for name, values in table.items() if name != "id"}
        if column is not None and self._method == "Rows/Update":
            keys = sent.pop(column)
            if len(set(keys)) > 1:
                raise InvalidArgument("the collection has changed; update again")
            key = keys[0]
        fields = self._fields if key is None else self._keyed(key, sent, len(table["id"]), schema)
        while True:
            fitting = min(self._batch_bytes // self._row_bytes, BATCH_BYTES // max(1, vector_bytes))
            rows = slice(start, start + max(1, fitting))
            ids = checked_ids(table["id"][rows], schema)
            columns = [
                encode_column(
                    bare_column(values, schema) if name == UNNAMED else schema.name_of(name),
                    values[rows],
                    schema,
                    ids,
                )
                for name, values in sent.items()
            ]
            size = sum(column.size for column in columns)
            size += sum(id_sizes(ids)) if schema.id_type == "string" else 0
            self._row_bytes = max(1, size // len(ids))
            if size <= 2 * self._batch_bytes or len(ids) == 1:
                break
        batch: Message = {
            "ids": ids_message(ids, schema),
            "columns": [of.message for of in columns],
        }
        names = ids if column is None else list(zip(table[column][rows], ids, strict=True))
        request = fields | (batch if self._method == "Rows/Update" else {"rows": batch})
        return _Batch(ids, names, request, size)

    def _keyed(self, key: object, columns: Table, row_count: int, schema: Schema) -> Message:
        """An update names its tenant in the request, and other writes in a column."""
        message = key_message(key, schema)
        if self._method == "Rows/Update":
            return self._fields | {"key": message}
        columns[str(schema.shard_key)] = [key] * row_count
        return self._fields

    async def _land(self, leave: int) -> None:
        while len(self._flights) > leave:
            await self._count(*self._flights.popleft())

    async def _count(self, batch: _Batch, begun: Awaitable[Message] | None = None) -> None:
        """Sees a batch through, in halves if it is too large."""
        if not await self._is_taken(batch, begun):
            for half in batch.halves():
                await self._count(half)

    async def _is_taken(self, batch: _Batch, begun: Awaitable[Message] | None = None) -> bool:
        """Counts the rows of a batch. If it is too large, later batches get half its size."""
        ids, channel = batch.ids, self._remote.channel
        try:
            answer = await call_patiently(channel, self._method, batch.request, self._meter, begun)
        except Error as error:
            if not is_too_large(error):
                error.args = (_with_id(str(error), ids),)
                raise
            if len(ids) == 1:
                error.args = (f"the row with id {ids[0]!r} alone is too large: {error}",)
                raise
            self._is_in_doubt |= error.may_be_applied
            if batch.size is not None:
                self._batch_bytes = min(self._batch_bytes, batch.size // 2)
            return False
        self._row_count += len(ids)
        self._copies = weakest(self._copies, answer)
        self._positions += answer["positions"]
        self._inserted += answer.get("inserted", 0)
        self._updated += answer.get("replaced", 0) + answer.get("updated", 0)
        for field in ("already_exists", "left_out", "missing"):
            self._skipped += [ids[place] for place in answer.get(field, ())]
        return True


def key_column(table: Table, schema: Schema) -> str | None:
    """The table's name for the shard key, if it has that column."""
    key = schema.shard_key
    return next((name for name in table if key and name and schema.name_of(name) == key), None)


def _needs_model(table: Table, schema: Schema) -> bool:
    """Whether the server may have to embed rows of a table."""
    if not schema.embedded:
        return False
    given = {schema.name_of(name): values for name, values in table.items()}
    # Only lists and arrays of objects can have gaps.
    whole = {name for name, it in given.items() if is_array(it) and it.ndim == 2}
    return any(
        name not in whole
        and not given.keys().isdisjoint([it["embed"]["from"], *it["embed"]["also_from"]])
        for name, it in schema.embedded.items()
    )


def bare_column(vectors: Values, schema: Schema) -> str:
    """The column for vectors that came without a name."""
    first = next((vector for vector in vectors if not is_null(vector)), None)
    if schema.multi and (is_matrix(first) or not (schema.vectors or schema.sparse)):
        return str(schema.multi_column()["name"])
    are_sparse = is_sparse(first) or (schema.sparse and not schema.vectors)
    return str((schema.sparse_column(None) if are_sparse else schema.vector(None))["name"])


def _with_id(refusal: str, ids: list[Any]) -> str:
    """The server names a row by its place in the batch, which the caller never sees."""

    def named(found: re.Match[str]) -> str:
        place = int(found["row"] or found["vector"])
        if place >= len(ids):
            return found[0]
        return f"id {ids[place]!r}" if found["row"] else f"the vector of id {ids[place]!r} in"

    pattern = r"\brow (?P<row>\d+)(?: of the batch)?|\bvector (?P<vector>\d+) of"
    return re.sub(pattern, named, refusal, count=1)
