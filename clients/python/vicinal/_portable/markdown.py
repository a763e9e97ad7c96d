"""The headings and tables of Markdown, as `chunks/markdown.rs` of the Rust client finds them."""

import functools
import itertools
import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from markdown_it import MarkdownIt

_BLANKS = " \t\n"


class Block(NamedTuple):
    """Whole lines that are in no list and no quote."""

    level: int
    """That of a heading, or 0 for a table."""
    title: str
    """For a table, the names of its columns."""
    start: int
    stop: int


def blocks(text: str) -> Iterator[Block]:
    lines = text.replace("\r\n", " \n").replace("\r", "\n").split("\n")
    starts = [0, *itertools.accumulate(len(line) + 1 for line in lines)]
    skipped = _front_matter_lines(lines)
    # The first blank line below the last table. Parsers disagree on underlined headings before it.
    blank = 0
    # The parser would end a table at a line of other spaces than CommonMark's.
    for token in _parser().parse(re.sub(r"[^\S \t\n\f\v]", "x", "\n".join(lines[skipped:]))):
        if token.level or not token.map or token.type not in ("heading_open", "table_open"):
            continue
        first, end = (skipped + at for at in token.map)
        if token.type == "table_open":
            end = next((at for at in range(first + 2, end) if "|" not in lines[at]), end)
            later = range(max(blank, end), len(lines))
            blank = next((at for at in later if not lines[at].strip(_BLANKS)), len(lines))
        elif first + 1 < end and first < blank:
            continue
        own = [line.strip(_BLANKS) for line in lines[first:end]]
        place = starts[first], min(starts[end], len(text))
        if token.type == "heading_open":
            yield Block(int(token.tag[1]), _title(own), *place)
        else:
            names = (name.strip(_BLANKS) for name in own[0].split("|"))
            yield Block(0, " | ".join(filter(None, names)), *place)


@functools.cache
def _parser() -> "MarkdownIt":
    from markdown_it import MarkdownIt

    return MarkdownIt("commonmark", {"maxNesting": 100}).enable("table").disable("inline")


def _title(lines: list[str]) -> str:
    if len(lines) > 1:
        return " ".join(lines[:-1])
    title = lines[0].lstrip("#")
    left = title.rstrip("#")
    return (left if left.endswith(tuple(_BLANKS)) else title).strip(_BLANKS)


def _front_matter_lines(lines: list[str]) -> int:
    rule = lines[0].rstrip(_BLANKS)
    if rule not in ("---", "+++"):
        return 0
    return next((at for at, it in enumerate(lines[1:], 2) if it.rstrip(_BLANKS) == rule), 0)
