"""The board's results as Markdown tables."""

import json
import math
import statistics
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import recalls
from peers import PEERS

Line = dict[str, Any]

RECALLS = (0.90, 0.95, 0.99)
# The recall that AUTO is asked for.
ASKED = 0.95
OURS = {
    "AUTO": "AUTO",
    "HNSW": "HNSW",
    "compact": "HNSW,objective=memory",
    "inlined": "HNSW,codes=inlined",
    "layered": "HNSW,codes=none",
    "layered-sq8": "HNSW,codes=sq8",
    "IVF_FLAT": "IVF_FLAT",
    "IVF_RABITQ": "IVF_RABITQ",
}
# AUTO of another release.
OLD = "old"
# HNSW among a part of the rows, which are strewn over all or near each other.
FILTERS = {
    "strewn-50": ["--passing=0.5"],
    "clumped-30": ["--passing=0.3", "--clumped"],
    "strewn-3": ["--passing=0.03"],
}


def read(board: Path, name: str, column: str) -> list[Line]:
    path = board / name / f"{column}.jsonl"
    return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


def at_recall(lines: list[Line], recall: float, field: str = "qps") -> float | None:
    """A field where the curve first reaches a recall. Its logarithm is interpolated."""
    curve = [line for line in lines if "min_recall" not in line]
    for at, high in enumerate(curve):
        if high["recall"] >= recall:
            low = curve[max(at - 1, 0)]
            part = (recall - low["recall"]) / (high["recall"] - low["recall"]) if at else 0
            return float(low[field]) * math.pow(high[field] / low[field], part)
    return None


def cell(lines: list[Line], recall: float) -> str:
    rate = at_recall(lines, recall)
    return f"{rate:,.0f}" if rate else "not reached" if lines else "not run"


def markdown(rows: list[list[str]]) -> None:
    widths = [max(map(len, column)) for column in zip(*rows)]
    rule = ["-" * widths[0]] + ["-" * (width - 1) + ":" for width in widths[1:]]
    for first, *others in [rows[0], rule, *rows[1:]]:
        cells = [
            first.ljust(widths[0]),
            *(cell.rjust(width) for cell, width in zip(others, widths[1:])),
        ]
        print("|", " | ".join(cells), "|")
    print()


def show(board: Path, names: list[str]) -> None:
    known = [*OURS, OLD, *PEERS]
    columns = [column for column in known if any(read(board, name, column) for name in names)]
    rates = [["set", "recall", *columns, "AUTO / best peer", "AUTO / hnswlib"]]
    chosen = [["set", "rows", "dim", f"AUTO, asked for {ASKED}", "finds", "of the best rate"]]
    for name in names:
        lines = {column: read(board, name, column) for column in known}
        for recall in RECALLS:
            rate = {column: at_recall(lines[column], recall) or 0 for column in known}
            cells = [cell(lines[column], recall) for column in columns]
            ours, best = max(rate[c] for c in OURS), max(rate[c] for c in PEERS)
            # AUTO is mostly the same index as HNSW. The faster of the two would win by noise.
            auto = rate["AUTO"]
            ratios = [f"{auto / peer:.2f}" if peer else "" for peer in (best, rate["hnswlib"])]
            rates.append([name if recall == RECALLS[0] else "", f"{recall:.2f}", *cells, *ratios])
            for line in lines["AUTO"]:
                if line.get("min_recall") == recall and ours:
                    index = " ".join(
                        [line["index"], *(p for p in line["params"].split() if "codes" in p)]
                    )
                    found = [recalls.of_reports([line]), f"{line['qps'] / ours:.0%}"]
                    chosen.append([name, f"{line['rows']:,}", str(line["dim"]), index, *found])
    markdown(rates)
    markdown(chosen)


def best_rate(board: Path, name: str, columns: Iterable[str], recall: float) -> float:
    return max(at_recall(read(board, name, column), recall) or 0 for column in columns)


def show_halves(board: Path, halves: dict[str, str]) -> None:
    rows = [["half", "recall", "sets", "AUTO / best peer, median", "lowest"]]
    for half in sorted(set(halves.values())):
        for recall in RECALLS[1:]:
            ratios = [
                best_rate(board, name, ["AUTO"], recall) / peer
                for name in halves
                if halves[name] == half and (peer := best_rate(board, name, PEERS, recall))
            ]
            if ratios:
                figures = [f"{statistics.median(ratios):.2f}", f"{min(ratios):.2f}"]
                rows.append([half, f"{recall:.2f}", str(len(ratios)), *figures])
    markdown(rows)


def show_filters(board: Path, names: list[str]) -> None:
    columns = [(column, recall) for column in FILTERS for recall in RECALLS[1:]]
    rows = [["set", *(f"{column} at {recall:.2f}" for column, recall in columns)]]
    for name in names:
        rows.append([name, *(cell(read(board, name, c), recall) for c, recall in columns)])
    markdown(rows)
