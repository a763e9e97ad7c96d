"""Writes wordnet384 as a custom data set of VectorDBBench: dataset.py DATASETS FOLDER."""

import sys
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq


def write(source: Path, column: str, element: str, target: Path) -> None:
    rows = np.load(source).astype(element)
    pq.write_table(pa.table({"id": range(len(rows)), column: list(rows)}), target)


def main() -> None:
    datasets = Path(sys.argv[1])
    folder = Path(sys.argv[2])
    folder.mkdir()
    write(datasets / "wordnet384.base.f16.npy", "emb", "float32", folder / "train.parquet")
    write(datasets / "wordnet384.query.f16.npy", "emb", "float32", folder / "test.parquet")
    write(datasets / "wordnet384.query.truth.i32.npy", "neighbors_id", "int64", folder / "neighbors.parquet")


if __name__ == "__main__":
    main()
