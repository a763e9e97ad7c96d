"""Sends any number of rows in batches, several at a time."""

from __future__ import annotations

from collections import deque
from typing import Any, NamedTuple

from .._channel import Started
from .._data.encoding import checked_ids, encode_column, ids_message
from .._data.schema import Schema
from .._data.tables import UNNAMED, Source, Table
from .._progress import Meter
from ..errors import InvalidArgument
from ..types import Message, Progress, Written
from .handles import Remote

# As in the Rust client's writer: while one batch is synced, the next ones are on the wire.
_BATCH_BYTES = 2 << 20
_BATCHES_IN_FLIGHT = 4
_ELEMENT_BYTES_MAX = 4


class _Batch(NamedTuple):
    ids: list[Any]
    request: Message


class _Flight(NamedTuple):
    ids: list[Any]
    answer: Started[Message]


class Load:
    """One insert, upsert or update."""

    def __init__(self, remote: Remote, method: str, fields: Message) -> None:
        self._remote, self._method, self._fields = remote, method, remote.fields | fields
        self._flights: deque[_Flight] = deque()
        self._schema: Schema | None = None
        self._row_bytes = 1
        self._row_count = self._inserted = self._updated = 0
        self._skipped: list[int | str] = []

    async def run(self, source: Source, progress: Progress) -> Written:
        try:
            with Meter(progress, self._fields["collection"], "rows") as meter:
                for table in source:
                    await self._keep_order(table)
                    start = 0
                    while start < len(table["id"]):
                        start += await self._send(table, start)
                        meter.show(self._row_count, source.row_count)
                await self._land(leave=0)
                meter.show(self._row_count, source.row_count)
        except BaseException as error:
            for flight in self._flights:
                flight.answer.cancel()
            if self._row_count:
                error.add_note(
                    f"{self._row_count:,} rows were acknowledged. More may have been written."
                )
            raise
        return Written(self._inserted, self._updated, self._skipped)

    async def _keep_order(self, table: Table) -> None:
        """Waits for earlier rows of the same ids, since batches in flight may pass each other."""
        if self._schema is not None and self._flights:
            ids = set(checked_ids(table["id"], self._schema))
            if not all(ids.isdisjoint(flight.ids) for flight in self._flights):
                await self._land(leave=0)

    async def _send(self, table: Table, start: int) -> int:
        """Sends the batch that begins at a row, and returns its length."""
        channel = self._remote.channel

        # The first batch goes alone. It shows whether the known schema still holds.
        async def first(schema: Schema) -> int:
            batch = self._cut(table, start, schema)
            self._count(batch.ids, await channel.call(self._method, batch.request))
            self._schema = schema
            return len(batch.ids)

        if self._schema is None:
            return await self._remote.with_schema(first)
        try:
            batch = self._cut(table, start, self._schema)
        except InvalidArgument:
            # These rows may have a new column that the first batch did not have.
            return await self._remote.with_schema(first)
        call = (await channel.connection()).call(self._method, batch.request)
        await self._land(leave=_BATCHES_IN_FLIGHT - 1)
        self._flights.append(_Flight(batch.ids, channel.start(call)))
        return len(batch.ids)

    def _cut(self, table: Table, start: int, schema: Schema) -> _Batch:
        """Encodes as many rows as make a batch, going by the size of the last rows."""
        # An update rewrites all vectors of its rows, so they count even if they are not sent.
        vector_bytes = _ELEMENT_BYTES_MAX * sum(of["dimension"] for of in schema.vectors.values())
        while True:
            rows = slice(start, start + max(1, _BATCH_BYTES // max(self._row_bytes, vector_bytes)))
            ids = checked_ids(table["id"][rows], schema)
            columns = [
                encode_column(
                    schema.vector(None)["name"] if name == UNNAMED else name,
                    values[rows],
                    schema,
                    ids,
                )
                for name, values in table.items()
                if name != "id"
            ]
            size = sum(column.size for column in columns)
            self._row_bytes = size // len(ids)
            if size <= 2 * _BATCH_BYTES or len(ids) == 1:
                break
        batch: Message = {
            "ids": ids_message(ids, schema),
            "columns": [of.message for of in columns],
        }
        return _Batch(
            ids, self._fields | (batch if self._method == "Rows/Update" else {"rows": batch})
        )

    async def _land(self, leave: int) -> None:
        while len(self._flights) > leave:
            flight = self._flights.popleft()
            try:
                self._count(flight.ids, await flight.answer)
            except InvalidArgument as error:
                error.add_note(f"The rows of this batch are counted from id {flight.ids[0]!r}.")
                raise

    def _count(self, ids: list[Any], answer: Message) -> None:
        self._row_count += len(ids)
        self._inserted += answer.get("inserted", 0)
        self._updated += answer.get("replaced", 0) + answer.get("updated", 0)
        for field in ("already_exists", "left_out", "missing"):
            self._skipped += [ids[place] for place in answer.get(field, ())]
