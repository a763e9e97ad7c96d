"""Text indexes, and whether a server has them."""

import contextlib
import math
from typing import Any

from .._data.declaration import TextIndex, text_message
from .._data.schema import Schema
from .._data.words import Word, character_spans, query_text
from ..errors import AlreadyExists, InvalidArgument, NotFound, PermissionDenied, Unimplemented
from ..types import Message, TextColumns
from .handles import CollectionHandle, Remote, remote_of
from .levels import check_level

_TOO_OLD = "the server is too old for text indexes and sparse columns; upgrade it"

_LATER = ("symbols", "stop_words", "synonyms")


async def add_text_index(
    self: CollectionHandle, name: str, index: TextIndex | TextColumns, *, exist_ok: bool = False
) -> None:
    """Adds a `TextIndex`, or an index of these columns. Existing rows are found by it at once.

    exist_ok: do nothing if the same index exists.
    """
    remote, wanted = remote_of(self), text_message(name, index)
    await (check_level if has_later_settings(wanted) else check_server)(remote)
    try:
        await remote.call("Collections/AddColumn", {"text": wanted})
    except (AlreadyExists, InvalidArgument):
        schema = await remote.fresh_schema()
        if name not in schema.texts:
            raise
        if found := difference(wanted, schema):
            raise AlreadyExists(
                f"collection `{self.name}` exists {found}; drop that index, or choose another name"
            ) from None
        if not exist_ok:
            raise AlreadyExists(
                f"`{self.name}` has the text index `{name}`; give `exist_ok=True` to keep it"
            ) from None


async def drop_text_index(self: CollectionHandle, name: str, *, missing_ok: bool = False) -> None:
    """Drops a text index. Its columns stay."""
    remote = remote_of(self)
    try:
        await remote.call("Collections/DropColumn", {"text": name})
    except (NotFound, InvalidArgument):
        if name in (await remote.fresh_schema()).texts:
            raise
        if not missing_ok:
            raise NotFound(f"collection `{self.name}` has no text index `{name}`") from None


async def analyze(self: CollectionHandle, text: str, *, index: str | None = None) -> list[Word]:
    """Returns the words that a text index makes of a text."""
    text = query_text(text)
    words = (await remote_of(self).call("Search/Analyze", {"text": text, "index": index}))["words"]
    spans = character_spans(text, ((word["start"], word["end"]) for word in words))
    return [Word(it["word"], it["position"], *span) for it, span in zip(words, spans, strict=True)]


async def check_server(remote: Remote) -> None:
    """Refuses a server that would ignore text indexes and sparse columns in a declaration."""
    try:
        # The collection or its index may not exist yet, and the caller may not read it.
        with contextlib.suppress(InvalidArgument, NotFound, PermissionDenied):
            await remote.call("Search/Analyze", {})
    except Unimplemented:
        raise Unimplemented(_TOO_OLD) from None


def _is_set(value: str | Message | None) -> bool:
    return any(value.values()) if isinstance(value, dict) else bool(value)


def has_later_settings(index: Message) -> bool:
    """Whether an older server would ignore a part of a text index."""
    return any(_is_set(index.get(key)) for key in _LATER)


async def check_kept(remote: Remote, wanted: Schema) -> None:
    """During a cluster's upgrade, an older node than the checked one may take the declaration."""
    name, found = wanted.spec["name"], await remote.fresh_schema()
    if lost := (wanted.texts.keys() - found.texts) | (wanted.sparse.keys() - found.sparse):
        raise Unimplemented(f"`{name}` was declared without `{min(lost)}`: {_TOO_OLD}")


def difference(wanted: Message, schema: Schema) -> str | None:
    """Says how a collection differs from one with this text index."""

    def settings(index: Message) -> Message:
        weights = {column["name"]: column["weight"] for column in index["columns"]}
        return index | {"columns": weights}

    name = wanted["name"]
    if name not in schema.texts:
        return f"without the text index `{name}`"
    found = settings(schema.texts[name])
    for key, value in settings(wanted).items():
        own: Any = found.get(key)
        # These keep their value if they are left out, and are not told if they are empty.
        if key in _LATER and (value is None or not (own or _is_set(value))):
            continue
        if not (math.isclose(own, value, rel_tol=1e-6) if key in ("k1", "b") else own == value):
            own = f"{own:g}" if isinstance(own, float) else own
            return f"with {key} {own} in the text index `{name}`, not {value}"
    return None
