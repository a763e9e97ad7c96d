"""Filters in the form of dictionaries, as LangChain's users write them for Chroma and Postgres."""

import re
from collections.abc import Callable
from typing import Any

from ._conditions import Condition, Place, all_of, any_of, constant, literal_pattern
from ._data.values import is_many, is_mapping, shown
from ._documents import Keys
from .errors import InvalidArgument


def condition(filter: object, keys: Keys) -> Condition:
    if not is_mapping(filter):
        raise InvalidArgument(f"a part of a filter is a dictionary, not {shown(filter)}")
    return all_of(_member(str(key), wanted, keys) for key, wanted in filter.items())


def _member(key: str, wanted: Any, keys: Keys) -> Condition:
    if key in ("$and", "$or", "$not"):
        parts = [condition(part, keys) for part in (wanted if is_many(wanted) else [wanted])]
        return all_of(parts) if key == "$and" else any_of(parts) if key == "$or" else ~any_of(parts)
    if key in _OPERATORS or key.lower() in ("$and", "$or", "$not", "$nor"):
        raise InvalidArgument(f"`{key}` cannot begin a filter; use a key, `$and`, `$or` or `$not`")
    place = keys[key]
    first, *steps = key.split(".")
    if not steps:
        return _tests(place, wanted)
    nested = keys[first]
    for step in steps:
        nested = nested.below(step, key)
    # A key may have dots of its own.
    plain, within = _tests(place, wanted), _tests(nested, wanted)
    return plain if plain == within else ~place.is_null() & plain | place.is_null() & within


def _tests(place: Place, wanted: Any) -> Condition:
    tests = wanted if is_mapping(wanted) else {"$in" if is_many(wanted) else "$eq": wanted}
    return all_of(_test(place, str(name), value) for name, value in tests.items())


def _test(place: Place, name: str, value: Any) -> Condition:
    if name == "$not":
        return ~_tests(place, value)
    if name in _OPERATORS:
        return _OPERATORS[name](place, value).stated()
    if name.startswith("$") or f"${name}" in _OPERATORS:
        raise InvalidArgument(
            f"the filter of `{place.key}` has `{name}`; choose from {', '.join(_OPERATORS)}"
        )
    return _tests(place.below(name, f"{place.key}.{name}"), value)


def _is_in(place: Place, given: Any) -> Condition:
    values = [constant(value, place.key) for value in (given if is_many(given) else [given])]
    return place.is_among(values) | place.has_any(values)


def _contains(place: Place, given: Any) -> Condition:
    if is_many(given) or is_mapping(given):
        raise InvalidArgument(f"`$contains` of `{place.key}` takes one item; `$in` takes several")
    value = constant(given, place.key)
    item = place.has_any([value])
    return item | place.has_text(value) if isinstance(value, str) else item


def _between(place: Place, given: Any) -> Condition:
    ends = [constant(end, place.key) for end in given] if is_many(given) else []
    if len(ends) != 2:
        raise InvalidArgument(f"`$between` of `{place.key}` takes two ends, not {shown(given)}")
    return place.compare(">=", ends[0]) & place.compare("<=", ends[1])


def _exists(place: Place, given: Any) -> Condition:
    if given not in (True, False):
        raise InvalidArgument(f"`$exists` of `{place.key}` takes True or False")
    return ~place.is_null() if given else place.is_null()


def _like(place: Place, pattern: object, flags: str) -> Condition:
    if not isinstance(pattern, str):
        raise InvalidArgument(f"the pattern for `{place.key}` is {shown(pattern)}; give a string")
    parts = re.findall(r"\\.|.", pattern, re.DOTALL)
    wild = {"%": ".*", "_": "."}
    return place.matches(
        f"(?{flags})^{''.join(wild.get(part) or literal_pattern(part[-1]) for part in parts)}$"
    )


_OPERATORS: dict[str, Callable[[Place, Any], Condition]] = {
    "$eq": lambda place, value: _is_in(place, [value]),
    "$ne": lambda place, value: ~_is_in(place, [value]),
    "$lt": lambda place, value: place.compare("<", constant(value, place.key)),
    "$lte": lambda place, value: place.compare("<=", constant(value, place.key)),
    "$gt": lambda place, value: place.compare(">", constant(value, place.key)),
    "$gte": lambda place, value: place.compare(">=", constant(value, place.key)),
    "$between": _between,
    "$in": _is_in,
    "$nin": lambda place, values: ~_is_in(place, values),
    "$contains": _contains,
    "$not_contains": lambda place, value: ~_contains(place, value),
    "$exists": _exists,
    "$like": lambda place, pattern: _like(place, pattern, "s"),
    "$ilike": lambda place, pattern: _like(place, pattern, "si"),
}
