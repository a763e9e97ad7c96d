"""Measures what windows, the slow log and traces cost a search. Run by benches/watching.sh."""

import json
import os
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median, quantiles
from typing import Any

import grpc
import numpy as np
import vicinal

PAIRS = 15
PROGRAM = os.environ["VICINAL_PROGRAM"]
RANDOM = np.random.default_rng(1)
# Vectors of few intrinsic dimensions are quick to search, so the cost of a request shows.
BASIS = RANDOM.standard_normal((12, 128), np.float32)
VECTORS, QUERIES = (RANDOM.standard_normal((n, 12), np.float32) @ BASIS for n in [100_000, 1_000])


def start(program: str, folder: Path, **traces: object) -> vicinal.LocalDatabase:
    os.environ["VICINAL_PROGRAM"] = program
    settings: dict[str, object] = {f"traces.{name}": value for name, value in traces.items()}
    db = vicinal.local(folder, settings=settings | {"search.profile_machine": False})
    if not db.list():
        rows = db.create("rows", vector=vicinal.Vector(128, "l2"))
        rows.insert(VECTORS, ids=range(len(VECTORS)))
        rows.flush(wait_indexed=True)
    return db


def rate(db: vicinal.LocalDatabase, queries: Path) -> float:
    flags = ["--address", db.address, "-c", "rows", "--query", str(queries), "--effort", "20"]
    line = [PROGRAM, "bench", "load", *flags, "--seconds", "3", "--json"]
    return float(json.loads(subprocess.run(line, capture_output=True, check=True).stdout)["qps"])


def collector() -> tuple[Any, int]:
    """Starts a collector on loopback that takes everything. Returns it with its port."""
    server = grpc.server(ThreadPoolExecutor(1))
    methods = {"Export": grpc.unary_unary_rpc_method_handler(lambda request, context: b"")}
    service = "opentelemetry.proto.collector.trace.v1.TraceService"
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(service, methods)])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    return server, port


def compare(old: vicinal.LocalDatabase, new: vicinal.LocalDatabase, queries: Path) -> str:
    """Takes the two in turn, and lets each begin half of the pairs."""
    pairs: list[dict[str, float]] = []
    for pair in range(PAIRS):
        pairs.append({db.address: rate(db, queries) for db in [old, new][:: 1 if pair % 2 else -1]})
    ratios = [pair[new.address] / pair[old.address] for pair in pairs]
    low, _, high = quantiles(ratios)
    before = median(pair[old.address] for pair in pairs)
    return f"{before:,.0f} | {median(ratios):.3f} ({low:.3f} to {high:.3f})"


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit("watching: name the program to compare with")
    server, port = collector()
    with tempfile.TemporaryDirectory() as scratch, socket.create_server(("127.0.0.1", 0)) as deaf:
        folder, taking = Path(scratch), f"http://127.0.0.1:{port}"
        np.save(folder / "queries.npy", QUERIES)
        cases: dict[str, dict[str, object]] = {
            "1 % traced": {"endpoint": taking},
            "a collector that hangs": {"endpoint": f"http://127.0.0.1:{deaf.getsockname()[1]}"},
            "all traced": {"endpoint": taking, "share": 1.0, "per_second": 1_000_000},
        }
        print("| all views on | searches/s of the other | ÷ the other (quartiles) |")
        print("|---|--:|--:|")
        with start(os.path.abspath(sys.argv[1]), folder / "old") as old:
            for name, traces in cases.items():
                with start(PROGRAM, folder / "new", **traces) as new:
                    print(f"| {name} | {compare(old, new, folder / 'queries.npy')} |", flush=True)
    server.stop(None)


if __name__ == "__main__":
    main()
