"""The rate of searches over HTTP, beside that over gRPC. Run by benches/clients/http.sh.

One load generator sends ready-made bodies to both ports, so no client library is measured.
"""

import base64
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections import defaultdict
from pathlib import Path
from statistics import median, quantiles
from typing import Any, NamedTuple

import numpy as np
import vicinal

DIMENSION = 768
ROUNDS = 15
REQUESTS = 10_000
CONNECTIONS = 8
SETTINGS = {"VICINAL_SERVER__ADDRESS": "127.0.0.1:0", "VICINAL_HTTP__ADDRESS": "127.0.0.1:0"}


class Way(NamedTuple):
    url: str
    body: bytes
    flags: list[str]


def turned(path: str) -> Any:
    vectors = np.load(path).astype(np.float32)
    axes = np.linalg.qr(np.random.default_rng(1).normal(size=(DIMENSION, vectors.shape[1])))[0]
    return vectors @ axes.T.astype(np.float32)


def field(number: int, value: bytes) -> bytes:
    """A field of protobuf whose value has less than 16,384 bytes."""
    size = len(value)
    return bytes([number << 3 | 2, *([size] if size < 128 else [size & 127 | 128, size >> 7])]) + value


def ways(grpc: str, http: str, query: Any) -> dict[str, Way]:
    message = field(2, b"rows") + field(4, field(1, query.tobytes())) + bytes([5 << 3, 10])
    framed = b"\0" + len(message).to_bytes(4, "big") + message
    call, packed = "vicinal.v1.Search/Search", base64.b64encode(query.tobytes()).decode()

    def plain(path: str, body: dict[str, Any]) -> Way:
        flags = ["--h1", "-H", "content-type: application/json"]
        return Way(f"http://{http}/{path}", json.dumps(body | {"k": 10}).encode(), flags)

    short, floats = "v1/collections/rows/search", {"floats": {"values": query.tolist()}}
    return {
        "gRPC": Way(f"http://{grpc}/{call}", framed, ["-H", "content-type: application/grpc"]),
        "short path, numbers of 17 digits": plain(short, {"vector": query.tolist()}),
        "short path, base64": plain(short, {"vector": packed}),
        "call, numbers of 17 digits": plain(call, {"collection": "rows", "vector": floats}),
        "call, base64": plain(call, {"collection": "rows", "vector": {"packed": packed}}),
    }


def cpu_us(process: int) -> float:
    threads = Path(f"/proc/{process}/task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e3


def answered(http: str) -> int:
    """The searches that have succeeded. h2load does not read the status of gRPC."""
    with urllib.request.urlopen(f"http://{http}/metrics") as answer:
        lines = answer.read().decode().splitlines()
    marks = ["vicinal_client_requests_total{", '"Search.Search"', '"OK"']
    return sum(int(line.split()[-1]) for line in lines if all(mark in line for mark in marks))


def run(way: Way, folder: Path, process: int, http: str) -> tuple[float, float]:
    """Returns the rate, and the server's CPU time for one search."""
    (folder / "body").write_bytes(way.body)
    load = ["h2load", f"-n{REQUESTS}", f"-c{CONNECTIONS}", "-d", str(folder / "body")]
    count, before = answered(http), cpu_us(process)
    said = subprocess.run([*load, *way.flags, way.url], check=True, capture_output=True, text=True)
    spent, rate = cpu_us(process) - before, re.search(r"([\d.]+) req/s", said.stdout)
    if rate is None or answered(http) - count != REQUESTS:
        sys.exit(f"not all searches succeeded:\n{said.stdout}")
    return float(rate[1]), spent / REQUESTS


def measure(folder: Path, process: int, grpc: str, http: str) -> None:
    base, queries = turned(sys.argv[2]), turned(sys.argv[3])
    with vicinal.connect(grpc) as db:
        rows = db.create("rows", vector=vicinal.Vector(DIMENSION, "cosine"))
        rows.insert(base, ids=range(len(base)))
        rows.flush(wait_indexed=True)
    runs = defaultdict(list)
    for number, query in enumerate(queries[:ROUNDS], 1):
        print(f"round {number} of {ROUNDS}", file=sys.stderr)
        for name, way in ways(grpc, http, query).items():
            runs[name].append(run(way, folder, process, http))
    print(f"{len(base):,} rows\n")
    print("| way | searches/s | CPU µs | share of gRPC's rate | its quartiles |\n|---|--:|--:|--:|--:|")
    for name, own in runs.items():
        shares = [one[0] / other[0] for one, other in zip(own, runs["gRPC"], strict=True)]
        (low, share, high), (rate, cpu) = quantiles(shares), map(median, zip(*own, strict=True))
        print(f"| {name} | {rate:,.0f} | {cpu:.0f} | {share:.2f} | {low:.2f} to {high:.2f} |")


def main() -> None:
    environment = {name: text for name, text in os.environ.items() if "VICINAL_" not in name}
    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w") as out:
        log, line = Path(out.name), [os.path.abspath(sys.argv[1]), "serve"]
        with subprocess.Popen(line, cwd=folder, env=environment | SETTINGS, stderr=out) as server:
            try:
                while not (found := re.search(r"serves (\S+) \(gRPC\) and (\S+)", log.read_text())):
                    if server.poll() is not None:
                        sys.exit(f"the server did not start: {log.read_text()}")
                    time.sleep(0.02)
                measure(Path(folder), server.pid, found[1], found[2])
            finally:
                server.terminate()


if __name__ == "__main__":
    main()
