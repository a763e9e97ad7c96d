"""Long texts as chunks, and the files of a folder."""

from __future__ import annotations

import codecs
import os
from typing import NamedTuple

from .._wheel import chunks as cut
from ..errors import InvalidArgument, NotFound
from ..onnx import Model
from ..types import FilePath
from .words import query_text

_MARKDOWN = (".md", ".markdown", ".mdx")
_PLAIN = (".txt", ".text", ".rst")
_TOKENS_DEFAULT = 256
_TOKENS_MIN = 16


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
    tokens: int | None = None,
    overlap: int | None = None,
    markdown: bool = True,
) -> list[Chunk]:
    """Cuts a text at headings, paragraphs and sentences, so that heading and text fit a model.

    model: whose tokens count. Without one, they are estimated from the letters.
    name: that of the document. It sets the ids apart from those of other documents.
    tokens: the most in a chunk. By default 256, or the model's limit if that is less.
    overlap: the most tokens that a chunk repeats of the one before, by default an eighth.
    markdown: whether lines can be headings.
    """
    if tokens is None:
        tokens = min(_TOKENS_DEFAULT, model.tokens_max) if model else _TOKENS_DEFAULT
    overlap = tokens // 8 if overlap is None else overlap
    # A model adds its marks and its prefix to every text.
    room = tokens - (model.count_tokens("") if model else 0)
    if room < _TOKENS_MIN or not 0 <= overlap <= tokens // 2:
        raise InvalidArgument(
            f"a chunk has room for at least {_TOKENS_MIN} tokens, and an overlap of at most half"
        )

    def count(part: str) -> int:
        return max(0, model.count_tokens(part) - tokens + room) if model else 0

    found = cut(name, query_text(text), [room, overlap], markdown, count if model else None)
    return [Chunk(*chunk) for chunk in found]


class Folder(NamedTuple):
    """The Markdown and text files in a folder and below it. Hidden ones are left out."""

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


def files_of(folder: Folder) -> dict[str, str]:
    """The paths of the files by the names that their rows have."""

    def fail(error: OSError) -> None:
        # Its documents would seem gone.
        raise NotFound(f"cannot list the folder `{error.filename}`: {error.strerror}")

    top, found = os.path.expanduser(folder.path), dict[str, str]()
    for parent, below, names in os.walk(top, onerror=fail):
        below[:] = [name for name in below if not name.startswith(".")]
        for name in names:
            path = os.path.join(parent, name)
            if (
                name.lower().endswith(_MARKDOWN + _PLAIN)
                and name[0] != "."
                and os.path.isfile(path)
            ):
                parts = [folder.name, *os.path.relpath(path, top).split(os.sep)]
                found[os.fsencode("/".join(parts)).decode(errors="replace")] = path
    if not found:
        raise InvalidArgument(f"`{top}` has no Markdown or text files, so nothing was changed")
    return dict(sorted(found.items()))


def chunks_of(folder: Folder, name: str, path: str, model: Model | None) -> list[Chunk]:
    with open(path, "rb") as file:
        text = _decoded(file.read(), path, folder.encoding)
    text, is_markdown = (
        text.replace("\r\n", "\n").replace("\r", "\n"),
        name.lower().endswith(_MARKDOWN),
    )
    return chunks(text, model, name=name, tokens=folder.tokens, markdown=is_markdown)


def _decoded(data: bytes, path: str, encoding: str | None) -> str:
    is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    for name in filter(None, ["utf-16" if is_wide else "utf-8-sig", encoding]):
        try:
            if "\0" not in (text := data.decode(name)):
                return text
        except UnicodeDecodeError:
            continue
    raise InvalidArgument(
        f"`{path}` is not in {encoding or 'UTF-8'}; save it as UTF-8, "
        'or name its encoding, as in Folder(path, encoding="windows-1252")'
    )
