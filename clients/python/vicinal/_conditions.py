"""Tests of metadata that are true or false, as LangChain and LlamaIndex mean them.

The server's filters have a third value: a test of null, or of another type, is unknown, and so is
its `not`. A `Condition` therefore has a filter for each of its two outcomes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from datetime import date, datetime
from typing import Any, Literal, NamedTuple

from ._data.values import is_mapping, is_null, json_value, plain, shown, to_microseconds
from ._iso_times import ANY_TIME, at_least
from .errors import InvalidArgument
from .types import Message

Kind = Literal["bool", "number", "string", "time", "list"]
Comparison = Literal["<", "<=", ">", ">="]


class Condition(NamedTuple):
    """The filter of the rows for which a test holds, and that of all other rows."""

    yes: str
    no: str

    def __and__(self, other: Condition) -> Condition:
        return all_of([self, other])

    def __or__(self, other: Condition) -> Condition:
        return any_of([self, other])

    def __invert__(self) -> Condition:
        return Condition(self.no, self.yes)

    def stated(self) -> Condition:
        """Marks it as a test that the user wrote, which is never taken for `ALWAYS`."""
        return Condition(f"({self.yes})", f"({self.no})") if self in (ALWAYS, NEVER) else self


ALWAYS = Condition("true", "false")
NEVER = ~ALWAYS


def all_of(conditions: Iterable[Condition]) -> Condition:
    parts = [part for part in conditions if part != ALWAYS]
    if NEVER in parts:
        return NEVER
    if len(parts) <= 1:
        return parts[0] if parts else ALWAYS
    yes, no = zip(*parts, strict=True)
    return Condition(f"({' and '.join(yes)})", f"({' or '.join(no)})")


def any_of(conditions: Iterable[Condition]) -> Condition:
    return ~all_of(~part for part in conditions)


class Bindings:
    """The parameters of a filter that is being built. Keys and values never enter its text."""

    def __init__(self) -> None:
        self._values: list[object] = []

    def value(self, value: object) -> str:
        self._values.append(value)
        return f"{{p{len(self._values) - 1}}}"

    def options(self, condition: Condition) -> Message:
        """Returns `filter` and `parameters`."""
        if condition == ALWAYS:
            return {}
        names = (part.partition("}")[0] for part in condition.yes.split("{")[1:])
        parameters = {name: self._values[int(name[1:])] for name in names}
        return {"filter": condition.yes, "parameters": parameters}


def constant(value: object, key: str) -> Any:
    """Returns a value of a filter in the form that metadata is stored in. Times stay times."""
    value = plain(value)
    if isinstance(value, date) and not is_null(value):
        return value
    try:
        stored = json_value(value)
    except TypeError as error:
        raise InvalidArgument(f"`{key}` cannot be compared with {shown(value)}: {error}") from None
    # JSON values beyond 64 bits are read as floats.
    return float(stored) if isinstance(stored, int) and not -(2**63) <= stored < 2**63 else stored


def literal_pattern(text: str) -> str:
    return "".join(letter if letter.isalnum() else f"\\x{{{ord(letter):x}}}" for letter in text)


# JSON values of other kinds than the tested one. Nothing tells an object from a number or a bool.
_OTHERS: dict[Kind, str] = {
    "bool": "{0} is null or length({0}) is not null or {0} < 0 or {0} >= 0",
    "number": "{0} is null or length({0}) is not null or {0} in [true, false]",
    "string": "length({0}) is null or contains_all({0}, [])",
    "list": "length({0}) is null or {0} >= ''",
}

_COLUMN_KINDS: dict[str, Kind] = {"bool": "bool", "string": "string", "timestamp": "time"}


class Place:
    """Where the value of a key is: in a column, or at a path into a JSON column."""

    def __init__(self, key: str, column: Message | None, bindings: Bindings, path: str = "$"):
        self.key, self._column, self._bindings, self._path = key, column, bindings, path
        self._is_json = column is not None and column["type"] == "json"
        self._item: Kind | None = None
        self._kind: Kind | None = None
        self._text = f"`{column['name']}`" if column else ""
        if self._is_json:
            self._text = f"json_get({self._text}, {bindings.value(path)})"
        elif column and column.get("is_array"):
            self._kind, self._item = "list", _COLUMN_KINDS.get(column["type"], "number")
        elif column:
            self._kind = _COLUMN_KINDS.get(column["type"], "number")

    def below(self, step: str | int, key: str | None = None) -> Place:
        """Returns the place of a member or an item."""
        # JSON paths have no escapes.
        quote = "" if isinstance(step, int) else '"' if "'" in step else "'"
        if quote and quote in str(step):
            raise InvalidArgument(f"cannot filter by {step!r}, a key with both kinds of quotes")
        column = self._column if self._is_json else None
        return Place(key or self.key, column, self._bindings, f"{self._path}[{quote}{step}{quote}]")

    def is_null(self) -> Condition:
        if self._column is None:
            return ALWAYS
        return Condition(f"{self._text} is null", f"{self._text} is not null")

    def is_empty(self) -> Condition:
        return self.is_null() | self._length("string", 0) | self._length("list", 0)

    def equals(self, value: Any) -> Condition:
        if is_mapping(value):
            raise InvalidArgument(f"`{self.key}` cannot be compared with a whole dictionary")
        return self.is_list_of(value, Place.equals) if _is_list(value) else self.is_among([value])

    def is_list_of(
        self, values: Sequence[Any], equals: Callable[[Place, Any], Condition]
    ) -> Condition:
        if self._kind == "list":
            raise InvalidArgument(f"the array column `{self.key}` can only be searched for items")
        items = (equals(self.below(at), value) for at, value in enumerate(values))
        return all_of([self._length("list", len(values)), *items])

    def is_among(self, values: Sequence[Any]) -> Condition:
        parts = [self.equals(it) for it in values if _is_list(it) or is_mapping(it)]
        parts += [self.is_null()] if None in values else []
        for kind, some in _by_kind(map(self._typed, values)).items():
            if kind == "time" and self._is_json:
                parts += [self.compare(">=", it) & self.compare("<=", it) for it in some]
            else:
                parts.append(self._test(kind, f"{self._text} in {self._bindings.value(some)}"))
        return any_of(parts)

    def compare(self, comparison: Comparison, value: Any) -> Condition:
        value = self._typed(value)
        kind = _kind_of(value)
        if kind is None:
            raise InvalidArgument(
                f"`{self.key}` cannot be {comparison} {shown(value)}; give a number, text or time"
            )
        if kind != "time" or not self._is_json:
            return self._test(kind, f"{self._text} {comparison} {self._bindings.value(value)}")
        later = self.matches(at_least(to_microseconds(value) + (comparison in (">", "<="))))
        return self.matches(ANY_TIME) & (later if comparison in (">", ">=") else ~later)

    def has_any(self, values: Sequence[Any]) -> Condition:
        """Whether it is a list with one of these items."""
        parts: list[Condition] = []
        for kind, some in _by_kind(values).items():
            if self._is_json or kind == self._item:
                items = self._bindings.value(json_value(some) if self._is_json else some)
                parts.append(self._test("list", f"contains_any({self._text}, {items})"))
        return any_of(parts)

    def has_all(self, values: Sequence[Any]) -> Condition:
        return self._test("list", f"contains_all({self._text}, {self._bindings.value(values)})")

    def has_text(self, part: str) -> Condition:
        for special in "\\%_":
            part = part.replace(special, "\\" + special)
        return self.is_like(f"%{part}%")

    def is_like(self, pattern: str) -> Condition:
        return self._test("string", f"{self._text} like {self._bindings.value(pattern)}")

    def matches(self, pattern: str) -> Condition:
        return self._test("string", f"{self._text} matches {self._bindings.value(pattern)}")

    def _typed(self, value: object) -> object:
        """A text beside a column of timestamps is a time."""
        if self._kind != "time" or not isinstance(value, str):
            return value
        try:
            return datetime.fromisoformat(value.strip())
        except ValueError:
            raise InvalidArgument(f"`{self.key}` holds times, and {shown(value)} is none") from None

    def _length(self, kind: Kind, length: int) -> Condition:
        test = self._test(kind, f"length({self._text}) = {length}")
        if not self._is_json:
            return test
        of_kind = f"contains_all({self._text}, [])" if kind == "list" else f"{self._text} >= ''"
        return Condition(f"({of_kind} and {test.yes})", test.no)

    def _test(self, kind: Kind, test: str) -> Condition:
        """A test that has an outcome for values of one kind, and is false for all others."""
        if self._is_json:
            return Condition(test, f"(not ({test}) or {_OTHERS[kind].format(self._text)})")
        if kind == self._kind:
            return Condition(test, f"(not ({test}) or {self._text} is null)")
        return NEVER


def _is_list(value: object) -> bool:
    return isinstance(value, list)


def _kind_of(value: object) -> Kind | None:
    if isinstance(value, (int, float)):
        return "bool" if isinstance(value, bool) else "number"
    return "string" if isinstance(value, str) else "time" if isinstance(value, date) else None


def _by_kind(values: Iterable[Any]) -> dict[Kind, list[Any]]:
    found: dict[Kind, list[Any]] = {}
    for value in values:
        if kind := _kind_of(value):
            found.setdefault(kind, []).append(value)
    return found
