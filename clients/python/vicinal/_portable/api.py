"""The methods and messages of proto/, from the table that hatch_build.py makes."""

import functools
import json
from pathlib import Path
from typing import Any, NamedTuple

from ..errors import InvalidArgument


class Method(NamedTuple):
    request: str
    answer: str
    is_stream: bool

    def takes(self, options: str) -> bool:
        field = fields(self.request).get("options")
        return field is not None and field.of == f".vicinal.v1.{options}"


class Field(NamedTuple):
    name: str
    json_name: str
    kind: str
    """A type of protobuf like `uint32`, or `enum`, `message` or `map`."""
    of: str
    """The name of its enum, its message or its map's entries."""
    is_list: bool
    oneof: int | None


def method(name: str) -> Method:
    if name not in _table()["methods"]:
        raise InvalidArgument(f"there is no method `{name}`")
    return Method(*_table()["methods"][name])


@functools.cache
def fields(message: str) -> dict[str, Field]:
    return {field[0]: Field(*field) for field in _table()["messages"][message]}


@functools.cache
def choices(enum: str) -> dict[str, str]:
    """The values like `METRIC_COSINE` by names like `cosine`. The first is the default."""
    return {short_name(enum, value): value for value in _table()["enums"][enum]}


def short_name(enum: str, value: str) -> str:
    prefix = _table()["enums"][enum][0].rpartition("UNSPECIFIED")[0]
    return value.removeprefix(prefix).lower()


@functools.cache
def _table() -> Any:
    return json.loads(Path(__file__).with_name("api.json").read_bytes())
