"""Groups and facets on their way to the server, and the counts that come back."""

import re
from typing import Any

from ..errors import InvalidArgument
from ..types import Facet, Message, Parameters, Ranges
from .schema import Schema
from .values import MISFITS, constant, filter_message, from_message, is_many, shown, used_by


def term(text: str, outer: str) -> Message:
    """Parses a column, a path, or `word(column)`. The word goes into the field `outer`."""
    found = re.fullmatch(r"(\w+)\s*\((.*)\)", text.strip())
    if found and found[1].lower() != "json_get":
        return {outer: found[1].lower(), "column": found[2].strip()}
    return {"column": text.strip()}


def is_blank_filter(text: object) -> bool:
    return isinstance(text, str) and not text.strip()


def facet_messages(given: Any, parameters: Parameters | None) -> list[Message]:
    is_one = isinstance(given, (Facet, Ranges)) or not is_many(given)
    return [_facet(it, parameters) for it in ([given] if is_one else given)]


def _facet(given: object, parameters: Parameters | None) -> Message:
    facet = Facet(given) if isinstance(given, str) else given
    if not isinstance(facet, (Facet, Ranges)):
        raise InvalidArgument(f"a facet is a column, a `Facet` or `Ranges`, not {shown(given)}")
    message = term(facet.column, "time_unit")
    if message.get("time_unit") == "min_max":
        message = {"column": message["column"], "min_max": True}
    text = None if is_blank_filter(facet.filter) else facet.filter
    message["filter"] = filter_message(text, used_by([text], parameters))
    if isinstance(facet, Facet):
        if facet.limit == 0:
            raise InvalidArgument("the `limit` of a facet cannot be 0")
        return message | {"limit": facet.limit, "order": facet.order}
    try:
        if not (bounds := [constant(bound) for bound in facet.bounds]):
            raise ValueError("give at least one")
    except MISFITS as error:
        raise InvalidArgument(f"bounds cannot be {shown(facet.bounds)}: {error}") from None
    return message | {"bounds": [_value(bound) for bound in bounds]}


def _value(bound: Message) -> Message:
    names = {"float_value": "double_value", "timestamp_value": "int_value"}
    return {names.get(name, name): value for name, value in bound.items()}


def facet_counts(counts: Message, schema: Schema) -> dict[Any, int]:
    """A range is a pair of bounds, with None for an open end."""
    kind = schema.scalars.get(counts["column"], {}).get("type")

    if counts["min"]:
        return {end: from_message(counts[end], kind) for end in ("min", "max")}

    def key(found: Message) -> object:
        if found["value"]:
            return from_message(found["value"], kind)
        return from_message(found["lower"], kind), from_message(found["upper"], kind)

    return {key(found): found["rows"] for found in counts["values"]}
