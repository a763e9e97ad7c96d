"""The seconds and the trustworthiness of maps. Run by benches/indexes/map.sh."""

import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import numpy as np
import vicinal

WORDS = Path(__file__).parents[3] / "tests/data/wordnet10k.parquet"
LOADED_ROWS = 100_000
NEIGHBOURS = 12
RUNS = int(os.environ.get("RUNS", "3"))
BLOCK_ROWS = 500


def keys(some: Any, vectors: Any, metric: str) -> Any:
    """Orders all vectors for each of some. Smaller keys are nearer."""
    products, squares = some @ vectors.T, (vectors * vectors).sum(axis=1)
    if metric == "l2":
        return squares - 2 * products
    return -products / np.sqrt(squares) if metric == "cosine" else -products


def quality(vectors: Any, points: Any, metric: str) -> tuple[float, float]:
    """Returns the trustworthiness, and the share of the nearest points that are nearest vectors."""
    count, excess, kept = len(vectors), 0, 0
    for first in range(0, count, BLOCK_ROWS):
        block = slice(first, first + BLOCK_ROWS)
        true, seen = keys(vectors[block], vectors, metric), keys(points[block], points, "l2")
        for row, of_vector, of_point in zip(range(first, count), true, seen, strict=False):
            of_vector[row] = of_point[row] = np.inf
            near = np.argpartition(of_point, NEIGHBOURS)[:NEIGHBOURS]
            ranks = 1 + (of_vector < of_vector[near, None]).sum(axis=1)
            excess += int(np.maximum(ranks - NEIGHBOURS, 0).sum())
            kept += int((ranks <= NEIGHBOURS).sum())
    pairs = count * NEIGHBOURS
    return 1 - 2 * excess / (pairs * (2 * count - 3 * NEIGHBOURS - 1)), kept / pairs


def measure(name: str, rows: vicinal.Collection, metric: str) -> None:
    rows.flush(wait_indexed=True)
    seconds = []
    for _ in range(RUNS):
        start = time.perf_counter()
        picture = rows.map()
        seconds.append(f"{time.perf_counter() - start:.1f}")
    vectors = np.asarray(rows.get(picture.ids, columns="vector")["vector"], np.float32)
    trust, kept = quality(vectors, picture.points.astype(np.float64), metric)
    size = f"{len(picture):,} of {picture.passing_rows:,} x {vectors.shape[1]}"
    print(f"| {name} | {size} | {', '.join(seconds)} | {trust:.3f} | {kept:.0%} |", flush=True)


def main() -> None:
    print("| data | rows | seconds of each run | trustworthiness | neighbours kept |")
    print("|---|---|---|---|---|")
    with vicinal.local(settings={"search.profile_machine": False}) as db:
        if not sys.argv[1:]:
            load = [os.environ["VICINAL_PROGRAM"], "import", str(WORDS), "--address", db.address]
            subprocess.run([*load, "-c", "words", "--metric", "ip"], check=True, stdout=sys.stderr)
            measure(WORDS.stem, db["words"], "ip")
        for argument in sys.argv[1:]:
            metric: Any
            metric, path = argument.split("=", 1)
            vectors = np.load(path, mmap_mode="r")[-LOADED_ROWS:].astype(np.float32)
            rows = db.create("rows", vector=vicinal.Vector(vectors.shape[1], metric, index="flat"))
            rows.insert(vectors, ids=range(len(vectors)))
            measure(Path(path).stem, rows, metric)
            db.drop("rows")


if __name__ == "__main__":
    main()
