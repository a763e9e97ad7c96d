"""Single values: their checks, and their form in filters and defaults."""

from __future__ import annotations

import json
import math
import os
import re
import sys
from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, date, datetime, time, timedelta
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, TypeAlias, TypeGuard, cast

from .._lazy import np
from ..errors import InvalidArgument
from ..types import Message, Parameters

if TYPE_CHECKING:
    from numpy.typing import NDArray

Array: TypeAlias = "NDArray[Any]"
Values: TypeAlias = "Array | list[Any]"
"""The values of one column."""

MISFITS = (TypeError, ValueError, OverflowError)
"""The exceptions of a value that cannot be converted."""

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)


class JsonString(str):
    """A JSON value that is a string, as it is read. Written back, it is not taken for JSON text."""

    __slots__ = ()


def is_array(value: object) -> TypeGuard[Array]:
    return isinstance(value, np.ndarray)


def is_mapping(value: object) -> TypeGuard[Mapping[str, Any]]:
    return isinstance(value, Mapping)


def is_many(value: object) -> TypeGuard[Iterable[Any]]:
    """Whether a value is a list or like one. Texts and dictionaries are single values."""
    return isinstance(value, Iterable) and not isinstance(value, (str, bytes, Mapping))


def fields_of(value: Any) -> dict[str, Any] | None:
    """Returns the fields of a dataclass, a model of pydantic or attrs, or a named tuple."""
    kind: Any = value.__class__
    if hasattr(kind, "__dataclass_fields__"):
        import dataclasses

        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if hasattr(kind, "__attrs_attrs__"):
        return {field.name: getattr(value, field.name) for field in kind.__attrs_attrs__}
    if hasattr(kind, "model_fields"):
        return dict(value)
    if hasattr(kind, "_asdict"):
        # One of numbers alone, like a point, is a vector.
        is_row = "id" in value._fields or not all(map(is_number, value))
        return dict(value._asdict()) if is_row else None
    return dict(value.__dict__) if kind is SimpleNamespace else None


def is_number(value: object) -> bool:
    return isinstance(value, (int, float, np.number))


def is_null(value: Any) -> bool:
    """Whether a value is None, or the mark of numpy or pandas for a missing value."""
    kind = value.__class__
    if kind is str or kind is int:
        return False
    if issubclass(kind, (float, np.floating)):
        return math.isnan(value)
    if kind is np.datetime64:
        return bool(np.isnat(value))
    pandas = sys.modules.get("pandas")
    return value is None or (pandas is not None and (value is pandas.NA or value is pandas.NaT))


def plain(value: Any) -> Any:
    """Turns a numpy scalar into Python's own."""
    if not issubclass(value.__class__, np.generic):
        return value
    kind = value.dtype.kind
    return (value.astype(f"{kind}8[us]") if kind in "mM" else value).item()


def shown(value: object) -> str:
    """Returns a value for a message, cut short."""
    import reprlib

    return reprlib.repr(plain(value))


def to_bool(value: Any) -> bool:
    if value not in (0, 1):
        raise ValueError("expected True or False")
    return bool(value)


def to_int(value: Any) -> int:
    # pandas turns integers into floats when one of them is missing.
    if isinstance(value, (str, bytes)) or int(value) != value:
        raise ValueError("expected an integer")
    if not -(2**63) <= int(value) < 2**63:
        raise ValueError("expected a signed integer of at most 64 bits")
    return int(value)


def to_float(value: Any) -> float:
    if isinstance(value, (str, bytes)):
        raise TypeError("expected a number")
    return float(value)


def to_string(value: object) -> str:
    if isinstance(value, str):
        return value
    import uuid

    if isinstance(value, (uuid.UUID, os.PathLike)):
        return str(cast(object, value))
    raise TypeError("expected a string")


def to_microseconds(value: Any) -> int:
    """Takes a datetime, a date, ISO 8601 text or microseconds. A time without a zone is UTC."""
    value = plain(value)
    if isinstance(value, str):
        value = datetime.fromisoformat(value.strip())
    if isinstance(value, datetime):
        return ((value if value.tzinfo else value.replace(tzinfo=UTC)) - _EPOCH) // _MICROSECOND
    if isinstance(value, date):
        return (value - _EPOCH.date()) // _MICROSECOND
    return to_int(value)


def from_microseconds(microseconds: int) -> datetime | int:
    """Returns a time in UTC. Outside of Python's years 1 to 9999 it stays a number."""
    try:
        return _EPOCH + microseconds * _MICROSECOND
    except OverflowError:
        return microseconds


def to_json(value: object) -> str:
    """A string is JSON text already, as frames and files hold it."""
    if isinstance(value, str) and not isinstance(value, JsonString):
        return value
    try:
        return _JSON.encode(value)
    except MISFITS:
        # NaN and unusual keys are rare, and only found by going through all parts.
        return _JSON.encode(json_value(value))


def json_value(value: Any) -> Any:
    """Returns a copy made of the types that JSON has. Missing values become None."""
    value = _json_part(value)
    if is_mapping(value):
        return {_json_part(key): json_value(part) for key, part in value.items()}
    return [json_value(part) for part in value] if is_many(value) else value


def _json_part(value: Any) -> Any:
    """Converts the outermost level of a value."""
    if is_null(value):
        return None
    value = plain(value)
    if isinstance(value, (str, int, float)):
        return value
    if isinstance(value, (date, time)):
        return value.isoformat()
    if is_mapping(value):
        return dict(value)
    if not hasattr(value, "_asdict") and (fields := fields_of(value)) is not None:
        return fields
    if is_many(value):
        return list(value)
    import decimal
    import enum

    if isinstance(value, decimal.Decimal):
        is_whole = value.is_finite() and value == value.to_integral_value()
        return int(value) if is_whole else _json_part(float(value))
    if isinstance(value, enum.Enum):
        return _json_part(value.value)
    try:
        return to_string(value)
    except TypeError:
        raise TypeError(f"JSON cannot hold a {type(value).__name__}") from None


_JSON = json.JSONEncoder(
    ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_json_part
)

CONVERTERS: dict[str, Callable[[Any], Any]] = {
    "bool": to_bool,
    "int8": to_int,
    "int16": to_int,
    "int32": to_int,
    "int64": to_int,
    "float32": to_float,
    "float64": to_float,
    "string": to_string,
    "timestamp": to_microseconds,
    "json": to_json,
}


def filter_message(text: object, parameters: Parameters | None) -> Message | None:
    """Returns the message of a filter, or None if there is no filter."""
    if text is None:
        if parameters:
            raise InvalidArgument("there are `parameters`, but no filter that uses them")
        return None
    if not isinstance(text, str):
        raise InvalidArgument(f'a filter is a text like "price < {{most}}", not {shown(text)}')
    values: Message = {}
    for name, value in (parameters or {}).items():
        try:
            values[name] = _parameter(value)
        except MISFITS as error:
            raise InvalidArgument(f"parameter `{name}` cannot be {shown(value)}: {error}") from None
    return {"text": text, "parameters": values}


def parameter_names(filter: object) -> set[str]:
    return set(re.findall(r"\{\s*(\w+)\s*\}", str(filter)))


def used_by(texts: Iterable[object], parameters: Parameters | None) -> dict[str, object]:
    """Returns the parameters that any of the texts names."""
    names = {name for text in texts if parameters for name in parameter_names(text)}
    return {name: value for name, value in (parameters or {}).items() if name in names}


def _parameter(value: object) -> Message:
    if is_many(value):
        return {"list_value": {"values": [constant(item) for item in value]}}
    return constant(value)


def constant(given: object) -> Message:
    if is_null(given):
        raise ValueError("test for null with `is null`")
    value = plain(given)
    if isinstance(value, bool):
        return {"bool_value": value}
    if isinstance(value, int):
        return {"int_value": to_int(value)}
    if isinstance(value, date):
        return {"timestamp_value": to_microseconds(value)}
    if isinstance(value, timedelta):
        return {"interval_value": value // _MICROSECOND}
    if hasattr(value, "__float__"):
        return {"float_value": float(value)}
    try:
        return {"string_value": to_string(value)}
    except TypeError:
        raise TypeError("expected a bool, a number, a string, a time, or a list of these") from None


def from_message(message: Message | None, column_type: str | None) -> Any:
    """Returns a group's key or figure."""
    value = next(iter((message or {}).values()), None)
    return from_microseconds(value) if column_type == "timestamp" and value is not None else value
