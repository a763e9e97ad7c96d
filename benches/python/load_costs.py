"""Compares the loads of two releases, which are installed in `old` and `new`. Run by loads.sh."""

import functools
import multiprocessing
import os
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from statistics import median, quantiles
from typing import Any

import numpy as np
import pandas as pd
from import_files import DIM, write

PAIRS = 15
ROWS = 200_000
FILES = ["rows.parquet", "rows.csv", "wide.csv", "rows.jsonl"]
PYTHON = ["numpy", "a frame", "a list of rows", "a generator of rows"]


@functools.cache
def database() -> Any:
    import vicinal

    return vicinal.local(settings={"search.profile_machine": False})


@functools.cache
def data() -> dict[str, Callable[[], object]]:
    vectors = np.random.default_rng(1).random((ROWS, DIM), np.float32)
    columns = {"id": np.arange(ROWS), "title": [f"title {row}" for row in range(ROWS)]}
    frame = pd.DataFrame(columns | {"embedding": list(vectors)})
    rows = frame.to_dict("records")
    makers = [
        lambda: columns | {"embedding": vectors},
        lambda: frame,
        lambda: rows,
        rows.__iter__,
    ]
    return dict(zip(PYTHON, makers, strict=True))


def load(site: Path, kind: str) -> float:
    """Returns the seconds of one load. It runs in a process that has only one of the releases."""
    if str(site) not in sys.path:
        sys.path.insert(0, str(site))
    import vicinal

    db, given = database(), data()
    vector = vicinal.Vector(DIM, "l2", index="flat")
    rows = db.create("rows", columns={"embedding": vector, "title": str})
    command = [f"{site}/bin/vicinal", "import", "-A", db.address, "-c", "rows"]
    os.sync()
    began = time.perf_counter()
    if kind in FILES:
        subprocess.run([*command, site.parent / kind], check=True, capture_output=True)
    else:
        rows.insert(given[kind]())
    seconds = time.perf_counter() - began
    assert rows.count() == ROWS
    db.drop("rows")
    return seconds


def main(folder: Path) -> None:
    for name in FILES:
        write(folder / name, ROWS)
    context = multiprocessing.get_context("spawn")
    with ProcessPoolExecutor(1, context) as old, ProcessPoolExecutor(1, context) as new:
        sides = [("old", old), ("new", new)]
        print("| load | rows/s, old | rate, new ÷ old (quartiles) |")
        print("|---|---:|---|")
        for kind in FILES + PYTHON:
            pairs: list[dict[str, float]] = []
            # The first pair only warms up. Each side begins half of the pairs.
            for _ in range(PAIRS + 1):
                sides.reverse()
                pairs.append(
                    {
                        it: at.submit(load, folder / it, kind).result()
                        for it, at in sides
                    }
                )
            ratios = [pair["old"] / pair["new"] for pair in pairs[1:]]
            low, _, high = quantiles(ratios)
            rate = ROWS / median(pair["old"] for pair in pairs[1:])
            ratio = f"{median(ratios):.2f} ({low:.2f} to {high:.2f})"
            print(f"| {kind} | {rate:,.0f} | {ratio} |", flush=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
