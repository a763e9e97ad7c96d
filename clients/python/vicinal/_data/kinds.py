"""What the values of a column are.

An array tells that by its type, and a list mostly by the classes of its values. So few values are
looked at one by one.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from datetime import date, datetime
from types import NoneType
from typing import Any

from .._lazy import np
from .declaration import frame_type
from .values import Values, is_array, is_many, is_mapping, is_null, plain

_ARRAY_ITEMS_MAX = 4096

_CLASSES: dict[type, str] = {
    str: "string",
    bool: "bool",
    dict: "json",
    list: "list",
    tuple: "list",
    date: "timestamp",
    datetime: "timestamp",
}
"""Classes whose values have one kind, and are never null."""


def classes_of(part: Values) -> set[type]:
    if is_array(part) and part.dtype.kind != "O":
        return {part.dtype.type if part.ndim == 1 else np.ndarray}
    return set(map(type, part))


def present(part: Values) -> Values:
    """Returns the values that are not null."""
    classes = classes_of(part)
    if all(of in _CLASSES or issubclass(of, (int, np.integer, np.ndarray)) for of in classes):
        return part
    if all(of in _CLASSES or of in (int, NoneType) for of in classes):
        return [value for value in part if value is not None]
    return [value for value in part if not is_null(value)]


def scalar_type(parts: list[Values]) -> str:
    """The type that holds all values. `mixed` is a string that not all of them are."""
    dtypes = {part.dtype if is_array(part) and part.ndim == 1 else None for part in parts}
    dtype = dtypes.pop() if len(dtypes) == 1 else None
    is_typed = dtype is not None and dtype.kind != "O" and dtype != np.uint64
    if is_typed and (own := frame_type(dtype)):
        return own
    kinds = {kind for part in parts for kind in _kinds(part)}
    if kinds == {"list"}:
        return _list_type(parts)
    if kinds and kinds <= {"list", "json"}:
        return "json"
    if kinds == {"int64", "float64"}:
        return "float64"
    return "string" if not kinds else kinds.pop() if len(kinds) == 1 else "mixed"


def _list_type(parts: list[Values]) -> str:
    kinds: set[str] = set()
    for lists in filter(len, map(present, parts)):
        if max(map(len, lists)) > _ARRAY_ITEMS_MAX:
            return "json"
        if is_array(lists) and lists.ndim == 2 and lists.dtype.kind in "fib":
            items: Values = lists.reshape(-1)
            has_nulls = bool(np.isnan(items).any())
        else:
            items = list(itertools.chain.from_iterable(lists))
            has_nulls = len(present(items)) < len(items)
        if has_nulls:
            return "json"
        kinds.update(_kinds(items))
    item = (
        "float64" if kinds == {"int64", "float64"} else kinds.pop() if len(kinds) == 1 else "json"
    )
    return "json" if item in ("json", "mixed", "list") else f"array<{item}>"


def _kinds(part: Values) -> Iterator[str]:
    classes = classes_of(part) - {NoneType}
    for of in classes:
        own = (value for value in part if value.__class__ is of and not is_null(value))
        if of in _CLASSES:
            yield _CLASSES[of]
        elif of is int:
            numbers = [value for value in part if value.__class__ is int]
            yield from map(_kind, [min(numbers), max(numbers)])
        elif issubclass(of, (float, np.floating)):
            # pandas has NaN for missing texts.
            is_whole = is_array(part) and part.dtype.kind == "f"
            floats: Any = part if is_whole else [it for it in part if it.__class__ is of]
            if not np.isnan(floats).all():
                yield "float64"
        elif issubclass(of, (np.signedinteger, np.bool_, np.ndarray)):
            yield from map(_kind, itertools.islice(own, 1))
        else:
            yield from map(_kind, own)


def _kind(given: Any) -> str:
    value = plain(given)
    if isinstance(value, bool):
        return "bool"
    if isinstance(value, int):
        return "int64" if -(2**63) <= value < 2**63 else "mixed"
    if isinstance(value, (str, date)):
        return "string" if isinstance(value, str) else "timestamp"
    if hasattr(value, "__float__") and not is_many(value):
        return "float64"
    return "json" if is_mapping(value) else "list" if is_many(value) else "mixed"
