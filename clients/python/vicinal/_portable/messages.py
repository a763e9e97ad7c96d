"""Protobuf's JSON, from and to the dictionaries that src/message.rs describes."""

import json
from array import array
from typing import Any

from pybase64 import b64decode_as_bytearray, b64encode

from ..errors import InvalidArgument
from ..types import Message
from .api import Field, choices, fields, short_name

# The type codes of `array`, which checks ranges and rounds.
_INTEGERS = {
    **dict.fromkeys(["int32", "sint32", "sfixed32"], "i"),
    **dict.fromkeys(["int64", "sint64", "sfixed64"], "q"),
    **dict.fromkeys(["uint32", "fixed32"], "I"),
    **dict.fromkeys(["uint64", "fixed64"], "Q"),
}
_FLOATS = {"float": "f", "double": "d"}
_NOT_FINITE = {"nan": "NaN", "inf": "Infinity", "-inf": "-Infinity"}
_MISFITS = (TypeError, ValueError, OverflowError)
_DEFAULTS = (b"0", b"false", b'""', b'"0.0"')

_to_json = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


def encode(message: str, given: Message) -> bytes:
    """Returns the body of a request. An error names the field that is wrong."""
    # `json` would look at each letter of the vectors, so the text is put together here.
    parts: list[bytes] = []
    _write_message(message, given, parts)
    return b"".join(parts)


def decode(message: str, answer: Message) -> Message:
    """Converts parsed JSON. The fields that an older server lacks get their defaults."""
    found: Message = {}
    for name, field in fields(message).items():
        value: Any = answer.get(field.json_name)
        if field.is_list:
            found[name] = _read_list(field, value or [])
        elif value is not None or field.oneof is None:
            found[name] = _read(field, value)
    return found


def _write_message(message: str, given: Any, parts: list[bytes]) -> None:
    known, chosen = fields(message), dict[int | str, tuple[Field, Any]]()
    for name, value in {**given}.items():
        if value is None:
            continue
        if (field := known.get(name)) is None:
            raise InvalidArgument(f"there is no `{name}`; choose from {', '.join(known)}")
        # The last member of a `oneof` counts.
        chosen[name if field.oneof is None else field.oneof] = field, value
    parts.append(b"{")
    for field, value in chosen.values():
        start = len(parts)
        parts.append(f'"{field.name}":'.encode())
        (_write_list if field.is_list else _write)(field, value, parts)
        # An older server refuses a field that it does not know, so defaults stay out.
        if field.oneof is None and _is_default(field, value, parts[-1]):
            del parts[start:]
        else:
            parts.append(b",")
    _close(b"}", parts)


def _is_default(field: Field, value: Any, text: bytes) -> bool:
    if field.is_list or field.kind in ("map", "bytes", "string"):
        return len(value) == 0
    return text in _DEFAULTS or text.endswith(b'_UNSPECIFIED"')


def _close(bracket: bytes, parts: list[bytes]) -> None:
    if parts[-1] == b",":
        parts.pop()
    parts.append(bracket)


def _write_list(field: Field, values: Any, parts: list[bytes]) -> None:
    if not issubclass(values.__class__, list):
        raise TypeError(f"`{field.name}` must be a list, not {values.__class__.__name__}")
    if field.kind not in ("message", "bytes"):
        try:
            return parts.append(_scalars(field, values))
        except _MISFITS:
            pass  # The loop names the wrong value.
    parts.append(b"[")
    for value in values:
        _write(field, value, parts)
        parts.append(b",")
    _close(b"]", parts)


def _write(field: Field, value: Any, parts: list[bytes]) -> None:
    if field.kind == "message":
        return _write_message(field.of, value, parts)
    if field.kind == "map":
        parts.append(b"{")
        for key, item in value.items():
            _write(fields(field.of)["key"], key, parts)
            parts.append(b":")
            _write(fields(field.of)["value"], item, parts)
            parts.append(b",")
        return _close(b"}", parts)
    try:
        if field.kind == "bytes":
            parts += b'"', b64encode(value), b'"'
        else:
            parts.append(_scalars(field, [value])[1:-1])
    except _MISFITS as error:
        raise InvalidArgument(f"`{field.name}` cannot be {value!r:.60}: {error}") from None


def _scalars(field: Field, values: list[Any]) -> bytes:
    if field.kind in _INTEGERS:
        values = array(_INTEGERS[field.kind], values).tolist()
    elif field.kind in _FLOATS:
        # As texts, they arrive with every bit.
        texts = map(repr, array(_FLOATS[field.kind], values))
        values = [_NOT_FINITE.get(text, text) for text in texts]
    elif field.kind == "bool":
        # Those of numpy count too.
        if not {value.__class__.__name__ for value in values} <= {"bool", "bool_"}:
            raise TypeError("expected True or False")
        values = list(map(bool, values))
    elif not all(isinstance(value, str) for value in values):
        raise TypeError("expected a str")
    elif field.kind == "enum":
        values = [choices(field.of).get(value.lower()) for value in values]
        if None in values:
            raise ValueError(f"choose from {', '.join(list(choices(field.of))[1:])}")
    return _to_json(values).encode()


def _read_list(field: Field, values: list[Any]) -> object:
    if field.kind in _FLOATS:
        return bytearray(array(_FLOATS[field.kind], map(float, values)))
    if field.kind == "int64":
        return bytearray(array("q", map(int, values)))
    if field.kind in ("string", "bool", "uint32"):
        return values
    return [_read(field, value) for value in values]


def _read(field: Field, value: Any) -> object:
    match field.kind:
        case "message":
            return None if value is None else decode(field.of, value)
        case "string":
            return value or ""
        case "bool":
            return bool(value)
        case "enum":
            return short_name(field.of, str(value)) if value else next(iter(choices(field.of)))
        case "bytes":
            return b64decode_as_bytearray(value or "", validate=True)
        case "float" | "double":
            return 0.0 if value is None else array(_FLOATS[field.kind], [float(value)])[0]
        case "map":
            entries: Message = value or {}
            return {key: _read(fields(field.of)["value"], it) for key, it in entries.items()}
        case _:
            return int(value or 0)
