"""Turns the data of a write into tables: named columns of one length, with an `id` among them."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, TypeAlias

from .._lazy import np
from ..errors import InvalidArgument
from .frames import SLICE_ROWS, column_values, frame_length, is_frame, slices
from .rows import Rows
from .values import Values, is_array, is_many, is_mapping, shown

Table: TypeAlias = "dict[str, Values]"

UNNAMED = ""
"""The column name of bare vectors. It stands for the default vector column."""


class Source:
    """The data of a write. It is read once, as it is sent."""

    def __init__(self, data: object, ids: object) -> None:
        self._data = data
        self._ids = None if ids is None else column_values("ids", ids)
        self._taken = 0
        self.row_count = _length(data)
        if self._ids is not None:
            if self.row_count not in (None, len(self._ids)):
                raise self._mismatch(f"{self.row_count:,}")
            self.row_count = len(self._ids)

    def __iter__(self) -> Iterator[Table]:
        """Yields tables without repeated ids. Rows of one id keep their order."""
        for table in self._tables(self._data):
            yield from _without_repeats(table)
        if self._ids is not None and self._taken != len(self._ids):
            raise self._mismatch(f"{self._taken:,}")

    def _tables(self, data: object) -> Iterator[Table]:
        if isinstance(data, Rows):
            yield from self._columns(data.to_numpy())
        elif is_frame(data):
            for part in slices(data):
                yield from self._columns(part)
        elif is_mapping(data):
            yield from self._records([data]) if _is_record(data) else self._columns(data)
        elif is_array(data) and data.dtype.names:
            yield from self._columns({name: data[name] for name in data.dtype.names})
        elif hasattr(data, "__array__"):
            yield from self._columns({UNNAMED: data})
        elif is_many(data):
            yield from self._items(data)
        else:
            raise InvalidArgument(
                f"cannot write {shown(data)}; give a frame, a dictionary of columns, "
                "a list of dictionaries, or vectors with `ids`"
            )

    def _items(self, items: Iterable[Any]) -> Iterator[Table]:
        for are_tables, run in itertools.groupby(items, _is_table):
            if are_tables:
                yield from itertools.chain.from_iterable(map(self._tables, run))
                continue
            records = (dict(item) if is_mapping(item) else {UNNAMED: item} for item in run)
            while some := list(itertools.islice(records, SLICE_ROWS)):
                yield from self._records(some)

    def _columns(self, given: Mapping[str, object]) -> Iterator[Table]:
        table = {name: column_values(name, values) for name, values in given.items()}
        lengths = {name: len(values) for name, values in table.items()}
        count = max(lengths.values(), default=0)
        if any(length != count for length in lengths.values()):
            raise InvalidArgument(f"the columns must have one length, but have {lengths}")
        if count:
            table = self._with_ids(table, count)
        for start in range(0, count, SLICE_ROWS):
            yield {name: values[start : start + SLICE_ROWS] for name, values in table.items()}

    def _records(self, records: Iterable[Mapping[str, Any]]) -> Iterator[Table]:
        """Groups rows by their keys, since a missing key means something other than None."""
        groups: dict[frozenset[str], list[Table]] = {}
        keys_of_id: dict[str, frozenset[str]] = {}
        for record in records:
            row = self._with_ids({name: [value] for name, value in record.items()}, 1)
            keys, row_id = frozenset(row), str(row["id"][0])
            if keys_of_id.setdefault(row_id, keys) != keys:
                yield from map(_joined, groups.values())
                groups, keys_of_id = {}, {row_id: keys}
            groups.setdefault(keys, []).append(row)
        yield from map(_joined, groups.values())

    def _with_ids(self, table: Table, count: int) -> Table:
        if self._ids is None:
            if "id" not in table:
                raise InvalidArgument("rows need ids; add a column `id`, or give `ids=range(...)`")
            return table
        if "id" in table:
            raise InvalidArgument("the data has a column `id`, and `ids` is given too; drop one")
        self._taken += count
        if self._taken > len(self._ids):
            raise self._mismatch(f"at least {self._taken:,}")
        return {"id": self._ids[self._taken - count : self._taken], **table}

    def _mismatch(self, rows: str) -> InvalidArgument:
        count = 0 if self._ids is None else len(self._ids)
        return InvalidArgument(f"there are {count:,} ids for {rows} rows; give one for each")


def _is_record(data: Mapping[str, Any]) -> bool:
    return "id" in data and not is_many(data["id"])


def _is_table(item: object) -> bool:
    if is_mapping(item):
        return is_many(item.get("id"))
    return is_frame(item) or getattr(item, "ndim", None) == 2


def _length(data: Any) -> int | None:
    if is_mapping(data):
        first: Any = next(iter(data.values()), ())
        return 1 if _is_record(data) else frame_length(first)
    length = frame_length(data)
    if length and not is_frame(data) and _is_table(next(iter(data))):
        return None
    return length


def _joined(rows: list[Table]) -> Table:
    return {name: [row[name][0] for row in rows] for name in rows[0]}


def _without_repeats(table: Table) -> Iterator[Table]:
    """Yields the first row of each id, then the second of each, and so on."""
    ids = table["id"]
    if is_array(ids) and ids.dtype.kind in "iu" and np.all(ids[1:] > ids[:-1]):
        yield table
        return
    try:
        seen = dict.fromkeys(ids, 0)
    except TypeError:
        raise InvalidArgument("each id must be one integer or one string") from None
    if len(seen) == len(ids):
        yield table
        return
    rounds: dict[int, list[int]] = {}
    for row, row_id in enumerate(ids):
        seen[row_id] = rank = seen.get(row_id, 0) + 1
        rounds.setdefault(rank, []).append(row)
    for rows in rounds.values():
        yield {name: [values[row] for row in rows] for name, values in table.items()}
