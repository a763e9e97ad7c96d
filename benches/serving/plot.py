"""Draws the CPU time of a search in each system."""

from pathlib import Path

import matplotlib.pyplot as plt
from matplotlib.ticker import FuncFormatter

COLOURS = ["#0b6e4f", "#c44536", "#3d6fb6", "#8a7b3c", "#7a4fa3"]
MARKERS = "oDs^v"


def plot(found: dict[str, dict[str, tuple[float, float]]], name: str, path: Path) -> None:
    """`found` has the CPU µs and the recall of each system and search."""
    plt.rcParams |= {"svg.fonttype": "none", "svg.hashsalt": "vicinal", "font.size": 10}
    cases = list(found["Vicinal"])
    figure, axes = plt.subplots(figsize=(8, 1.4 + 0.32 * len(cases)), layout="constrained")
    for (system, of), colour, marker in zip(found.items(), COLOURS, MARKERS, strict=False):
        fills = [colour if of[case][1] >= 0.95 else "white" for case in cases]
        times = [of[case][0] for case in cases]
        axes.scatter(times, cases, c=fills, edgecolors=colour, marker=marker, zorder=3)
        axes.scatter([], [], c=colour, marker=marker, label=system)
    axes.set_xscale("log")
    axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _: f"{value:,.0f}"))
    axes.set_xlabel(f"CPU µs a search of {name} at recall 0.95. Hollow marks do not reach it.")
    axes.invert_yaxis()
    axes.grid(color="#e3e3e3")
    axes.spines[["top", "right"]].set_visible(False)
    figure.legend(loc="outside upper center", ncols=len(found), frameon=False)
    figure.savefig(path, metadata={"Date": None, "Creator": None})
