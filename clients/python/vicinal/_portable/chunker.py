"""Cuts a document exactly as the Rust client's `Chunker` does, which explains the rules.

A chunk's id is a hash of its text, so any other cut would have a folder embedded again.
"""

import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from typing import NamedTuple

from .._cutting import Cutting
from .outline import SPACES, Outline

_SIGNS = r"!-/:-@\[-`{-~"
_RUN = f"[^{SPACES}{_SIGNS}]+[{_SIGNS}]?|[{_SIGNS}]"
_STOP = f"[.!?](?=[{SPACES}])|[。！？؟।]"
_LINES = r".*\n|.+"

# What ends a piece of text. The better places for a cut are greater.
_LETTER, _WORD, _LINE, _SENTENCE, _PARAGRAPH = range(5)


class _Piece(NamedTuple):
    start: int
    stop: int
    end: int
    tokens: int = 0


def chunks(
    name: str, title: str, text: str, cutting: Cutting, count: Callable[[str], int] | None
) -> list[tuple[str, str, str, int]]:
    """The id, heading, text and start of each chunk. Without `count`, tokens are estimated."""
    import xxhash

    count_all = count or _estimated_tokens
    fixed = count_all("")

    def count_own(part: str) -> int:
        return max(count_all(part) - fixed, 0)

    tokens, seen = max(cutting.tokens - fixed, 0), Counter[int]()
    found: list[tuple[str, str, str, int]] = []
    for heading, first, last in Outline(text, title, tokens // 2, count_own).stretches(cutting):
        section = _Section(text, heading and f"{heading}\n\n", tokens, count_own)
        for piece in _sentences(text, first, last):
            section.add(piece)
        for start, part in section.chunks(cutting.overlap):
            hashed = xxhash.xxh3_128_intdigest(f"{name}\0{heading}\0{part}".encode())
            found.append((f"{(hashed + seen[hashed]) % 2**128:032x}", heading, part, start))
            seen[hashed] += 1
    return found


class _Section:
    """The cutting of the text below one heading."""

    def __init__(self, text: str, lead: str, tokens: int, count: Callable[[str], int]) -> None:
        self._text, self._lead, self._tokens, self._count = text, lead, tokens, count
        self._room = max(tokens - count(lead), 1)
        self._pieces: list[_Piece] = []

    def add(self, piece: _Piece) -> None:
        """A piece that is too long is halved by its bytes, between words if it has several."""
        text = self._text[piece.start : piece.stop]
        data = text.encode()
        tokens = sys.maxsize if len(data) // 64 > self._room else self._count(text)
        half = text.removesuffix(data[len(data) // 2 :].decode(errors="ignore"))
        if tokens <= self._room or half in ("", text):
            return self._pieces.append(piece._replace(tokens=tokens))
        space = max(0, *map(half.rfind, SPACES))
        is_near = len(half[:space].encode()) > len(half.encode()) // 2
        cut, end = (space, _WORD) if is_near else (len(half), _LETTER)
        self.add(_Piece(piece.start, piece.start + len(text[:cut].rstrip(SPACES)), end))
        self.add(piece._replace(start=piece.stop - len(text[cut:].lstrip(SPACES))))

    def chunks(self, overlap: int) -> Iterator[tuple[int, str]]:
        pieces, first, new = self._pieces, 0, 0

        def text() -> str:
            return self._text[pieces[first].start : pieces[last].stop]

        while new < len(pieces):
            total, last, best = 0, new, _LETTER
            for at in range(first, len(pieces)):
                total += max(pieces[at].tokens, 1)
                if total > self._room:
                    break
                if at >= new and (pieces[at].end >= best or at + 1 == len(pieces)):
                    last, best = at, _LETTER if 2 * total < self._room else pieces[at].end
            while first < last and self._count(self._lead + text()) > self._tokens:
                first, last = (first, last - 1) if last > new else (first + 1, last)
            yield pieces[first].start, text()
            earliest, left = first + 1, min(overlap, self._room // 2)
            first = new = last + 1
            while first > earliest and pieces[first - 1].end < _PARAGRAPH:
                left -= pieces[first - 1].tokens
                if left < 0:
                    break
                first -= 1


def _sentences(text: str, start: int, stop: int) -> list[_Piece]:
    """The sentences and lines of a stretch, without the spaces around them."""
    pieces: list[_Piece] = []
    for line in re.compile(_LINES).finditer(text, start, stop):
        if pieces and not line[0].strip(SPACES):
            pieces[-1] = pieces[-1]._replace(end=_PARAGRAPH)
        stops = [(start + it.end(), _SENTENCE) for it in re.finditer(_STOP, line[0])]
        for to, end in [*stops, (line.end(), _LINE)]:
            if own := text[start:to].lstrip(SPACES):
                pieces.append(_Piece(to - len(own), to - len(own) + len(own.rstrip(SPACES)), end))
            start = to
    return pieces


def _estimated_tokens(text: str) -> int:
    return 2 + sum((sum(map(_quarters, run)) + 3) // 4 for run in re.findall(_RUN, text))


def _quarters(letter: str) -> int:
    if letter.isascii():
        return 1 if letter.isalpha() else 2 if letter.isdigit() else 4
    return 3 if "\xc0" <= letter < "\u0900" else 4
