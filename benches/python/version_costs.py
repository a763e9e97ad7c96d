"""Compares the cost of a small search and a small write in two servers. Run by benches/versions.sh.

Requests are as small as they come, so the fixed cost of a request shows as much as it can.
"""

import argparse
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from statistics import median, quantiles
from typing import NamedTuple

import numpy as np
import vicinal

PAIRS = 15
TIMED_REQUESTS = 1_500
# Some work goes by the clock, once a second. With fewer requests, one turn of it is a percent.
COUNTED_REQUESTS = (200, 10_200)
VECTORS = np.random.default_rng(1).random((100, 128), np.float32)
SETTINGS = {
    "VICINAL_SERVER__ADDRESS": "127.0.0.1:0",
    "VICINAL_HTTP__ADDRESS": "127.0.0.1:0",
    "VICINAL_SEARCH__PROFILE_MACHINE": "false",
}


class Server(NamedTuple):
    process: int
    address: str
    requests: dict[str, Callable[[], object]]

    def cpu_us(self, request: str) -> float:
        """Returns the CPU time that all threads of the server spend on one request."""
        before = cpu_ns(self.process)
        for _ in range(TIMED_REQUESTS):
            self.requests[request]()
        return (cpu_ns(self.process) - before) / 1e3 / TIMED_REQUESTS


def cpu_ns(process: int) -> int:
    threads = Path(f"/proc/{process}/task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads)


@contextmanager
def serve(command: Sequence[str]) -> Generator[Server]:
    environment = {name: text for name, text in os.environ.items() if "VICINAL_" not in name}
    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w") as out:
        log, line = Path(out.name), [*command, "serve"]
        with subprocess.Popen(line, cwd=folder, env=environment | SETTINGS, stderr=out) as process:
            try:
                while not (found := re.search(r"serves (\S+) \(gRPC\)", log.read_text())):
                    if process.poll() is not None:
                        sys.exit(f"the server did not start: {log.read_text()}")
                    time.sleep(0.02)
                with vicinal.connect(found[1]) as db:
                    yield Server(process.pid, found[1], requests(db))
            finally:
                process.terminate()


def requests(db: vicinal.Database) -> dict[str, Callable[[], object]]:
    # An index would add work in the background, at moments that differ from run to run.
    column = vicinal.Vector(128, "l2", index="flat")
    searched, written = (db.create(name, vector=column) for name in ["searched", "written"])
    searched.insert(VECTORS, ids=range(len(VECTORS)))
    ids = count(step=2)
    return {
        "a search of 100 rows": lambda: searched.search(VECTORS[0]),
        "an insert of 2 rows": lambda: written.insert(VECTORS[:2], ids=[at := next(ids), at + 1]),
    }


def instructions(program: str, request: str) -> float:
    """Subtracts a short run from a long one, which leaves out the start and the stop."""
    totals: list[int] = []
    for times in COUNTED_REQUESTS:
        with tempfile.NamedTemporaryFile("r") as counts:
            flags = ["--tool=cachegrind", "--cache-sim=no", f"--cachegrind-out-file={counts.name}"]
            with serve(["valgrind", *flags, program]) as server:
                for _ in range(times):
                    server.requests[request]()
            totals.append(int(counts.read().rsplit("summary:", 1)[1]))
    return (totals[1] - totals[0]) / (COUNTED_REQUESTS[1] - COUNTED_REQUESTS[0])


def cpu_ratios(old: Server, new: Server, request: str) -> list[float]:
    """Takes the two in turn, and lets each begin half of the pairs."""
    ratios: list[float] = []
    for pair in range(PAIRS):
        order = (old, new) if pair % 2 else (new, old)
        cpu = {server.process: server.cpu_us(request) for server in order}
        ratios.append(cpu[new.process] / cpu[old.process])
    return ratios


def main() -> None:
    parser = argparse.ArgumentParser()
    for name in ["old", "new"]:
        parser.add_argument(name, type=os.path.abspath, help=f"the {name} program")
    arguments = parser.parse_args()
    with serve([arguments.old]) as old, serve([arguments.new]) as new:
        timed = {request: cpu_ratios(old, new, request) for request in old.requests}
    print("| request | CPU time, new ÷ old (quartiles) | old instructions | new ÷ old |")
    print("|---|---|---:|---:|")
    for request, ratios in timed.items():
        low, _, high = quantiles(ratios)
        before, after = (instructions(of, request) for of in [arguments.old, arguments.new])
        cpu = f"{median(ratios):.2f} ({low:.2f} to {high:.2f})"
        print(f"| {request} | {cpu} | {before:,.0f} | {after / before:.3f} |", flush=True)


if __name__ == "__main__":
    main()
