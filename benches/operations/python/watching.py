"""Measures what windows, the slow log and traces cost a search. Run by benches/operations/watching.sh."""

import json
import os
import re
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
VIEWS_OFF: dict[str, object] = {"slow.threshold_ms": 0, "doctor.interval_s": 0}
# The functions of windows, the slow log and traces.
VIEWS = r"record::(views|Facts)|::(journal|monitor|notes|trace::)|note_search|otlp|miniz"
RANDOM = np.random.default_rng(1)
# Vectors of few intrinsic dimensions are quick to search, so the cost of a request shows.
BASIS = RANDOM.standard_normal((12, 128), np.float32)
VECTORS, QUERIES = (RANDOM.standard_normal((n, 12), np.float32) @ BASIS for n in [100_000, 1_000])


def start(program: str, folder: Path, settings: dict[str, object]) -> vicinal.LocalDatabase:
    os.environ["VICINAL_PROGRAM"] = program
    db = vicinal.local(folder, settings=settings | {"search.profile_machine": False})
    if not db.list():
        rows = db.create("rows", vector=vicinal.Vector(128, "l2"))
        rows.insert(VECTORS, ids=range(len(VECTORS)))
        rows.flush(wait_indexed=True)
    return db


def rate(db: vicinal.LocalDatabase, queries: Path, seconds: int = 2) -> float:
    flags = ["--address", db.address, "-c", "rows", "--query", str(queries), "--effort", "20"]
    line = [PROGRAM, "bench", "load", *flags, "--seconds", str(seconds), "--json"]
    return float(json.loads(subprocess.run(line, capture_output=True, check=True).stdout)["qps"])


def views_share(db: vicinal.LocalDatabase, queries: Path) -> float:
    """Their share of a CPU profile under full load. Rates vary too much to show a small one."""
    line = [PROGRAM, "profile", "cpu", "--address", db.address, "--seconds", "25", "--json"]
    with subprocess.Popen(line, stdout=subprocess.PIPE) as profiling:
        rate(db, queries, 25)
        profile = json.loads(profiling.communicate()[0])
    stacks = [it for it in profile["stacks"] if re.search(VIEWS, " ".join(it["functions"]))]
    return float(sum(stack["value"] for stack in stacks) / profile["total"])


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
    # Another program may not know these settings.
    other, off = (os.path.abspath(sys.argv[1]), {}) if sys.argv[1:] else (PROGRAM, VIEWS_OFF)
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
        with start(other, folder / "old", off) as old:
            for name, traces in cases.items():
                settings = {f"traces.{key}": value for key, value in traces.items()}
                with start(PROGRAM, folder / "new", settings) as new:
                    print(f"| {name} | {compare(old, new, folder / 'queries.npy')} |", flush=True)
        with start(PROGRAM, folder / "new", {"traces.endpoint": taking}) as new:
            share = views_share(new, folder / "queries.npy")
        print(f"\nWith 1 % traced, the views have {share:.1%} of the server's CPU profile.")
    server.stop(None)


if __name__ == "__main__":
    main()
