"""Draws the CPU time of a search in each system, its rate against its recall, and its rate over time."""

from pathlib import Path

import matplotlib.pyplot as plt
from files import CURVED, Point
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


def plot_curves(curves: dict[str, dict[str, list[Point]]], name: str, path: Path) -> None:
    """A panel for each search. Vicinal's two curves come first, and share a colour."""
    plt.rcParams |= {"svg.fonttype": "none", "svg.hashsalt": "vicinal", "font.size": 10}
    figure, panels = plt.subplots(1, len(CURVED), figsize=(9, 4), layout="constrained", sharey=True)
    for axes, case in zip(panels, CURVED, strict=True):
        for at, (system, of) in enumerate(curves.items()):
            style = max(0, at - 1)
            recalls = [point.recall for point in of[case.name]]
            rates = [1e6 / point.cpu_us for point in of[case.name]]
            line = "--" if at == 1 else "-"
            axes.plot(recalls, rates, line + MARKERS[style], color=COLOURS[style], ms=4, label=system)
        axes.set_title(f"filter: {case.name}" if case.kind.text else "no filter")
        axes.set_xlim(0.8, 1.005)
        axes.set_xlabel("recall of 10 hits")
        axes.set_yscale("log")
        axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _: f"{value:,.0f}"))
        axes.grid(color="#e3e3e3")
        axes.spines[["top", "right"]].set_visible(False)
    panels[0].set_ylabel(f"searches of {name} a CPU second")
    legend = panels[0].get_legend_handles_labels()
    figure.legend(*legend, loc="outside upper center", ncols=3, frameon=False)
    figure.savefig(path, metadata={"Date": None, "Creator": None})


def plot_rates(rates: dict[str, list[float]], seconds: int, path: Path) -> None:
    """Each system has its rate at rest, and then one for so many seconds of changes."""
    plt.rcParams |= {"svg.fonttype": "none", "svg.hashsalt": "vicinal", "font.size": 10}
    figure, axes = plt.subplots(figsize=(8, 3.4), layout="constrained")
    for (system, of), colour in zip(rates.items(), COLOURS, strict=False):
        edges = range(-seconds, len(of) * seconds, seconds)
        axes.stairs(of, edges, baseline=None, color=colour, linewidth=2, label=system)
    axes.axvline(0, color="#888888", linestyle=":")
    axes.set_ylim(bottom=0)
    axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _: f"{value:,.0f}"))
    axes.set_xlabel("seconds since the rows began to change")
    axes.set_ylabel("searches a second")
    axes.grid(color="#e3e3e3")
    axes.spines[["top", "right"]].set_visible(False)
    figure.legend(loc="outside upper center", ncols=len(rates), frameon=False)
    figure.savefig(path, metadata={"Date": None, "Creator": None})
