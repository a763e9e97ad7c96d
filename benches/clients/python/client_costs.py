"""Measures the costs of the Python client, and prints two tables. Run by benches/clients/python.sh."""

import argparse
import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from pathlib import Path
from statistics import median, quantiles
from typing import Any, NamedTuple

import numpy as np
import vicinal

PAIRS = 15
ROUNDS = 3
COLUMN = vicinal.Vector(128, "l2")
QUERY = np.random.default_rng(1).random(128, np.float32)
SETTINGS = {"search.profile_machine": False}


class Cost(NamedTuple):
    latency_us: float
    cpu_us: float


def row(*cells: str) -> None:
    print("|", " | ".join(cells), "|", flush=True)


def command(db: vicinal.Database, *arguments: str) -> Any:
    line = [os.environ["VICINAL_PROGRAM"], *arguments, "-A", db.address, "-c", "a", "--json"]
    done = subprocess.run(line, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(done.stderr)
    return json.loads(done.stdout)


def import_ms(module: str) -> float:
    script = f"from time import perf_counter as t; s = t(); import {module}; print(t() - s)"
    runs = [subprocess.check_output([sys.executable, "-P", "-c", script]) for _ in range(ROUNDS)]
    return 1e3 * median(map(float, runs))


def cost(call: Callable[[], object], seconds: float) -> Cost:
    cpu, times = time.process_time(), [time.perf_counter()]
    while times[-1] - times[0] < seconds:
        call()
        times.append(time.perf_counter())
    cpu = time.process_time() - cpu
    return Cost(1e6 * float(np.median(np.diff(times))), 1e6 * cpu / (len(times) - 1))


def loading(rows: int, folder: str) -> None:
    vectors = np.random.default_rng(2).random((rows, 128), np.float32)
    with open(f"{folder}/base.npy", "wb") as file:
        np.save(file, vectors)
        os.fsync(file.fileno())
    ours, theirs = [], []
    for _ in range(ROUNDS):
        with vicinal.local(settings=SETTINGS) as db:
            db.create("a", vector=COLUMN)
            theirs.append(command(db, "import", file.name)["rows_per_s"])
        with vicinal.local(settings=SETTINGS) as db:
            points, began = db.create("a", vector=COLUMN), time.perf_counter()
            assert points.insert(vectors, ids=range(rows), progress=False).inserted == rows
            ours.append(rows / (time.perf_counter() - began))
    result = f"{median(ours):,.0f} rows/s, {median(ours) / median(theirs):.0%} of `vicinal import`"
    row(f"loading {rows:,} × 128 from numpy", result, "80%")


def searching(db: vicinal.Database, folder: str, seconds: int) -> None:
    np.save(f"{folder}/query.npy", QUERY[None])
    points, ours, theirs = db["a"], [], []
    for _ in range(PAIRS):
        load = command(
            db,
            "bench",
            "load",
            f"--query={folder}/query.npy",
            "--clients=1",
            f"--seconds={seconds}",
        )
        theirs.append(load["p50_us"])
        ours.append(cost(lambda: points.search(QUERY).scores, seconds).latency_us)
    low, more, high = quantiles([python - rust for python, rust in zip(ours, theirs, strict=True)])
    row(
        "a search of 100 rows",
        f"{more:.0f} µs more than Rust's {median(theirs):.0f} µs (quartiles {low:.0f} to {high:.0f})",
        "30 µs more",
    )


def spin(seconds: float) -> int:
    turns, end = 0, time.perf_counter() + seconds
    while time.perf_counter() < end:
        turns += 1
    return turns


def sharing(points: vicinal.Collection, seconds: float) -> float:
    """Returns the part of its rate that a Python loop keeps while another thread searches."""
    stop = threading.Event()

    def search() -> None:
        while not stop.is_set():
            points.search(QUERY)

    alone, thread = spin(seconds), threading.Thread(target=search)
    thread.start()
    beside = spin(seconds)
    stop.set()
    thread.join()
    return beside / alone


def peers(port: int, seconds: float) -> None:
    from pymilvus import MilvusClient
    from qdrant_client import QdrantClient

    ours = vicinal.connect(f"127.0.0.1:{port}")["a"]
    qdrant = QdrantClient(
        host="127.0.0.1", port=port, grpc_port=port, prefer_grpc=True, check_compatibility=False
    )
    milvus = MilvusClient(f"http://127.0.0.1:{port}")
    searches: dict[str, Callable[[], list[object]]] = {
        "vicinal": lambda: ours.search(QUERY).ids.tolist(),
        "qdrant_client": lambda: [hit.id for hit in qdrant.query_points("a", QUERY).points],
        "pymilvus": lambda: [hit["id"] for hit in milvus.search("a", [QUERY], limit=10)[0]],
    }
    print("\n| client | import | CPU for a search | latency |\n|---|---|---|---|")
    for name, search in searches.items():
        assert len(search()) == 10
        found = sorted(cost(search, seconds) for _ in range(ROUNDS))[ROUNDS // 2]
        row(
            name,
            f"{import_ms(name):.0f} ms",
            f"{found.cpu_us:.0f} µs",
            f"{found.latency_us:.0f} µs",
        )


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=int, default=1)
    arguments = parser.parse_args()
    print("| measure | result | target |\n|---|---|---|")
    row("`import vicinal`", f"{import_ms('vicinal'):.0f} ms", "50 ms")
    with tempfile.TemporaryDirectory() as folder, vicinal.local(settings=SETTINGS) as db:
        points = db.create("a", vector=COLUMN)
        points.insert(np.random.default_rng(3).random((100, 128)), ids=range(100))
        searching(db, folder, arguments.seconds)
        kept = median(sharing(points, arguments.seconds / 2) for _ in range(ROUNDS))
        row("a Python loop while another thread searches", f"{kept:.0%} of its rate", "90%")
        loading(arguments.rows, folder)
        line = [sys.executable, str(Path(__file__).with_name("stand_in.py")), db.address]
        with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as stand_in:
            assert stand_in.stdout
            peers(int(stand_in.stdout.readline()), arguments.seconds / 2)


if __name__ == "__main__":
    main()
