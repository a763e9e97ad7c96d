#!/usr/bin/env python3
"""Measures the cost of a key, of TLS and of wrong passwords for searches.

    VICINAL=target/release/vicinal benches/access.py

It makes its own data and starts its own servers on loopback. It needs openssl, and valgrind to count
instructions. It takes about three minutes and prints a Markdown table. ROWS, PAIRS and SECONDS_EACH change
the size. Each figure is the median of pairs that run in alternating order.
"""

import base64
import http.client
import json
import os
import random
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

VICINAL = str(Path(os.environ.get("VICINAL", "target/release/vicinal")).resolve())
ROWS = int(os.environ.get("ROWS", "20000"))
PAIRS = int(os.environ.get("PAIRS", "15"))
SECONDS = float(os.environ.get("SECONDS_EACH", "1"))
ENVIRONMENT = {name: text for name, text in os.environ.items() if not name.startswith("VICINAL_")}
DIM = 128
WRONG_PER_S = 200
SENDERS = 20

Figures = dict[str, float]
Pairs = list[tuple[Figures, Figures]]


@dataclass
class Server:
    """A running server and the flags that reach it."""

    flags: list[str]
    http: str

    def run(self, line: str) -> str:
        command = [VICINAL, *line.split(), *self.flags]
        done = subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, check=False)
        if done.returncode:
            sys.exit(f"vicinal {line}: {done.stderr}")
        return done.stdout

    def load(self, options: str, seconds: float = SECONDS) -> Figures:
        line = f"bench load --query tiny.npy --effort 32 --seconds {seconds} --json {options}"
        figures: Figures = json.loads(self.run(line))
        if figures["errors"]:
            sys.exit(f"searches failed: {figures['errors']}")
        return figures


@contextmanager
def serve(way: str, wrapper: Sequence[str] = ()) -> Iterator[Server]:
    """Serves the directory `open`, `key` or `tls`. The last one has a key, too."""
    tls = {"certificate": "tls.pem", "key": "tls.key"} if way == "tls" else {}
    settings = {
        "server": {"address": "127.0.0.1:0", "tls": tls},
        "http": {"address": "127.0.0.1:0"},
        "auth": {"required": "auto" if way == "open" else "always"},
        "storage": {"directory": way},
        "search": {"profile_machine": False},
    }
    Path(f"{way}.yaml").write_text(json.dumps(settings))
    log, command = Path(f"{way}.log"), [*wrapper, VICINAL, "serve", "-c", f"{way}.yaml"]
    with log.open("w") as out, subprocess.Popen(command, env=ENVIRONMENT, stderr=out) as process:
        try:
            while not (found := re.search(r"serves (\S+) \(gRPC\) and (\S+) ", log.read_text())):
                if process.poll() is not None:
                    sys.exit(f"the server did not start: {log.read_text()}")
                time.sleep(0.02)
            flags = ["--address", found[1]]
            flags += [] if way == "open" else ["--key-file", f"{way}/admin.key"]
            flags += ["--ca", "tls.pem"] if tls else []
            yield Server(flags, found[2])
        finally:
            process.terminate()


def prepare() -> None:
    """Makes three equal data directories and a certificate."""
    with serve("open") as server:
        for name, rows in [("tiny", 16), ("rows", ROWS)]:
            header = str({"descr": "|u1", "fortran_order": False, "shape": (rows, DIM)})
            start = b"\x93NUMPY\x01\x00\x76\x00" + header.ljust(117).encode() + b"\n"
            Path(f"{name}.npy").write_bytes(start + random.Random(rows).randbytes(rows * DIM))
            server.run(f"import -c {name} --metric l2 --element f32 --wait-indexed {name}.npy")
    for way in ["key", "tls"]:
        shutil.copytree("open", way)
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bench"
        " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE"
        " -keyout tls.key -out tls.pem"
    )
    subprocess.run(command.split(), check=True, capture_output=True)


def in_pairs(without: Callable[[], Figures], using: Callable[[], Figures]) -> Pairs:
    return [(without(), using()) if at % 2 else (using(), without())[::-1] for at in range(PAIRS)]


def under_wrong_passwords(server: Server, options: str) -> Figures:
    """Sends wrong passwords to /metrics meanwhile, which passes the same check as gRPC."""
    stop, statuses, began = threading.Event(), list[int](), time.monotonic()

    def send(number: int) -> None:
        connection = http.client.HTTPConnection(server.http)
        while not stop.wait(max(0, began + number / WRONG_PER_S - time.monotonic())):
            wrong = base64.b64encode(f"ada:wrong {number}".encode()).decode()
            connection.request("GET", "/metrics", headers={"Authorization": f"Basic {wrong}"})
            answer = connection.getresponse()
            answer.read()
            statuses.append(answer.status)
            number += SENDERS

    senders = [threading.Thread(target=send, args=[at], daemon=True) for at in range(SENDERS)]
    for sender in senders:
        sender.start()
    figures = server.load(options)
    stop.set()
    took = time.monotonic() - began
    for sender in senders:
        sender.join()
    if not statuses or set(statuses) - {401, 429}:
        sys.exit(f"wrong passwords got the statuses {set(statuses)}")
    return figures | {"wrong_per_s": len(statuses) / took}


def without_hashing(profile: str) -> int:
    """Valgrind hides the CPU's SHA instructions, so it would count a hash in software."""
    total, is_hash = 0, False
    for line in profile.splitlines():
        if line.startswith("fn="):
            is_hash = "sha256_block_data_order" in line
        elif line[:1].isdigit() and not is_hash:
            total += int(line.split()[1])
    return total


def instructions(way: str) -> Figures:
    """Subtracts a short run from a long one, which leaves out the start and the stop."""
    wrapper = ["valgrind", "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=counts"]
    counts, queries = [], []
    for seconds in [0.2 * SECONDS, 4 * SECONDS]:
        with serve(way, wrapper) as server:
            queries.append(server.load("-c tiny --clients 1", seconds)["queries"])
        counts.append(without_hashing(Path("counts").read_text()))
    return {"instructions": (counts[1] - counts[0]) / (queries[1] - queries[0])}


def row(title: str, pairs: Pairs, name: str) -> None:
    before, after = (statistics.median(pair[side][name] for pair in pairs) for side in [0, 1])
    steps = [using[name] - without[name] for without, using in pairs]
    shares = [using[name] / without[name] - 1 for without, using in pairs]
    change = f"{statistics.median(steps):+,.1f} ({statistics.median(shares):+.1%})"
    spread = f"{min(shares):+.1%} to {max(shares):+.1%}" if len(pairs) > 1 else ""
    print(f"| {title} | {before:,.1f} | {after:,.1f} | {change} | {spread} |", flush=True)


def main() -> None:
    prepare()
    print("| measured | without | with | change | range of pairs |\n|---|---:|---:|---:|---:|")
    with serve("open") as plain, serve("key") as key, serve("tls") as tls:
        # A key adds the same time to every search, so the smallest search shows it best.
        pairs = in_pairs(lambda: plain.load("-c tiny"), lambda: key.load("-c tiny"))
        row("a key: CPU µs a search of 16 rows", pairs, "server_cpu_us_per_query")
        pairs = in_pairs(lambda: key.load("-c rows"), lambda: tls.load("-c rows"))
        row(f"TLS: searches/s of {ROWS:,} rows, 8 clients", pairs, "qps")
        row("TLS: CPU µs a search", pairs, "server_cpu_us_per_query")
        Path("password").write_text("the right password")
        key.run("users create ada --role reader --new-password-file password")
        pairs = in_pairs(lambda: key.load("-c rows"), lambda: under_wrong_passwords(key, "-c rows"))
        rate = statistics.median(using["wrong_per_s"] for _, using in pairs)
        row(f"{rate:.0f} wrong passwords/s from one address: p99 µs", pairs, "p99_us")
        for server in [plain, key]:
            server.run("drop -c rows --yes")
    if shutil.which("valgrind"):
        pairs = [(instructions("open"), instructions("key")) for _ in range(3)]
        row("a key: instructions a search, without its one SHA-256", pairs, "instructions")
    else:
        print("instructions were not counted: apt-get install valgrind", file=sys.stderr)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="vicinal-access.") as scratch:
        os.chdir(scratch)
        main()
