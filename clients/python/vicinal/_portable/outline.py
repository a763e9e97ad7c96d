"""The stretches that no chunk crosses, as `chunks/outline.rs` of the Rust client explains them."""

import re
import string
from collections.abc import Callable
from typing import NamedTuple

from .._cutting import Cutting
from .markdown import Block, blocks

# White space by Unicode. Python's own has four control characters more.
SPACES = "\t\n\v\f\r \x85\xa0\u1680\u2028\u2029\u202f\u205f\u3000" + "".join(
    map(chr, range(0x2000, 0x200B))
)
_JOINT = " › "
_DATA = re.compile(";base64,[A-Za-z0-9+/=]{200,}")


class Stretch(NamedTuple):
    """Text that is cut by itself."""

    heading: str
    start: int
    stop: int


class Outline:
    def __init__(self, text: str, title: str, half_tokens: int, count: Callable[[str], int]) -> None:
        self._text = text
        self._title = title
        self._half_tokens = half_tokens
        self._count = count
        self._above: list[Block] = []
        # The starts of the headings that a stretch has shown.
        self._shown: set[int] = set()
        self._stretches: list[Stretch] = []

    def stretches(self, cutting: Cutting) -> list[Stretch]:
        if cutting.is_markdown:
            self._add_markdown(cutting)
        elif cutting.has_pages:
            for page in re.finditer("[^\f]+", self._text):
                self._add(*page.span())
        else:
            self._add(0, len(self._text))
        return sorted(self._stretches, key=lambda stretch: stretch.start)

    def _add_markdown(self, cutting: Cutting) -> None:
        start = 0
        for block in blocks(self._text):
            if block.level:
                self._add_without_data(start, block.start)
                self._close(block.level)
                self._above.append(block)
            elif cutting.has_table_heads and self._is_long(self._text[block.start : block.stop]):
                self._add_without_data(start, block.start)
                self._add_without_data(block.start, block.stop, block.title)
            else:
                continue
            start = block.stop
        self._add_without_data(start, len(self._text))
        self._close(1)

    def _is_long(self, text: str) -> bool:
        return len(text.encode()) // 64 > self._half_tokens or self._count(text) > self._half_tokens

    def _close(self, level: int) -> None:
        while self._above and (last := self._above[-1]).level >= level:
            if last.title and last.start not in self._shown:
                self._add_without_data(last.start, last.stop)
            self._above.pop()

    def _add_without_data(self, start: int, stop: int, head: str = "") -> None:
        data = [at for found in _DATA.finditer(self._text, start, stop) for at in found.span()]
        for first, end in zip([start, *data[1::2]], [*data[::2], stop], strict=True):
            if not data or self._text[first:end].strip(SPACES + string.punctuation):
                self._add(first, end, head)

    def _add(self, start: int, stop: int, head: str = "") -> None:
        if not self._text[start:stop].strip(SPACES):
            return
        titles = [it.title for it in self._above if _folded(it.title) != _folded(self._title)]
        heading = _JOINT.join(filter(None, [self._title, *titles, head]))
        while heading and self._is_long(heading):
            data = heading.encode()
            heading = data[(len(data) + 3) // 4 :].decode(errors="ignore")
        shown = set(map(_folded, heading.split(_JOINT)))
        self._shown.update(it.start for it in self._above if _folded(it.title) in shown)
        self._stretches.append(Stretch(heading, start, stop))


def _folded(title: str) -> bytes:
    """Only the letters of ASCII lose their case."""
    return title.encode().lower()
