"""The settings at the top of a Markdown page, as the crate `documents` reads them."""

import functools
import json
import re
from typing import Any, NamedTuple, cast

_BYTES_MAX = 64 * 1024
_DEPTH_MAX = 64
_SETTINGS = re.compile(r"(?ms)(---|\+\+\+)[^\S\n]*\n(.*?)^\1[^\S\n]*(?:\n|\Z)")
# Those of YAML 1.2. PyYAML's own take `no` for false, `12:30` for a number, and days for objects.
_SCALARS = {
    "null": "~|null|Null|NULL|",
    "bool": "true|True|TRUE|false|False|FALSE",
    "int": "[-+]?(0|[1-9][0-9]*)|0x[0-9a-fA-F]+",
    "float": r"[-+]?(\.[0-9]+|[0-9]+\.[0-9]*)([eE][-+]?[0-9]+)?",
    "merge": "<<",
}


class FrontMatter(NamedTuple):
    settings: dict[str, Any]
    title: str | None
    length: int
    """Its characters in the page, with both rules."""


def front_matter(page: str) -> FrontMatter | None:
    """None if a page has none, or if it is malformed or too large. It then counts as text."""
    found = _SETTINGS.match(page)
    if not found or len(found[2].encode()) > _BYTES_MAX:
        return None
    try:
        settings = _as_json((_yaml if found[1] == "---" else _toml)(found[2]))
    except (ValueError, TypeError, RecursionError):
        return None
    if not isinstance(settings, dict):
        return None
    settings = cast(dict[str, Any], settings)
    title = next((it for key, it in settings.items() if key.lower() == "title"), None)
    words = str(title).split() if type(title) in (str, int, float) else []
    matter = FrontMatter(settings, " ".join(words) or None, found.end())
    return matter if _depth(settings) < _DEPTH_MAX else None


def _toml(text: str) -> object:
    import tomllib

    return tomllib.loads(text)


def _yaml(text: str) -> object:
    import yaml

    try:
        return yaml.load(text, _loader())
    except yaml.YAMLError as error:
        raise ValueError from error


@functools.cache
def _loader() -> Any:
    import yaml

    loader: Any = type("Loader", (yaml.SafeLoader,), {"yaml_implicit_resolvers": {}})
    for name, form in _SCALARS.items():
        loader.add_implicit_resolver(f"tag:yaml.org,2002:{name}", re.compile(f"({form})$"), None)
    return loader


def _as_json(value: object) -> object:
    def moment(other: Any) -> str:
        if not hasattr(other, "isoformat"):
            raise TypeError
        return str(other.isoformat()).replace("+00:00", "Z")

    # Aliases of YAML can make a short text huge, so this ends at the limit.
    encoder = json.JSONEncoder(
        ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=moment
    )
    text = bytearray()
    for part in encoder.iterencode(value):
        text += part.encode()
        if len(text) > _BYTES_MAX:
            raise ValueError
    return json.loads(text)


def _depth(value: Any) -> int:
    inner: Any = value.values() if type(value) is dict else value if type(value) is list else ()  # pyright: ignore[reportUnknownVariableType]
    return max((1 + _depth(it) for it in inner), default=0)
