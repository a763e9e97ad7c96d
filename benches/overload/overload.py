"""Offers a server more than it can answer, and counts what comes in time. Run by overload.sh."""

import argparse
import array
import json
import os
import random
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from node import Node
from overload_plot import Line, draw

DIM = 128
# The rows of each kind's collection. All are scanned, so that no build competes for the CPU.
ROWS = {"cheap": 8_000, "costly": 60_000, "writes": 8_000}
OPERATIONS = {
    "cheap": "search: {k: 10}",
    "costly": "search: {k: 10}",
    "writes": "replace: {rows: 20, ids: 5000}",
}
# The usual period of 100 ms would freeze the server for much of a deadline.
PERIOD_US = 10_000


@dataclass(frozen=True)
class Load:
    """Requests that come at even intervals."""

    kind: str
    rate: float
    connections: int
    deadline: float
    seconds: float


@contextmanager
def quota(cores: float) -> Iterator[tuple[list[str], Callable[[bool], object]]]:
    """Yields the words that run a program in a new control group, and what sets or lifts its quota."""
    lines = Path("/proc/self/cgroup").read_text().splitlines()
    own = [line.split(":")[2] for line in lines if "cpu" in line.split(":")[1].split(",")]
    if not own:
        shares = ["-p", f"CPUQuota={100 * cores:.0f}%", "-p", f"CPUQuotaPeriodSec={PERIOD_US}us"]
        yield ["systemd-run", "--scope", "-q", *shares], lambda _: None
        return
    group = Path(f"/sys/fs/cgroup/cpu{own[0]}/vicinal-{os.getpid()}")
    group.mkdir()
    try:
        (group / "cpu.cfs_period_us").write_text(str(PERIOD_US))
        words = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(group)]
        share = f"{cores * PERIOD_US:.0f}"
        yield words, lambda is_set: (group / "cpu.cfs_quota_us").write_text(share if is_set else "-1")
    finally:
        group.rmdir()


def write_vectors(path: Path, rows: int) -> Path:
    """Writes random vectors in NumPy's format."""
    head = f"{{'descr': '<f4', 'fortran_order': False, 'shape': ({rows}, {DIM}), }}".ljust(117) + "\n"
    values = array.array("f", (random.random() for _ in range(rows * DIM)))
    path.write_bytes(b"\x93NUMPY\x01\x00\x76\x00" + head.encode() + values.tobytes())
    return path


def fill(node: Node, kind: str) -> None:
    column = f"{{name: vector, dimension: {DIM}, metric: l2, index: {{kind: FLAT}}}}"
    declaration = node.folder.with_suffix(".yaml")
    declaration.write_text(f"collection: {kind}\nvectors: [{column}]\n")
    node.run("apply", "-f", declaration)
    rows = write_vectors(node.folder.with_suffix(".npy"), ROWS[kind])
    node.run("import", "-c", kind, rows, "--wait-indexed")


def probe(node: Node) -> tuple[float, float]:
    """Returns the seconds that /readyz takes, and those of `vicinal top`."""
    began = time.monotonic()
    with urllib.request.urlopen(f"http://{node.settings['VICINAL_HTTP__ADDRESS']}/readyz", timeout=120):
        ready = time.monotonic()
    line = [node.client, "top", "--json"]
    is_failed = subprocess.run(line, env=node.settings, capture_output=True, check=False).returncode
    return ready - began, float("inf") if is_failed else time.monotonic() - ready


def offer(node: Node, load: Load) -> tuple[dict[str, Any], tuple[float, float]]:
    """Returns the report of a load, and the longest probes beside it."""
    scenario, report = node.folder.with_suffix(".yaml"), node.folder.with_suffix(".json")
    scenario.write_text(
        f"users: {load.connections}\nrate: {load.rate / load.connections}\nsuccess_percent: 0\n"
        f"duration: {load.seconds * 1000:.0f}ms\ntimeout: {load.deadline * 1000:.0f}ms\n"
        f"mix:\n  - {OPERATIONS[load.kind]}\n"
    )
    line = [node.client, "bench", "load", "-c", load.kind, "--scenario", str(scenario), "--json"]
    probes = [(0.0, 0.0)]
    with (
        report.open("wb") as out,
        subprocess.Popen(line, env=node.settings, stdout=out, stderr=subprocess.PIPE) as run,
    ):
        assert run.stderr is not None
        # It prints a line of progress about once a second.
        said = []
        for said_line in run.stderr:
            said.append(said_line.decode())
            if len(said) % 3 == 2:
                probes.append(probe(node))
    if not report.stat().st_size:
        raise SystemExit("".join(said))
    return json.loads(report.read_text()), (max(of[0] for of in probes), max(of[1] for of in probes))


def capacity(node: Node, kind: str, seconds: float) -> float:
    """Returns the answers a second of eight clients that wait for each, or of writes that all may wait."""
    if kind != "writes":
        queries = write_vectors(node.folder.with_suffix(".npy"), 100)
        return float(node.run("bench", "load", "-c", kind, "--query", queries, "--seconds", seconds)["qps"])
    return float(offer(node, Load(kind, 1_000, 64, 600, 2))[0]["total"]["rate"])


def measure(node: Node, kind: str, asked: argparse.Namespace) -> Iterator[Line]:
    most = capacity(node, kind, asked.seconds)
    for connections in asked.connections:
        for deadline in asked.deadlines:
            line = Line(kind, f"{connections:.0f} connections, {deadline:g} s", [])
            for times in asked.loads:
                load = Load(kind, times * most, int(connections), deadline, asked.seconds)
                report, (ready, top) = offer(node, load)
                total, errors = report["total"], report["errors"]
                in_time = (total["requests"] - total["failed"]) / load.seconds
                refused = errors.get("ResourceExhausted", {}).get("count", 0) / load.seconds
                late = total["failed"] / load.seconds - refused
                print(
                    f"| {kind} | {most:.0f} | {connections:.0f} | {deadline:g} | {times:g} "
                    f"| {100 * in_time / most:.0f} | {refused:.0f} | {late:.0f} | {ready:.2f} | {top:.2f} |",
                    flush=True,
                )
                line.points.append((times, in_time / most))
            yield line


def numbers(text: str) -> list[float]:
    return [float(number) for number in text.split(",")]


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/overload.sh")
    for name in ["server", "client", "scratch"]:
        parser.add_argument(name, help=argparse.SUPPRESS)
    parser.add_argument("--kinds", default=",".join(ROWS))
    parser.add_argument("--connections", type=numbers, default="64,5000")
    parser.add_argument("--deadlines", type=numbers, default="0.2,1")
    parser.add_argument("--loads", type=numbers, default="0.7,2,10", help="times the capacity")
    parser.add_argument("--seconds", type=float, default=10)
    parser.add_argument("--cores", type=float, default=0.2)
    parser.add_argument("--plot", type=Path)
    asked = parser.parse_args()
    random.seed(1)
    print("| kind | capacity /s | connections | deadline, s | load | in time, % of capacity ", end="")
    print("| refused /s | late /s | /readyz, s | top, s |\n|---|" + "--:|" * 9)
    lines: list[Line] = []
    for kind in asked.kinds.split(","):
        with quota(asked.cores) as (words, limit):
            folder = Path(asked.scratch) / kind
            # The server chooses its threads by the quota that it starts with, as in a container.
            limit(True)
            node = Node([*words, asked.server, "serve"], asked.client, folder, {})
            try:
                limit(False)
                fill(node, kind)
                limit(True)
                lines += measure(node, kind, asked)
            finally:
                node.process.kill()
                node.process.wait()
    if asked.plot:
        asked.plot.write_text(draw(lines))


if __name__ == "__main__":
    main()
