"""Places in texts. The server counts UTF-8 bytes, and Python characters."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterable
from typing import NamedTuple

from ..errors import InvalidArgument
from .values import shown


class Word(NamedTuple):
    """A word as a text index keeps it. It was made of `text[start:end]`."""

    word: str
    position: int
    """Its place among the words, from 0. The parts of a word may share one."""
    start: int
    end: int


class Highlight(NamedTuple):
    """Where the words of a search stand in one text of a hit."""

    column: str
    item: int
    """The text's place in a list; 0 for a string."""
    text: str
    spans: list[tuple[int, int]]
    """Each match is `text[start:end]`. They are in order, and do not overlap."""

    @property
    def words(self) -> list[str]:
        """The matches, as the text spells them."""
        return [self.text[start:end] for start, end in self.spans]

    def marked(
        self, before: str = "**", after: str = "**", *, escape: Callable[[str], str] = str
    ) -> str:
        """Returns the text with marks around the matches. For HTML, give `escape=html.escape`."""
        edges = [0, *itertools.chain.from_iterable(self.spans), len(self.text)]
        parts = (escape(self.text[start:end]) for start, end in itertools.pairwise(edges))
        return "".join(before + it + after if at % 2 else it for at, it in enumerate(parts))

    def excerpt(self, characters: int = 200) -> Highlight:
        """Returns so many characters around the most different matches. "…" stands for the rest."""
        import bisect

        if characters < 1:
            raise InvalidArgument(f"an excerpt has at least one character, not {characters}")
        words, lead = [word.casefold() for word in self.words], characters // 5

        def variety(at: int) -> int:
            limit = self.spans[at][0] - lead + characters
            return len(set(words[at : bisect.bisect(self.spans, limit, key=lambda it: it[1])]))

        best = self.spans[max(range(len(words)), key=variety)][0] if words else 0
        first = max(0, min(best - lead, len(self.text) - characters))
        last = first + characters
        head, tail = "…" if first else "", "…" if last < len(self.text) else ""
        shift = len(head) - first
        cut = ((max(start, first), min(end, last)) for start, end in self.spans)
        spans = [(start + shift, end + shift) for start, end in cut if start < end]
        return self._replace(text=head + self.text[first:last] + tail, spans=spans)


def query_text(text: object) -> str:
    """No character is an error, so half a surrogate pair becomes a question mark."""
    if not isinstance(text, str):
        raise InvalidArgument(f"expected one text, not {shown(text)}")
    return text if text.isascii() else text.encode(errors="replace").decode()


def character_spans(text: str, byte_spans: Iterable[tuple[int, int]]) -> list[tuple[int, int]]:
    spans = list(byte_spans)
    if text.isascii():
        return spans
    encoded, places = text.encode(), {0: 0}
    for start, end in itertools.pairwise(sorted({0, *itertools.chain.from_iterable(spans)})):
        places[end] = places[start] + len(encoded[start:end].decode())
    return [(places[start], places[end]) for start, end in spans]
