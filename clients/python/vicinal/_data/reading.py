"""From a file to its chunks, as `vicinal import` goes."""

import bisect
import codecs
import re
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ..errors import InvalidArgument
from .conversion import Unread, convert
from .documents import TOKENS_DEFAULT, Chunk, Folder, Tokenizer, cut, cutting_for
from .front_matter import front_matter
from .listing import CONVERTED, Document

_DIGEST_DIGITS = 24
_FILE_BYTES_MAX = 1 << 30
# A web page names its encoding within so many bytes.
_CHARSET_BYTES_MAX = 1024
# A text has fewer control characters than this share, unless they are very few.
_CONTROLS_ONE_IN = 20
_CONTROLS_HARMLESS = 8

# The start of each chunk of a file, by its id.
Places = dict[str, int]


@dataclass
class StoredFile:
    """A file as the collection has it."""

    places: Places = field(default_factory=Places)
    digests: set[str | None] = field(default_factory=set[str | None])
    """There are several after an interrupted write. Rows of a basic collection have none."""


@dataclass
class Contents:
    """A file as it is now. One that is gone has the defaults."""

    chunks: list[Chunk] = field(default_factory=list[Chunk])
    pages: list[int] = field(default_factory=list[int])
    """For each chunk, its page from 1. Empty unless the file has pages."""
    front_matter: dict[str, Any] | None = None
    digest: str | None = None

    def keeps_any_of(self, stored: StoredFile) -> bool:
        return any(chunk.id in stored.places for chunk in self.chunks)


class Reader(NamedTuple):
    """Reads the files for one collection."""

    folder: Folder
    model: Tokenizer | None
    is_full: bool
    """Whether it has the columns that titles and converted files need."""
    converted: dict[bytes, tuple[str | None, str]]
    """The title and the text of the last converted file, which may be cut several times."""

    def read(self, document: Document, stored: StoredFile) -> Contents | Unread | None:
        """None if the file is unchanged. One whose digest is stored is not cut again."""
        import hashlib

        try:
            data = self._load(document)
        except (InvalidArgument, OSError) as error:
            if document.kind not in CONVERTED:
                raise
            return Unread(error)
        digits = hashlib.sha256(data).hexdigest()[:_DIGEST_DIGITS]
        head = f"{digits}-{self.folder.tokens or TOKENS_DEFAULT}"
        if self.is_full and stored.digests == {f"{head}-{len(stored.places)}"}:
            return None
        try:
            is_text = document.kind not in CONVERTED
            now = (self._of_text if is_text else self._of_converted)(document, data)
        except Unread as unread:
            return unread
        now.digest = f"{head}-{len(now.chunks)}" if self.is_full else None
        is_same = {chunk.id: chunk.start for chunk in now.chunks} == stored.places
        return None if is_same and not (self.is_full and now.chunks) else now

    def _load(self, document: Document) -> bytes:
        """A text comes as UTF-8, so that its digest is the same in every encoding."""
        if document.path.stat().st_size > _FILE_BYTES_MAX:
            raise InvalidArgument(f"`{document.path}` has more than {_FILE_BYTES_MAX} bytes")
        data = document.path.read_bytes()
        if document.kind in ("pdf", "docx"):
            return data
        encoding = self.folder.encoding
        if document.kind == "html":
            encoding = _named_encoding(data) or encoding or "windows-1252"
        text = _decoded(data, str(document.path), encoding)
        if _is_noise(text):
            cause = "is damaged, or no text, since it is full of control characters"
            raise InvalidArgument(f"`{document.path}` {cause}")
        return text.replace("\r\n", "\n").replace("\r", "\n").encode()

    def _of_text(self, document: Document, data: bytes) -> Contents:
        text = data.decode()
        matter = front_matter(text) if self.is_full and document.kind == "md" else None
        if not matter:
            return Contents(self._cut(document, None, text))
        # A page of nothing but settings is found by them.
        skipped = matter.length if text[matter.length :].strip() else 0
        chunks = self._cut(document, matter.title, text[skipped:])
        moved = [chunk._replace(start=chunk.start + skipped) for chunk in chunks]
        return Contents(moved, front_matter=matter.settings)

    def _of_converted(self, document: Document, data: bytes) -> Contents:
        if data not in self.converted:
            self.converted.clear()
            self.converted[data] = convert(document.kind, data, self.folder.read_seconds)
        title, text = self.converted[data]
        chunks = self._cut(document, title, text)
        if document.kind != "pdf":
            return Contents(chunks)
        ends = [end.start() for end in re.finditer("\f", text)]
        return Contents(chunks, [1 + bisect.bisect_left(ends, it.start) for it in chunks])

    def _cut(self, document: Document, title: str | None, text: str) -> list[Chunk]:
        cutting = cutting_for(self.model, self.folder.tokens, None)._replace(
            is_markdown=document.kind not in ("txt", "pdf"),
            has_table_heads=self.is_full,
            has_pages=document.kind == "pdf",
        )
        title = (title or document.plain_title()) if self.is_full else ""
        return cut(document.name, title, text, cutting, self.model)


def _is_noise(text: str) -> bool:
    """White space does not count, nor do the backspace and the escape of a terminal's output."""
    controls = sum(1 for _ in re.finditer(r"[\x00-\x07\x0e-\x1a\x1c-\x1f]", text))
    return controls > _CONTROLS_HARMLESS and controls * _CONTROLS_ONE_IN > len(text)


def _named_encoding(page: bytes) -> str | None:
    found = re.search(rb"(?i)charset=[\"']*([\w-]+)", page[:_CHARSET_BYTES_MAX])
    try:
        name = codecs.lookup(found[1].decode()).name if found else None
    except LookupError:
        return None
    # So browsers read these.
    return "windows-1252" if name in ("ascii", "iso8859-1") else name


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
