"""Finds the declaration that fits some data, by the rules of `vicinal import`."""

from __future__ import annotations

import itertools
import re
from collections import Counter
from collections.abc import Callable, Iterable
from typing import Any, Literal

from .._lazy import np
from .._warning import warn
from .._wheel import column_name
from ..errors import InvalidArgument
from ..types import Element, Metric
from .declaration import (
    VECTOR_KINDS,
    Column,
    Declaration,
    MultiVector,
    SparseVector,
    Vector,
)
from .kinds import classes_of, present, scalar_type
from .multi import is_matrix
from .sparse import MatrixRow, is_by_index, is_scipy
from .tables import POSITION, UNNAMED, Table
from .values import (
    JsonString,
    Values,
    is_array,
    is_many,
    is_mapping,
    is_null,
    is_number,
    json_value,
    plain,
    shown,
    to_json,
)

_ID_NAMES = ("_id", "pk", "id", "doc_id", "ids", "uuid")
_LONG_DIMENSION = 16
_MEASURED_ROWS = 1000


class Plan:
    """The collection for some data, and the way from its tables to the collection's columns."""

    def __init__(
        self,
        sample: list[Table],
        index: Values | None,
        metric: Metric | None,
        declared: Declaration,
        *,
        is_embedded: bool,
    ) -> None:
        self._is_embedded = is_embedded
        self._parts: dict[str, list[Values]] = {}
        for table in sample:
            for name, values in table.items():
                self._parts.setdefault(name, []).append(values)
        self._row_count = sum(map(len, self._parts.pop(POSITION, [])))
        self._index = index
        self._has_texts = declared.get("texts") is not None
        self._stated = {column_name(key): of for key, of in declared.get("columns", {}).items()}
        if "vector" in declared:
            self._stated["vector"] = declared["vector"]
        self._shard_key = column_name(key) if (key := declared.get("shard_key")) else None
        self._names: dict[str, str] = {}
        self._converters: dict[str, Callable[[Any], object]] = {}
        self._series: list[str] = []
        self._id = self._choose_ids(declared.get("id"))
        self.declaration = declared.copy()
        self.declaration.pop("vector", None)
        self.declaration["columns"] = self._choose_columns(metric) | self._stated
        self.declaration["id"] = self._id_type

    def convert(self, table: Table) -> Table:
        """Returns a table with the ids, names and values of the collection."""
        positions = table.pop(POSITION)
        if self._id is not None:
            ids = table.get(self._id, [None] * len(positions))
        else:
            ids = positions if self._index is None else _taken(self._index, positions)
        if self._id_type is str and classes_of(ids) != {str}:
            ids = [_text(it) for it in ids]
        converted: Table = {"id": ids}
        if self._series:
            converted["vector"] = np.column_stack([table.pop(name) for name in self._series])
        for name, values in table.items():
            convert = self._converters.get(name)
            if convert is not None:
                values = [None if is_null(value) else convert(value) for value in values]
            if name != "id":
                converted[self._names.get(name, name)] = values
        return converted

    def _values(self, name: str) -> Iterable[Any]:
        values = itertools.chain.from_iterable(self._parts[name])
        return (value for value in values if not is_null(value))

    def _has(self, name: str, kind: type) -> bool:
        return any(issubclass(of, kind) for part in self._parts[name] for of in classes_of(part))

    def _with_keys(self, ids: list[Any]) -> list[Any]:
        """With a shard key, a row is named by its id and its tenant."""
        found = (name for name in self._parts if column_name(str(name)) == self._shard_key)
        if (name := next(found, None)) is None:
            return ids
        # A row without an id or a key is refused when it is written.
        keys = [plain(key) for key in self._values(name)]
        return list(zip(map(plain, ids), keys, strict=True)) if len(keys) == len(ids) else []

    def _choose_ids(self, stated: type[int | str] | None) -> str | None:
        """The column `id`, or one with a usual name and a value of its own in each row."""

        def can_be_ids(name: str) -> bool:
            if _distinct_ids(self._parts[name], self._row_count):
                return True
            values = [it for it in self._values(name) if not is_many(it) and not is_mapping(it)]
            is_whole = len(values) == self._row_count and not any(map(_has_fraction, values))
            return is_whole and len(set(self._with_keys(values))) == self._row_count

        usual = (name for it in _ID_NAMES for name in self._parts if str(name).lower() == it)
        found = "id" if "id" in self._parts else next(filter(can_be_ids, usual), None)
        parts = self._parts[found] if found else [] if self._index is None else [self._index]
        if (kind := _distinct_ids(parts, sum(map(len, parts)))) is None:
            ids = [value for part in parts for value in present(part)]
            if found == "id":
                _check_distinct(self._with_keys(ids))
            is_int = all(is_number(it) and -(2**63) <= plain(it) < 2**63 for it in ids)
            kind = int if is_int else str
        self._id_type: type[int | str] = stated or kind
        return found

    def _choose_columns(self, metric: Metric | None) -> dict[str, object]:
        free = [name for name in self._parts if name != "id"]
        found = self._choose_searched(free, metric)
        columns: dict[str, object] = {"vector": found.pop("")} if self._series else {}
        for name in (name for name in free if name not in self._series):
            stem = "vector" if name == UNNAMED else column_name(str(name))
            names = itertools.chain([stem], (f"{stem}_{n}" for n in itertools.count(2)))
            taken = {"id", *columns, *free} - {name}
            own = self._names.setdefault(name, next(it for it in names if it not in taken))
            if name not in (own, UNNAMED):
                warn(f"column {name!r} is called `{own}` in the collection")
            columns[own] = self._stated.get(own) or found.get(name) or self._scalar(name)
        return columns

    def _choose_searched(self, free: list[str], metric: Metric | None) -> dict[str, object]:
        """The dense and the sparse columns. Beside dense ones, dictionaries are JSON."""
        if self._is_embedded:
            # A model gives the collection its vectors, so nothing is guessed.
            own = [name for name in free if self._is_of_scipy(name)]
            found = {name: SparseVector(nullable=self._has_nulls(name)) for name in own}
            return {**self._choose_vectors(free, metric or "cosine", guesses=False), **found}
        stated = {key: of for key, of in self._stated.items() if isinstance(of, VECTOR_KINDS)}
        stated_multi = [key for key, of in stated.items() if isinstance(of, MultiVector)]
        stated_sparse = [key for key, of in stated.items() if isinstance(of, SparseVector)]
        sparse = [name for name in free if self._is_of_scipy(name)]
        wants_dense = metric is not None or len(stated) > len(stated_sparse + stated_multi)
        guesses = wants_dense or not (self._has_texts or sparse or stated)
        dense = self._choose_vectors(free, metric or "l2", guesses=guesses)
        if not dense and len(stated) == len(stated_sparse):
            sparse += [name for name in free if name not in sparse and self._is_by_index(name)]
        if not (dense or sparse or stated or (self._has_texts and metric is None)):
            if multi := self._choose_multi(free, metric or "cosine"):
                return multi
            raise InvalidArgument(
                f"no vectors were found among the columns {', '.join(map(repr, free)) or 'of no rows'}"
                '; declare them, as in vector=vicinal.Vector(384, "cosine"), '
                'or a text index, as in texts="body"'
            )
        if (sparse or stated_sparse) and not dense and metric not in (None, "ip"):
            raise InvalidArgument(f"sparse vectors are scored by the inner product, not {metric}")
        if UNNAMED in sparse and len(stated_sparse) == 1:
            self._names[UNNAMED] = stated_sparse[0]
        if UNNAMED in free and len(stated_multi) == 1 and self._has_matrices(UNNAMED):
            self._names[UNNAMED] = stated_multi[0]
        return {**dense, **{name: SparseVector(nullable=self._has_nulls(name)) for name in sparse}}

    def _choose_multi(self, free: list[str], metric: Metric) -> dict[str, object]:
        """Lists of vectors, for a collection that has nothing else to search."""
        found: dict[str, object] = {}
        for name in filter(self._has_matrices, free):
            first = np.asarray(next(filter(is_matrix, self._values(name)))[0])
            if metric not in ("ip", "cosine"):
                raise InvalidArgument(f"lists of vectors are scored by ip or cosine, not {metric}")
            element: Literal["f16", "f32"] = "f16" if first.dtype == np.float16 else "f32"
            found[name] = MultiVector(
                len(first), metric, element=element, nullable=self._has_nulls(name)
            )
        return found

    def _has_matrices(self, name: str) -> bool:
        values = itertools.islice(self._values(name), _MEASURED_ROWS)
        filled = (it for it in values if not hasattr(it, "__len__") or len(it))
        return {is_matrix(it) and _is_numbers(it[0]) for it in filled} == {True}

    def _is_of_scipy(self, name: str) -> bool:
        first = next(iter(self._values(name)), None)
        return isinstance(first, MatrixRow) or is_scipy(first)

    def _is_by_index(self, name: str) -> bool:
        values = itertools.islice(self._values(name), _MEASURED_ROWS)
        return {is_by_index(it) for it in values if not is_mapping(it) or len(it)} == {True}

    def _has_nulls(self, name: str) -> bool:
        return sum(len(present(part)) for part in self._parts[name]) < self._row_count

    def _choose_vectors(
        self, free: list[str], metric: Metric, *, guesses: bool
    ) -> dict[str, Vector]:
        """Lists with a telling name or of many floats; else the longest lists, or a series.

        Short lists and series are only guesses, for a collection that has nothing else to search.
        """
        measured = {name: length for name in free if (length := self._usual_length(name))}
        stated = [key for key, of in self._stated.items() if isinstance(of, Vector)]
        own = [name for name in measured if (column_name(name) if name else "vector") in stated]
        lengths = {it: n for it, n in measured.items() if column_name(it) not in self._stated}
        sure = own or [name for name in lengths if self._is_surely_vectors(name, lengths[name])]
        longest = max(lengths, key=lengths.__getitem__, default=None)
        numbered = (name for name in free if name[-1:].isdigit() and name not in measured)
        series = _series([name for name in numbered if scalar_type(self._parts[name]) in _NUMBERS])
        if not (sure or guesses or (len(series) >= _LONG_DIMENSION and not self._is_embedded)):
            return {}
        if not sure and len(series) > lengths.get(longest or "\0", 1):
            self._series = series
            return {"": Vector(len(series), metric)}
        sure = sure or ([] if longest is None else [longest])
        if stated and not own and len(stated) == len(sure) == 1:
            self._names[sure[0]] = stated[0]
        return {name: self._vector(name, measured[name], metric) for name in sure}

    def _usual_length(self, name: str) -> int | None:
        first = list(itertools.islice(self._values(name), _MEASURED_ROWS))
        lengths = Counter(map(len, filter(_is_numbers, map(_parsed, first))))
        length, count = max(lengths.items(), key=lambda pair: pair[1], default=(0, 0))
        return length if 2 * count > len(first) else None

    def _is_surely_vectors(self, name: str, length: int) -> bool:
        named = re.search(r"embed|vector|(?<![a-z])(vec|emb)s?(?![a-z])|^$", name.lower())
        first = np.asarray(_parsed(next(iter(self._values(name)))))
        return bool(named) or (length >= _LONG_DIMENSION and first.dtype.kind not in "iu")

    def _vector(self, name: str, length: int, metric: Metric) -> Vector:
        first = next(iter(self._values(name)))
        if isinstance(first, str):
            self._converters[name] = _parsed
        dtype = np.asarray(_parsed(first)).dtype.name
        elements: dict[str, Element] = {"float16": "f16", "bfloat16": "bf16", "int8": "i8"}
        element = elements.get(dtype, "f32")
        if metric in ("hamming", "jaccard"):
            return Vector(length if dtype == "bool" else 8 * length, metric, element="binary")
        element = "f32" if (element, metric) == ("i8", "cosine") else element
        return Vector(length, metric, element=element, nullable=self._has_nulls(name))

    def _scalar(self, name: str) -> Column:
        kind = scalar_type(self._parts[name])
        if kind == "mixed":
            kind, self._converters[name] = "string", _text
        elif kind == "json" and self._has(name, str):
            self._converters[name] = lambda it: JsonString(it) if isinstance(it, str) else it
        return Column(kind, nullable=self._names[name] != self._shard_key)


_NUMBERS = ("int8", "int16", "int32", "int64", "float32", "float64")


def _text(given: Any) -> object:
    value = plain(given)
    if isinstance(value, bytes):
        return _decoded(value)
    if is_null(value) or isinstance(value, str):
        return value
    try:
        value = json_value(value)
    except TypeError:
        return str(value)
    return value if isinstance(value, str) else to_json(value)


def _decoded(value: bytes) -> object:
    """Other bytes stay as they are, and are refused with their row."""
    try:
        return value.decode()
    except UnicodeDecodeError:
        return value


def _distinct_ids(parts: list[Values], count: int) -> type[int | str] | None:
    """The type of `count` different ids, if that is plain to see."""
    if parts and all(is_array(it) and it.ndim == 1 and it.dtype.kind == "i" for it in parts):
        ids = np.sort(np.concatenate(parts))
        return int if len(ids) == count and (ids[1:] != ids[:-1]).all() else None
    classes = {of for part in parts for of in classes_of(part)}
    if classes not in ({str}, {int}) or len(all_ids := set[Any]().union(*parts)) != count:
        return None
    return int if classes == {int} and -(2**63) <= min(all_ids) and max(all_ids) < 2**63 else str


def _taken(values: Values, places: Values) -> Values:
    return values[places] if is_array(values) else [values[at] for at in places]


def _check_distinct(ids: list[Any]) -> None:
    try:
        repeated = [key for key, count in Counter(ids).items() if count > 1]
    except TypeError:
        raise InvalidArgument("each id must be one integer or one string") from None
    if repeated:
        raise InvalidArgument(
            f"the id {shown(repeated[0])} comes twice; drop the repeats, "
            "or rename the column `id` to number the rows"
        )


def _has_fraction(value: Any) -> bool:
    value = plain(value)
    return isinstance(value, float) and not value.is_integer()


def _parsed(value: Any) -> Any:
    """Reads a vector that a CSV file had as text. Other values stay."""
    if not isinstance(value, str) or not value.lstrip().startswith("["):
        return value
    try:
        return [float(word) for word in value.strip().strip("[]").replace(",", " ").split()]
    except ValueError:
        return value


def _is_numbers(value: Any) -> bool:
    if is_array(value):
        return value.ndim == 1 and value.dtype.kind not in "OUSM"
    is_list = value.__class__ in (list, tuple)
    return is_list and all(issubclass(of, (int, float, np.number)) for of in set(map(type, value)))


def _series(names: list[str]) -> list[str]:
    """The longest series like `dim_0`, `dim_1` and so on."""
    by_stem: dict[str, dict[int, str]] = {}
    for name in names:
        if found := re.fullmatch(r"(.*?)([0-9]+)", name):
            by_stem.setdefault(found[1], {})[int(found[2])] = name
    whole = (it for it in by_stem.values() if min(it) <= 1 and max(it) - min(it) + 1 == len(it))
    longest = max(whole, key=len, default=dict[int, str]())
    return [longest[number] for number in sorted(longest)]
