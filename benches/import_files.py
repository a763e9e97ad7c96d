"""Writes the files for import.sh, imports them and prints the table."""

import multiprocessing
import os
import statistics
import subprocess
import sys
import time
from pathlib import Path

DIM = 32
# Different vectors. Their text is used again and again, which keeps the writing short.
VECTORS = 10_000
# Without an index to build, the times are those of the import alone.
DECLARATION = f"""collection: rows
vectors: [{{name: embedding, dimension: {DIM}, metric: l2, index: {{kind: FLAT}}}}]
columns: [{{name: title, type: string}}]
"""


def write(path: Path, rows: int) -> None:
    import numpy as np
    import pyarrow as pa
    import pyarrow.parquet as pq

    random = np.random.default_rng(1)
    ids = random.permutation(rows).tolist()
    if path.suffix == ".parquet":
        vectors = pa.FixedSizeListArray.from_arrays(random.random(rows * DIM, dtype="f4"), DIM)
        titles = [f"title {row}" for row in ids]
        pq.write_table(pa.table({"id": ids, "title": titles, "embedding": vectors}), path)
        return
    texts = [",".join(row) for row in random.standard_normal((VECTORS, DIM), dtype="f4").astype(str)]
    header, line = {
        "rows.csv": ("id,title,embedding\n", '%d,title %d,"[%s]"\n'),
        "wide.csv": (f"id,title,{','.join(f'dim_{at}' for at in range(DIM))}\n", "%d,title %d,%s\n"),
        "rows.jsonl": ("", '{"id": %d, "title": "title %d", "embedding": [%s]}\n'),
    }[path.name]
    with path.open("w") as file:
        file.write(header)
        file.writelines(line % (row, row, texts[row % VECTORS]) for row in ids)


def run(*command: str | Path) -> tuple[float, float]:
    """Seconds and peak megabytes of a command."""
    began = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as child:
        said = child.stderr.read() if child.stderr else b""
        _, status, usage = os.wait4(child.pid, 0)
    if status != 0:
        sys.exit(said.decode())
    return time.monotonic() - began, usage.ru_maxrss * 1024 / 1e6


def main(vicinal: str, folder: Path, rows_max: int) -> None:
    (folder / "rows.yaml").write_text(DECLARATION)
    print("| file | rows | MB | import, s | importer's peak, MB | reader alone, MB/s |")
    print("|---|---|---|---|---|---|")
    for name in ["rows.parquet", "rows.csv", "wide.csv", "rows.jsonl"]:
        for rows in [rows_max // 10, rows_max]:
            path = folder / name
            # In a process of its own: a child's peak starts at the size of its parent.
            with multiprocessing.Pool(1) as pool:
                pool.apply(write, (path, rows))
            size = path.stat().st_size / 1e6
            # Otherwise the system writes the file out while it is read.
            os.sync()
            reading = statistics.median(run(vicinal, "inspect", path)[0] for _ in range(3))
            run(vicinal, "apply", "-f", folder / "rows.yaml")
            seconds, peak = run(vicinal, "import", "-c", "rows", path)
            run(vicinal, "drop", "-c", "rows", "--yes")
            path.unlink()
            figures = f"{size:.0f} | {seconds:.2f} | {peak:.0f} | {size / reading:.0f}"
            print(f"| {name} | {rows:,} | {figures} |", flush=True)


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]))
