"""The board's results as Markdown tables."""

import json
import math
from pathlib import Path
from typing import Any

from peers import PEERS

Line = dict[str, Any]

RECALLS = (0.90, 0.95, 0.99)
# The recall that AUTO is asked for.
ASKED = 0.95
OURS = {
    "AUTO": "AUTO",
    "HNSW": "HNSW",
    "layered": "HNSW,codes=none",
    "layered-sq8": "HNSW,codes=sq8",
    "IVF_FLAT": "IVF_FLAT",
    "IVF_RABITQ": "IVF_RABITQ",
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
    columns = [*OURS, *PEERS]
    rates = [["set", "recall", *columns, "ours / best peer", "ours / hnswlib"]]
    chosen = [["set", "rows", "dim", f"AUTO, asked for {ASKED}", "finds", "of the best rate"]]
    for name in names:
        lines = {column: read(board, name, column) for column in columns}
        for recall in RECALLS:
            rate = {column: at_recall(lines[column], recall) or 0 for column in columns}
            cells = [
                f"{rate[c]:,.0f}" if rate[c] else "not reached" if lines[c] else "not run"
                for c in columns
            ]
            ours, best = max(rate[c] for c in OURS), max(rate[c] for c in PEERS)
            ratios = [f"{ours / peer:.2f}" if peer else "" for peer in (best, rate["hnswlib"])]
            rates.append([name if recall == RECALLS[0] else "", f"{recall:.2f}", *cells, *ratios])
            for line in lines["AUTO"]:
                if line.get("min_recall") == recall and ours:
                    index = " ".join(
                        [line["index"], *(p for p in line["params"].split() if "codes" in p)]
                    )
                    found = [f"{line['recall']:.3f}", f"{line['qps'] / ours:.0%}"]
                    chosen.append([name, f"{line['rows']:,}", str(line["dim"]), index, *found])
    markdown(rates)
    markdown(chosen)
