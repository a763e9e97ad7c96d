"""LlamaIndex's metadata filters, with the meaning of its `build_metadata_filter_fn`.

That function applies Python's operators. Where it raises a TypeError, a test is false here.
"""

import operator
from collections.abc import Callable
from typing import Any

from llama_index.core.vector_stores.types import (
    FilterCondition,
    FilterOperator,
    MetadataFilter,
    MetadataFilters,
)

from ._conditions import (
    ALWAYS,
    NEVER,
    Comparison,
    Condition,
    Place,
    all_of,
    any_of,
    constant,
    literal_pattern,
)
from ._data.values import is_many
from ._documents import Keys
from .errors import InvalidArgument

_PARTS_MAX = 16
"""So many values of `any` and `all` are also looked for in texts and among keys."""

_WHOLE_MAX = 100
"""The characters of a text after `in`, all parts of which are sent."""


def condition(filter: MetadataFilters | MetadataFilter, keys: Keys) -> Condition:
    if isinstance(filter, MetadataFilter):
        test = _TESTS[filter.operator]
        return test(keys[filter.key], constant(filter.value, filter.key)).stated()
    parts = [condition(part, keys) for part in filter.filters]
    if not parts:
        return ALWAYS
    if filter.condition == FilterCondition.NOT:
        return ~any_of(parts)
    return any_of(parts) if filter.condition == FilterCondition.OR else all_of(parts)


def _listed(value: Any) -> list[Any]:
    return list(value) if is_many(value) else [value]


def _alike(values: list[Any]) -> list[Any]:
    """In Python, True is 1 and False is 0."""
    truths = [it for truth in (0, 1) if truth in values for it in (truth, bool(truth))]
    return [value for value in values if value is not None] + truths


def _equals(place: Place, value: Any) -> Condition:
    return (
        place.is_list_of([*value], _equals) if is_many(value) else place.is_among(_alike([value]))
    )


def _comparing(sign: Comparison, holds: Callable[[Any, Any], bool]) -> "_Test":
    def test(place: Place, value: Any) -> Condition:
        if value is None:
            return NEVER
        if not isinstance(value, (int, float)):
            return place.compare(sign, value)
        truths = [truth for truth in (False, True) if holds(truth, value)]
        return place.compare(sign, value + 0) | place.is_among(truths)

    return test


def _is_in(place: Place, value: Any) -> Condition:
    if not isinstance(value, str):
        return place.is_among(_alike(_listed(value)))
    if len(value) > _WHOLE_MAX:
        raise InvalidArgument(
            f"`in` of `{place.key}` takes a list, or a text of at most {_WHOLE_MAX} characters"
        )
    ends = range(len(value) + 1)
    return place.is_among(sorted({value[start:end] for end in ends for start in range(end + 1)}))


def _contains(place: Place, value: Any) -> Condition:
    item = place.has_any(_alike([value]))
    if not isinstance(value, str):
        return item
    has_key = NEVER if {"'", '"'} <= set(value) else ~place.below(value).is_null()
    return item | place.has_text(value) | has_key


def _has_any(place: Place, value: Any) -> Condition:
    values = _listed(value)
    if len(values) > _PARTS_MAX:
        return place.has_any(_alike(values))
    return any_of(_contains(place, value) for value in values)


def _has_all(place: Place, value: Any) -> Condition:
    values = _listed(value)
    if len(values) > _PARTS_MAX:
        return place.has_all(values)
    return all_of([~place.is_null(), *(_contains(place, value) for value in values)])


_Test = Callable[[Place, Any], Condition]

_TESTS: dict[FilterOperator, _Test] = {
    FilterOperator.EQ: _equals,
    FilterOperator.NE: lambda place, value: ~_equals(place, value),
    FilterOperator.LT: _comparing("<", operator.lt),
    FilterOperator.LTE: _comparing("<=", operator.le),
    FilterOperator.GT: _comparing(">", operator.gt),
    FilterOperator.GTE: _comparing(">=", operator.ge),
    FilterOperator.IN: _is_in,
    FilterOperator.NIN: lambda place, value: ~_is_in(place, value),
    FilterOperator.CONTAINS: _contains,
    FilterOperator.ANY: _has_any,
    FilterOperator.ALL: _has_all,
    FilterOperator.TEXT_MATCH: lambda place, value: place.has_text(str(value)),
    FilterOperator.TEXT_MATCH_INSENSITIVE: lambda place, value: place.matches(
        "(?i)" + literal_pattern(str(value))
    ),
    FilterOperator.IS_EMPTY: lambda place, _: place.is_empty(),
}
