"""Puts measured tables into a page of Markdown.

A table of the page follows a comment such as `<!-- figures: searches: without a filter -->`. That names a
part, and words from the title or the head of exactly one table that the part has printed.
"""

import re

TABLE = r"(?:\|.*\n)+"
PLACE = re.compile(rf"^(<!-- figures: ([\w-]+): (.+) -->\n\n)(?:{TABLE}\n?)?", re.MULTILINE)
TITLED = re.compile(rf"^(?:([^|\n].*)\n+)?({TABLE})", re.MULTILINE)


def filled(page: str, printed: dict[str, str]) -> str:
    """`printed` has the output of each part."""

    def fill(place: re.Match[str]) -> str:
        comment, part, words = place.groups()
        titled = TITLED.findall(printed[part])
        tables = [table for title, table in titled if words in title or words in table.splitlines()[0]]
        if len(tables) != 1:
            raise SystemExit(f"figures: the part {part} has {len(tables)} tables with `{words}`, and one is needed")
        return comment + without_old(tables[0]) + "\n"

    return PLACE.sub(fill, page)


def without_old(table: str) -> str:
    """Leaves out the rows and columns of the program OLD, and the padding."""
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines()]
    columns = [at for at, title in enumerate(rows[0]) if "OLD" not in title]
    head, rule, *body = ([row[at] for at in columns] for row in rows if row[0] != "OLD")
    aligned = "|".join("--:" if cell.endswith(":") else "---" for cell in rule)
    lines = [f"| {' | '.join(row)} |\n" for row in [head, *body]]
    return "".join([lines[0], f"|{aligned}|\n", *lines[1:]])
