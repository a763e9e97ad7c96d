"""Cuts a document exactly as the Rust client's `Chunker` does, which explains the rules.

A chunk's id is a hash of its text, so any other cut would have a folder embedded again.
"""

import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from typing import NamedTuple

# White space by Unicode. Python's own has four control characters more.
_SPACES = "\t\n\v\f\r \x85\xa0\u1680\u2028\u2029\u202f\u205f\u3000" + "".join(map(chr, range(0x2000, 0x200B)))
_SIGNS = r"!-/:-@\[-`{-~"
_RUN = f"[^{_SPACES}{_SIGNS}]+[{_SIGNS}]?|[{_SIGNS}]"
_STOP = f"[.!?](?=[{_SPACES}])|[。！？؟।]"
_LINES = r".*\n|.+"

# What ends a piece of text. The better places for a cut are greater.
_LETTER, _WORD, _LINE, _SENTENCE, _PARAGRAPH = range(5)


class _Piece(NamedTuple):
    start: int
    stop: int
    end: int
    tokens: int = 0


def chunks(
    name: str, text: str, sizes: list[int], is_markdown: bool, count: Callable[[str], int] | None
) -> list[tuple[str, str, str, int]]:
    """The id, heading, text and start of each chunk. Without `count`, tokens are estimated."""
    import xxhash

    count_all = count or _estimated_tokens
    fixed = count_all("")

    def count_own(part: str) -> int:
        return max(count_all(part) - fixed, 0)

    tokens, seen = max(sizes[0] - fixed, 0), Counter[int]()
    found: list[tuple[str, str, str, int]] = []
    for heading, first, last in _sections(text) if is_markdown else [("", 0, len(text))]:
        while heading and count_own(heading) > tokens // 2:
            data = heading.encode()
            heading = data[(len(data) + 3) // 4 :].decode(errors="ignore")
        section = _Section(text, heading and f"{heading}\n\n", tokens, count_own)
        for piece in _sentences(text, first, last):
            section.add(piece)
        for start, part in section.chunks(sizes[1]):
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
        space = max(0, *map(half.rfind, _SPACES))
        is_near = len(half[:space].encode()) > len(half.encode()) // 2
        cut, end = (space, _WORD) if is_near else (len(half), _LETTER)
        self.add(_Piece(piece.start, piece.start + len(text[:cut].rstrip(_SPACES)), end))
        self.add(piece._replace(start=piece.stop - len(text[cut:].lstrip(_SPACES))))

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
        if pieces and not line[0].strip(_SPACES):
            pieces[-1] = pieces[-1]._replace(end=_PARAGRAPH)
        stops = [(start + it.end(), _SENTENCE) for it in re.finditer(_STOP, line[0])]
        for to, end in [*stops, (line.end(), _LINE)]:
            if own := text[start:to].lstrip(_SPACES):
                pieces.append(_Piece(to - len(own), to - len(own) + len(own.rstrip(_SPACES)), end))
            start = to
    return pieces


def _sections(text: str) -> Iterator[tuple[str, int, int]]:
    """Each stretch between two headings of Markdown, with the headings above it."""
    above: dict[int, str] = {}
    start, fence, is_after_blank = 0, "", True
    # The line before, if a paragraph begins with it.
    lone: tuple[str, int] | None = None
    for line in _after_front_matter(list(re.finditer(_LINES, text))):
        own, heading = line[0].strip(_SPACES), None
        is_code = bool(fence) or line[0].startswith(("    ", "\t"))
        rest = own.lstrip(own[:1])
        signs = own.removesuffix(rest)
        if signs.startswith(("```", "~~~")):
            if not fence:
                fence = "" if "`" in rest else signs
            elif signs.startswith(fence) and not rest:
                fence = ""
        elif not is_code and signs[:1] == "#" and len(signs) <= 6 and rest[:1] in (" ", "\t"):
            heading = len(signs), re.sub(" #+$", "", rest.strip(_SPACES)), line.start()
        elif not is_code and lone and signs[:1] in ("=", "-") and not rest:
            heading = 1 if signs[0] == "=" else 2, *lone
        if heading:
            level, title, first = heading
            yield " › ".join(above.values()), start, first
            above = {outer: it for outer, it in above.items() if outer < level} | {level: title}
            start = line.end()
        lone = (own, line.start()) if is_after_blank and own and not (heading or is_code) else None
        is_after_blank = not own or bool(heading)
    yield " › ".join(above.values()), start, len(text)


def _after_front_matter(lines: list[re.Match[str]]) -> list[re.Match[str]]:
    rules = [at for at, line in enumerate(lines) if line[0].rstrip(_SPACES) == "---"]
    return lines[rules[1] + 1 :] if len(rules) > 1 and rules[0] == 0 else lines


def _estimated_tokens(text: str) -> int:
    return 2 + sum((sum(map(_quarters, run)) + 3) // 4 for run in re.findall(_RUN, text))


def _quarters(letter: str) -> int:
    if letter.isascii():
        return 1 if letter.isalpha() else 2 if letter.isdigit() else 4
    return 3 if "\xc0" <= letter < "\u0900" else 4
