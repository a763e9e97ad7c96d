"""The board at one recall: each index's rate beside its memory, as tables and as a plot."""

import statistics
from pathlib import Path
from typing import NamedTuple

from table import ASKED, OLD, at_recall, markdown, read

# Medians and the plot are of the sets with at least this many dimensions.
LONG_DIM = 384
# Each system has the faster of its columns.
SYSTEMS = {
    "Vicinal": ["AUTO"],
    OLD: [OLD],
    "hnswlib": ["hnswlib"],
    "glass": ["glass"],
    "SymphonyQG": ["SymphonyQG", "SymphonyQG-L2"],
    "Qdrant": ["Qdrant"],
}
STYLES = {
    "Vicinal": ("#0b6e4f", "o"),
    "hnswlib": ("#8a7b3c", "^"),
    "glass": ("#7a5195", "v"),
    "SymphonyQG": ("#3d6fb6", "s"),
    "Qdrant": ("#c44536", "D"),
}


class Point(NamedTuple):
    """Queries a second, and the size of the index divided by that of the rows."""

    rate: float
    size: float


def points(board: Path, names: list[str], dim_min: int = 0) -> dict[str, dict[str, Point]]:
    """The systems that reach the recall, for each set on which Vicinal does."""
    found: dict[str, dict[str, Point]] = {}
    for name in names:
        ours = read(board, name, "AUTO")
        if not at_recall(ours, ASKED) or ours[0]["dim"] < dim_min:
            continue
        found[name], raw = {}, 4 * ours[0]["rows"] * ours[0]["dim"]
        for system, columns in SYSTEMS.items():
            curves = [read(board, name, column) for column in columns]
            best = max(curves, key=lambda lines: at_recall(lines, ASKED) or 0)
            if rate := at_recall(best, ASKED):
                found[name][system] = Point(rate, best[0]["index_bytes"] / raw)
    return found


def relative(sets: dict[str, dict[str, Point]], system: str) -> list[Point]:
    """A system's points, with its rates divided by Vicinal's."""
    pairs = [(of[system], of["Vicinal"]) for of in sets.values() if system in of]
    return [Point(own.rate / ours.rate, own.size) for own, ours in pairs]


def median(some: list[Point]) -> Point:
    return Point(*map(statistics.median, zip(*some, strict=True)))


def show(board: Path, names: list[str]) -> None:
    sets, long = points(board, names), points(board, names, LONG_DIM)
    systems = [system for system in SYSTEMS if relative(sets, system)]
    rows = [[f"at {ASKED}", *systems, "Vicinal / best peer", "its size"]]
    for name, of in sets.items():
        rates = [f"{of[system].rate:,.0f}" if system in of else "-" for system in systems]
        peers = [point.rate for system, point in of.items() if system not in ("Vicinal", OLD)]
        lead = f"{of['Vicinal'].rate / max(peers):.2f}" if peers else ""
        rows.append([name, *rates, lead, f"{of['Vicinal'].size:.2f}"])
    markdown(rows)
    rows = [[f"medians from {LONG_DIM} dimensions", "sets", "size", "Vicinal's rate / its rate"]]
    for system in systems:
        if some := relative(long, system):
            rate, size = median(some)
            rows.append([system, str(len(some)), f"{size:.2f}", f"{1 / rate:.2f}"])
    markdown(rows)


def plot(board: Path, names: list[str]) -> None:
    import matplotlib.pyplot as plt

    if not (sets := points(board, names, LONG_DIM)):
        return
    plt.rcParams |= {"svg.fonttype": "none", "svg.hashsalt": "vicinal", "font.size": 10}
    figure, axes = plt.subplots(figsize=(8, 4.5), layout="constrained")
    for system, (colour, marker) in STYLES.items():
        if some := relative(sets, system):
            (rates, sizes), (rate, size) = zip(*some, strict=True), median(some)
            axes.scatter(sizes, rates, 16, colour, marker=marker, alpha=0.4, linewidths=0)
            axes.scatter(size, rate, 110, colour, marker=marker, edgecolors="white", label=system)
    axes.set(xlim=0, ylim=0, axisbelow=True, ylabel=f"rate at recall {ASKED} ÷ Vicinal's")
    axes.set_xlabel("memory that a walk reads ÷ size of the rows. Large marks are medians of the sets.")
    axes.grid(color="#e3e3e3")
    axes.spines[["top", "right"]].set_visible(False)
    figure.legend(loc="outside upper center", ncols=len(STYLES), frameon=False)
    figure.savefig(board / "memory.svg", metadata={"Date": None, "Creator": None})
