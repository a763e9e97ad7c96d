"""Compares `create` with data against declaring and inserting. Run by benches/clients/create.sh."""

import argparse
import time
from collections.abc import Callable
from statistics import quantiles
from typing import Any

import numpy as np
import pandas as pd
import pyarrow as pa
import vicinal

DIMENSION = 768


def forms(rows: int) -> dict[str, Callable[[], Any]]:
    """Returns for each form of data the function that makes it."""
    vectors = np.random.default_rng(1).random((rows, DIMENSION), np.float32)
    ids, names = np.arange(rows), [f"row {at}" for at in range(rows)]
    arrow = pa.FixedSizeListArray.from_arrays(pa.array(vectors.reshape(-1)), DIMENSION)
    return {
        "numpy": lambda: {"id": ids, "vector": vectors},
        "pandas": lambda: pd.DataFrame({"id": ids, "name": names, "vector": list(vectors)}),
        "Arrow": lambda: pa.table({"id": names, "name": names, "vector": arrow}),
        "lists, a tenth of the rows": lambda: [
            {"id": at, "name": names[at], "vector": vectors[at].tolist()} for at in range(rows // 10)
        ],
    }


def pair(db: vicinal.Database, data: Any, *, creates_first: bool) -> tuple[float, float]:
    """Returns the client's CPU time for `create` with the data, and for the two steps."""
    first = data[0]["id"] if isinstance(data, list) else np.asarray(data["id"])[0]
    column = vicinal.Vector(DIMENSION, "ip", index="flat")
    times = {}
    for creates in [creates_first, not creates_first]:
        began = time.process_time()
        if creates:
            db.create("a", data, metric="ip", progress=False)
        else:
            kind = str if isinstance(first, str) else int
            declared = db.create("a", id=kind, vector=column, columns={"name": str | None})
            declared.insert(data, progress=False)
        times[creates] = time.process_time() - began
        db.drop("a")
    return times[True], times[False]


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--pairs", type=int, default=15)
    arguments = parser.parse_args()
    print("| data | `insert`, s | `create` against it | quartiles |\n|---|--:|--:|--:|")
    with vicinal.local(settings={"search.profile_machine": False}) as db:
        for name, make in forms(arguments.rows).items():
            data = make()
            pairs = [pair(db, data, creates_first=at % 2 == 0) for at in range(arguments.pairs)]
            low, ratio, high = quantiles(create / insert for create, insert in pairs)
            seconds = quantiles(insert for _, insert in pairs)[1]
            print(f"| {name} | {seconds:.2f} | {ratio:.2f} | {low:.2f} to {high:.2f} |", flush=True)


if __name__ == "__main__":
    main()
