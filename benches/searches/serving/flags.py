"""Updates of one flag in many rows. See benches/searches/flags.sh."""

import argparse
import os
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from files import Files
from measure import head, row, say
from server import Server

# The rows of one update that is not sent in parts.
ROWS_MAX = 65_536


@dataclass(frozen=True)
class Update:
    """The flag is set in one of so many rows."""

    rows: int
    one_in: int

    def filters(self, in_parts: bool) -> list[str]:
        step = self.rows if in_parts else ROWS_MAX * self.one_in
        return [
            f"stamp % {self.one_in} = 0 and stamp >= {first} and stamp < {first + step}"
            for first in range(0, self.rows, step)
        ]


def write_rows(files: Files, rows: int) -> list[object]:
    """Writes rows with a UUID, a stamp, a text and a flag. Returns the words that import them."""
    np.save(files.folder / "flags.npy", files.vectors()[:rows])
    random = np.random.default_rng(5)
    columns = {
        "id": [str(uuid.UUID(bytes=random.bytes(16))) for _ in range(rows)],
        "stamp": random.permutation(rows),
        "title": [f"part {at % 20} of document {at // 20}" for at in range(rows)],
        "flag": np.zeros(rows, dtype=bool),
    }
    pq.write_table(pa.table(columns), files.folder / "flags.parquet")
    words: list[object] = ["import", "-c", "rows", "--metric", files.metric]
    return [*words, "--columns", files.folder / "flags.parquet", files.folder / "flags.npy"]


def send(server: Server, update: Update, in_parts: bool) -> float:
    """Returns the seconds until all rows are updated."""
    began = time.monotonic()
    words = ["update", "-c", "rows", "--set", "flag=true", *["--in-parts"] * in_parts]
    for text in update.filters(in_parts):
        server.run(server.program, *words, "--filter", text)
    seconds = time.monotonic() - began
    flagged = server.run(server.program, "count", "-c", "rows", "--filter", "flag")["rows"]
    if flagged != len(range(0, update.rows, update.one_in)):
        raise SystemExit(f"{flagged:,} rows have the flag")
    return seconds


def measure(server: Server, update: Update, in_parts: bool) -> None:
    say(f"loading {update.rows:,} rows into {server.program}")
    load_cpu = server.load(write_rows(server.files, update.rows)).cpu_seconds
    inserts = server.metric("vicinal_index_inserts_total")
    at_rest = most = server.megabytes("RssAnon")
    say("updating them")
    with ThreadPoolExecutor(1) as beside:
        sending = beside.submit(send, server, update, in_parts)
        resting = beside.submit(server.cpu_seconds_when_idle)
        while not resting.done():
            most = max(most, server.megabytes("RssAnon"))
            time.sleep(0.05)
    cpu = resting.result() - load_cpu
    row(
        server.program,
        f"{len(range(0, update.rows, update.one_in)):,} of {update.rows:,}",
        len(update.filters(in_parts)),
        f"{sending.result():.1f}",
        f"{cpu:.1f}",
        f"{load_cpu:.1f}",
        f"{cpu / load_cpu:.2f}",
        f"{at_rest:,.0f}; {most:,.0f}",
        f"{server.metric('vicinal_index_inserts_total') - inserts:,.0f}" if inserts else "unknown",
    )


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/searches/flags.sh")
    parser.add_argument("program", help=argparse.SUPPRESS)
    parser.add_argument("folder", type=Path, metavar="DIR")
    options = parser.parse_args()
    files = Files(options.folder.resolve() / "sift1m")
    say("making the files of sift1m")
    files.make_vectors()
    third, whole = Update(500_000, 3), Update(len(files.vectors()), 1)
    runs = [(options.program, third), (options.program, whole)]
    runs += [(program, third) for program in filter(None, [os.environ.get("OLD")])]
    titles = ["rows", "calls", "seconds", "CPU s", "the load's", "÷ the load"]
    head("One flag", "program", *titles, "MB at rest; at most", "inserts")
    for at, (program, update) in enumerate(runs):
        server = Server(program, options.program, files, "flags")
        try:
            measure(server, update, in_parts=at < 2)
        finally:
            server.close()


if __name__ == "__main__":
    main()
