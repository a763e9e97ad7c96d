"""Fits the planner's forecasts to a board: DIR/venv/bin/python benches/indexes/vectors/fit.py DIR

Prints the constants of crates/planner/src/index/prior.rs and size.rs. Each error is of a fit on one
half of the sets, judged on the other half: the median factor, and the worst. The error of the
rate is that of the forecasts in the program that was measured.
"""

import json
import math
import sys
from pathlib import Path

import numpy as np
from peers import CORES
from sets import SETS, Array
from table import Line, at_recall, markdown, read

# The power of the row count for each kind. The board's sets are too alike in size to tell it.
ROWS_POWER = {
    "HNSW": 0.27,
    "layered": 0.20,
    "layered-sq8": 0.17,
    "IVF_FLAT": -0.46,
    "IVF_RABITQ": -0.46,
}

# A half of the sets, what is known beforehand, and what was measured.
Sample = tuple[str, list[float], float]


def fit(samples: list[Sample]) -> tuple[Array, Array]:
    """The least squares of all samples, and the errors of each half by the other's fit."""
    halves, known, measured = (np.array(part) for part in zip(*samples))
    errors = []
    for half in "AB":
        own = halves == half
        errors += list(known[own] @ np.linalg.lstsq(known[~own], measured[~own])[0] - measured[own])
    return np.linalg.lstsq(known, measured)[0], np.array(errors)


def factors(logarithms: Array) -> str:
    return f"{math.exp(np.median(abs(logarithms))):.2f}, {math.exp(max(abs(logarithms))):.1f}"


def efforts(half: str, lines: list[Line], profile: Line, rows_power: float) -> list[Sample]:
    first = lines[0]
    lists = int(first["params"].split()[0].removeprefix("lists=")) if "nprobe" in first else 1
    scale = lists * (first["rows"] / 50_000) ** rows_power
    shape = [math.log(profile["intrinsic_dim"] / 20), math.log(first["dim"] / 384)]
    samples = []
    for recall in (0.9, 0.95, 0.97, 0.99):
        effort = at_recall(lines, recall, "nprobe" if "nprobe" in first else "ef")
        # Where the smallest effort is more than enough, it tells nothing.
        if effort and first["recall"] < recall:
            samples.append(
                (half, [1, math.log(-math.log(1 - recall)), *shape], math.log(effort / scale))
            )
    return samples


def main(board: Path) -> None:
    rows = [
        [
            "index",
            "effort",
            "missed",
            "intrinsic",
            "dim",
            "error",
            "build ns a row",
            "a dim",
            "error",
            "rate error",
        ]
    ]
    for column, rows_power in ROWS_POWER.items():
        searches: list[Sample] = []
        builds: list[Sample] = []
        rates = []
        for name, of in SETS.items():
            lines = read(board, name, column)
            if not lines or of.rows_of:
                continue
            profile = json.loads((board / name / "profile.json").read_text())
            # AUTO measures the others on a sample, see hardness.rs.
            if profile["intrinsic_dim"] >= 8:
                searches += efforts(of.half, lines, profile, rows_power)
            # Forecasts for recall 0.95 allow for queries that miss half as much again.
            if rate := at_recall(lines, 1 - 0.05 / 1.5):
                rates.append(math.log(lines[0]["forecast_qps"] / rate))
            nanos = lines[0]["build_s"] * CORES * 1e9 / lines[0]["rows"]
            builds.append((of.half, [1 / nanos, lines[0]["dim"] / nanos], 1))
        (effort, *powers), errors = fit(searches)
        nanos, parts = fit(builds)
        rows.append(
            [
                column,
                f"{math.exp(effort):.3g}",
                *(f"{power:.2f}" for power in powers),
                factors(errors),
            ]
        )
        rows[-1] += [
            *(f"{each:.0f}" for each in nanos),
            factors(np.log(abs(1 + parts))),
            factors(np.array(rates)),
        ]
    markdown(rows)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
