"""Reads the frames and series of other libraries. pandas, polars and DuckDB need no pyarrow."""

from __future__ import annotations

import itertools
import sys
from collections.abc import Iterable, Iterator
from typing import Any

from .._lazy import np, optional
from ..errors import InvalidArgument
from .sparse import is_scipy, matrix_rows
from .values import Values, is_array, is_many, shown

SLICE_ROWS = 16_384
"""Rows that are converted at a time. It bounds the memory of a load."""


def is_frame(data: object) -> bool:
    if hasattr(data, "__arrow_c_stream__"):
        return not is_series(data)
    return _is(data, "pandas", "DataFrame") or _is(data, "polars", "LazyFrame")


def is_series(data: object) -> bool:
    """Whether the data is one column of a frame."""
    kinds = [("pandas", "Series"), ("polars", "Series"), ("pyarrow", "ChunkedArray")]
    return any(_is(data, *kind) for kind in kinds) or _is(data, "pyarrow", "Array")


def index_of(frame: Any) -> Values | None:
    """Returns the index of a pandas frame, if it can give the ids."""
    if not _is(frame, "pandas", "DataFrame") or "id" in frame.index.names:
        return None
    index = frame.index
    can_be_ids = index.inferred_type in ("integer", "string") and index.is_unique
    return column_values("the index", index) if can_be_ids and not index.hasnans else None


def frame_length(frame: Any) -> int | None:
    if is_scipy(frame):
        return int(frame.shape[0]) if frame.ndim > 1 else 1
    # DuckDB would run its query once more to count the rows.
    is_known = hasattr(frame, "__len__") and not _is(frame, "duckdb", "DuckDBPyRelation")
    return len(frame) if is_known else None


def slices(frame: Any) -> Iterator[dict[str, Values]]:
    """Yields the columns of a frame, some rows at a time."""
    from importlib.util import find_spec

    if _is(frame, "pandas", "DataFrame"):
        if "id" in frame.index.names and "id" not in frame.columns:
            frame = frame.reset_index("id")
        for start in range(0, len(frame), SLICE_ROWS):
            yield _named(frame.iloc[start : start + SLICE_ROWS].items())
    elif _is(frame, "polars", "LazyFrame"):
        yield from slices(frame.collect())
    elif _is(frame, "polars", "DataFrame"):
        for part in frame.iter_slices(SLICE_ROWS):
            yield _named(part.to_dict().items())
    elif _is(frame, "duckdb", "DuckDBPyRelation") and not find_spec("pyarrow"):
        # DuckDB 2 replaced `fetchone` by `iter_rows`.
        is_new = hasattr(frame.__class__, "iter_rows")
        result: Iterator[Any] = (
            frame.iter_rows() if is_new else iter(frame.project("*").fetchone, None)
        )
        while rows := list(itertools.islice(result, SLICE_ROWS)):
            yield _named(zip(frame.columns, zip(*rows, strict=True), strict=True))
    else:
        for batch in optional("pyarrow").RecordBatchReader.from_stream(frame):
            for start in range(0, len(batch), SLICE_ROWS):
                yield _named(
                    zip(batch.schema.names, batch.slice(start, SLICE_ROWS).columns, strict=True)
                )


def column_values(name: str, given: Any) -> Values:
    """Returns a series, an array or any iterable as an array or a list."""
    if _is(given, "builtins", "range") and max(abs(given.start), abs(given.stop)) < 2**53:
        return np.arange(int(given.start), int(given.stop), int(given.step))
    if _is(given, "pandas", "Series") or _is(given, "pandas", "Index"):
        is_numpy = isinstance(given.dtype, np.dtype)
        return np.asarray(given) if is_numpy else list(given.tolist())
    if _is(given, "polars", "Series"):
        return _from_polars(given)
    if _is(given, "pyarrow", "ChunkedArray"):
        return _from_arrow(given.combine_chunks())
    if _is(given, "pyarrow", "Array"):
        return _from_arrow(given)
    if _is(given, "numpy.ma", "MaskedArray"):
        masks = np.broadcast_to(np.asarray(given.mask), np.shape(given))
        return [None if mask.any() else row for row, mask in zip(given.data, masks, strict=True)]
    if is_scipy(given):
        return matrix_rows(given)
    if not is_many(given) or (is_array(given) and given.ndim == 0):
        raise InvalidArgument(f"`{name}` needs a value for each row, not {shown(given)}")
    return np.asarray(given) if hasattr(given, "__array__") else list(given)


def _is(value: object, library: str, name: str) -> bool:
    """Tests a type without importing its library."""
    return isinstance(value, getattr(sys.modules.get(library), name, ()))


def _named(columns: Iterable[tuple[object, Any]]) -> dict[str, Values]:
    named: dict[str, Values] = {}
    for label, given in columns:
        name = str(label)
        if name in named:
            raise InvalidArgument(f"the frame has two columns named `{name}`; drop one")
        named[name] = column_values(name, given)
    return named


def _from_polars(series: Any) -> Values:
    item = getattr(series.dtype, "inner", series.dtype)
    is_numeric = (item.is_float() or item.is_integer()) and not series.null_count()
    return np.asarray(series.to_numpy()) if is_numeric else list(series.to_list())


def _from_arrow(array: Any) -> Values:
    types = optional("pyarrow").types

    def is_numeric(of: Any) -> bool:
        return bool(types.is_floating(of.type) or types.is_integer(of.type)) and not of.null_count

    if is_numeric(array) or types.is_timestamp(array.type):
        return np.asarray(array.to_numpy(zero_copy_only=False))
    if types.is_map(array.type):
        return [None if pairs is None else dict(pairs) for pairs in array.to_pylist()]
    is_full_list = hasattr(array, "value_lengths") and not array.null_count
    if is_full_list and is_numeric(array.flatten()) and len(array.value_lengths().unique()) == 1:
        return np.asarray(array.flatten()).reshape(len(array), len(array[0]))
    return list(array.to_pylist())
