"""Long texts as chunks, and the settings of a folder."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import NamedTuple, Protocol

from .._cutting import Cutting
from .._wheel import chunks as cut_by_wheel
from ..errors import InvalidArgument
from ..onnx import Model
from ..types import FilePath
from .words import query_text

TOKENS_DEFAULT = 256
_TOKENS_MIN = 16


class Tokenizer(Protocol):
    """An ONNX model here, or a model that the server runs."""

    tokens_max: int

    def count_tokens(self, text: str) -> int: ...


class Chunk(NamedTuple):
    """A part of a text. A list of them can be inserted."""

    id: str
    """A hash of the document's name, the heading and the text. It stays while those do."""
    heading: str
    """The headings above it."""
    text: str
    start: int
    """Its first character in the whole text."""


def chunks(
    text: str,
    model: Model | None = None,
    *,
    name: str = "",
    title: str = "",
    tokens: int | None = None,
    overlap: int | None = None,
    markdown: bool = True,
) -> list[Chunk]:
    """Cuts a text at headings, paragraphs and sentences, so that heading and text fit a model.

    model: whose tokens count. Without one, they are estimated from the letters.
    name: that of the document. It sets the ids apart from those of other documents.
    title: it leads every heading.
    tokens: the most in a chunk. By default 256, or the model's limit if that is less.
    overlap: the most tokens that a chunk repeats of the one before, by default an eighth.
    markdown: whether it has the headings, tables and pictures of Markdown.
    """
    cutting = cutting_for(model, tokens, overlap)._replace(is_markdown=bool(markdown))
    return cut(name, title, text, cutting, model)


def cutting_for(model: Tokenizer | None, tokens: int | None, overlap: int | None) -> Cutting:
    if tokens is None:
        tokens = min(TOKENS_DEFAULT, model.tokens_max) if model else TOKENS_DEFAULT
    overlap = tokens // 8 if overlap is None else overlap
    # A model adds its marks and its prefix to every text.
    room = tokens - (model.count_tokens("") if model else 0)
    if room < _TOKENS_MIN or not 0 <= overlap <= tokens // 2:
        raise InvalidArgument(
            f"a chunk has room for at least {_TOKENS_MIN} tokens, and an overlap of at most half"
        )
    return Cutting(room, overlap)


def cut(name: str, title: str, text: str, cutting: Cutting, model: Tokenizer | None) -> list[Chunk]:
    fixed = model.count_tokens("") if model else 0

    def count(part: str) -> int:
        return max(0, model.count_tokens(part) - fixed) if model else 0

    counter = count if model else None
    found = cut_by_wheel(name, query_text(title), query_text(text), cutting, counter)
    return [Chunk(*chunk) for chunk in found]


class Folder(NamedTuple):
    """The Markdown, text, HTML, PDF and Word files in a folder and below it, but no hidden ones."""

    path: FilePath
    language: str | None = None
    """That of a new collection's text index."""
    tokens: int | None = None
    """As in `chunks`."""
    encoding: str | None = None
    """That of files that are neither in UTF-8 nor in UTF-16."""
    prefix: str | None = None
    """The `name` to use instead of the folder's own. It has no slash."""
    delete_most: bool = False
    """Whether an import may delete most of the rows that this name has in the collection."""
    exclude: str | Sequence[str] = ()
    """Patterns as in `.gitignore`. What they name is left out, and loses its rows."""
    gitignore: bool = True
    """Whether files that a `.gitignore` names are left out, unless they have rows."""
    read_seconds: int = 60
    """An HTML, PDF or Word file that takes more CPU time is skipped."""
    upgrade: bool = False
    """Whether an earlier release's collection gets titles and all kinds of files. It is embedded again."""

    @property
    def name(self) -> str:
        """With it begins the `path` of each row."""
        if self.prefix is None:
            return os.path.basename(os.path.abspath(os.path.expanduser(self.path)))
        name = self.prefix.rstrip("/")
        # With a slash in it, another folder could take these rows for its own.
        if not name or "/" in name:
            raise InvalidArgument('give one name without a slash, such as prefix="web-docs"')
        return name
