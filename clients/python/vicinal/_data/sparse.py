"""The forms in which sparse vectors are given. scipy is never imported for them."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import Any, TypeAlias

from .._lazy import np
from ..errors import InvalidArgument
from ..types import Message
from .values import Array, is_many, is_mapping, is_number

Entries: TypeAlias = tuple[list[int], list[float]]
"""The indexes and the values of one vector."""

_INDEX_MAX = 2**32 - 1
_EXPECTED = "expected {index: value}, or a sparse array of scipy"


class MatrixRow:
    """A row of a CSR matrix. It copies nothing, unlike the rows that scipy makes."""

    __slots__ = ("_matrix", "_row")

    def __init__(self, matrix: Any, row: int) -> None:
        self._matrix, self._row = matrix, row

    def parts(self) -> tuple[Array, Array]:
        start, end = self._matrix.indptr[self._row : self._row + 2].tolist()
        return self._matrix.indices[start:end], self._matrix.data[start:end]

    def __repr__(self) -> str:
        return "<a row of a sparse matrix>"


def is_scipy(value: object) -> bool:
    scipy = sys.modules.get("scipy.sparse")
    return scipy is not None and hasattr(value, "tocsr") and bool(scipy.issparse(value))


def is_sparse(value: object) -> bool:
    """Tells a sparse vector from a dense one."""
    if isinstance(value, MatrixRow) or is_mapping(value) or is_scipy(value):
        return True
    # The dense tensors of torch have methods of these names.
    return is_many(getattr(value, "indices", None)) and is_many(getattr(value, "values", None))


def is_by_index(value: object) -> bool:
    """Tells {index: value} from a row and from other dictionaries."""
    if not is_mapping(value) or not is_number(next(iter(value), None)):
        return False
    are_indexes = all(isinstance(key, (int, np.integer)) for key in list[object](value))
    return are_indexes and all(map(is_number, value.values()))


def matrix_rows(given: Any) -> list[MatrixRow]:
    """Returns the rows of any array or matrix of scipy. Repeated entries add up, as they do there."""
    if given.ndim > 2:
        raise InvalidArgument(f"expected a sparse vector in each row, not the shape {given.shape}")
    matrix = (given.tocoo().reshape(1, -1) if given.ndim == 1 else given).tocsr()
    if not matrix.has_canonical_format:
        matrix = matrix.copy()
        matrix.sum_duplicates()
    return [MatrixRow(matrix, row) for row in range(matrix.shape[0])]


def entries(vector: object) -> Entries:
    """Checks one vector. The server refuses repeated indexes, and values that are not finite."""
    given_indexes, given_values = _parts(vector)
    indexes, values = np.asarray(given_indexes), np.asarray(given_values)
    if indexes.ndim != 1 or indexes.shape != values.shape:
        raise ValueError("expected one value for each index")
    if not len(indexes):
        return [], []
    if indexes.dtype.kind == "U" and all(map(str.isdecimal, indexes.tolist())):
        # The keys of JSON are strings.
        indexes = np.array([int(index) for index in indexes.tolist()])
    if indexes.dtype.kind not in "iu" or indexes.min() < 0 or indexes.max() > _INDEX_MAX:
        raise ValueError(f"indexes are integers from 0 to {_INDEX_MAX:,}")
    if values.dtype.kind not in "fiub":
        raise TypeError("values are real numbers")
    return indexes.tolist(), values.tolist()


def sparse_message(vectors: Sequence[Entries]) -> Message:
    indexes: list[int] = []
    values: list[float] = []
    for own_indexes, own_values in vectors:
        indexes += own_indexes
        values += own_values
    lengths = [len(own) for own, _ in vectors]
    return {"sparse": {"lengths": lengths, "indexes": indexes, "values": values}}


def _parts(vector: Any) -> tuple[Any, Any]:
    if isinstance(vector, MatrixRow):
        return vector.parts()
    if is_scipy(vector):
        if vector.ndim > 1 and vector.shape[0] != 1:
            raise ValueError(f"expected one vector, not the shape {vector.shape}")
        return matrix_rows(vector)[0].parts()
    if is_mapping(vector):
        for name in ("indices", "indexes"):
            if name in vector and "values" in vector:
                return vector[name], vector["values"]
        return list(vector), list(vector.values())
    if is_sparse(vector):
        return vector.indices, vector.values
    if not is_many(vector):
        raise TypeError(_EXPECTED)
    pairs = [_pair(item) for item in vector]
    return [index for index, _ in pairs], [value for _, value in pairs]


def _pair(item: Any) -> tuple[Any, Any]:
    """An entry of an Arrow map, as polars or pandas holds it."""
    if is_mapping(item) and set(item) == {"key", "value"}:
        return item["key"], item["value"]
    pair = list(item) if is_many(item) else []
    if len(pair) != 2:
        raise TypeError(_EXPECTED)
    return pair[0], pair[1]
