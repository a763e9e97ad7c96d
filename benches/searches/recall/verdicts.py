"""The goals for answers, and tables with a verdict in each line."""

import math
from dataclasses import dataclass, field

from asking import Answers, Cell
from sets import Array

# For k 10 and a recall of 0.95 or more: the share of answers that may be below each recall.
BAD_SHARES_MAX = {0.8: 0.06, 0.5: 0.03}
# The longest values of the columns whose names are shorter.
WIDTHS = {"queries": 9, "filter": 7, "k": 4, "measure": 36, "old": 8, "this": 8, "goal": 6}


@dataclass
class Sheet:
    """Prints each line at once, since a table can take an hour."""

    judged: int = 0
    missed: int = 0
    columns: list[str] = field(default_factory=list)

    def begin(self, title: str) -> None:
        print(f"\n{title}\n", flush=True)
        self.columns = []

    def judge(self, line: dict[str, str], misses: list[str]) -> None:
        self.judged += 1
        self.missed += bool(misses)
        self.show(line, f"MISSES {', '.join(misses)}" if misses else "holds")

    def show(self, line: dict[str, str], verdict: str) -> None:
        widths = [WIDTHS.get(name, len(name)) for name in line]
        if self.columns != list(line):
            self.columns = list(line)
            print("|", " | ".join(map(str.rjust, line, widths)), "| verdict |")
            print("|", " | ".join(":".rjust(width, "-") for width in widths), "| ------- |")
        print("|", " | ".join(map(str.rjust, line.values(), widths)), f"| {verdict} |", flush=True)


def error(values: Array) -> float:
    """The standard error of the mean."""
    return float(values.std()) / math.sqrt(len(values))


def reaches(found: Array, promised: float) -> bool:
    """Allows three standard errors, and a tenth of the allowed misses."""
    return float(found.mean()) >= promised - 3 * error(found) - (1 - promised) / 10


def misses(cell: Cell, answers: Answers) -> list[str]:
    """Bounds are held against the answers that have one. Exact answers cannot make up for others."""
    is_exact = answers.bounds == 1
    is_bounded = (answers.bounds > 0) & ~is_exact
    holds = {
        "request": reaches(answers.found, cell.recall),
        "exactness": bool((answers.found[is_exact] == 1).all()),
    }
    if is_bounded.any():
        holds["bound"] = reaches(
            answers.found[is_bounded], float(answers.bounds[is_bounded].mean())
        )
    if cell.k == 10 and cell.recall >= 0.95:
        for recall, share in BAD_SHARES_MAX.items():
            holds[f"below {recall}"] = (answers.found < recall).mean() <= share
    return [goal for goal, is_held in holds.items() if not is_held]


def figures(cell: Cell, answers: Answers) -> dict[str, str]:
    bounds = answers.bounds[answers.bounds > 0]
    return {
        "queries": cell.kind,
        "filter": cell.filter,
        "k": str(cell.k),
        "asked": f"{cell.recall:g}",
        "found": f"{answers.found.mean():.3f}",
        "error": f"{error(answers.found):.3f}",
        **{f"< {recall}": f"{(answers.found < recall).mean():.1%}" for recall in BAD_SHARES_MAX},
        "bound": f"{bounds.mean():.3f}" if len(bounds) else "none",
        "bounded": f"{len(bounds) / len(answers.bounds):.0%}",
        "distances": f"{answers.distances.mean():,.0f}",
    }
