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
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from itertools import pairwise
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
# The CPU time of a node that rests for half a second.
RESTING_SECONDS = 0.025
# The start of a load is not counted. Its connections open without the quota, and then queues fill.
START_SECONDS = 3


@dataclass(frozen=True)
class Load:
    """Requests that come at even intervals."""

    kind: str
    rate: float
    connections: int
    deadline: float
    seconds: float


@dataclass(frozen=True)
class Stage:
    """Nodes, each under its own quota. The first one's commands go to all."""

    nodes: list[Node]
    limits: list[Callable[[bool], object]]

    def limit(self, is_set: bool) -> None:
        for limit in self.limits:
            limit(is_set)


@contextmanager
def quota(cores: float, name: str) -> Iterator[tuple[list[str], Callable[[bool], object]]]:
    """Yields the words that run a program in a new control group, and what sets or lifts its quota."""
    lines = Path("/proc/self/cgroup").read_text().splitlines()
    own = [line.split(":")[2] for line in lines if "cpu" in line.split(":")[1].split(",")]
    if not own:
        shares = ["-p", f"CPUQuota={100 * cores:.0f}%", "-p", f"CPUQuotaPeriodSec={PERIOD_US}us"]
        yield ["systemd-run", "--scope", "-q", *shares], lambda _: None
        return
    group = Path(f"/sys/fs/cgroup/cpu{own[0]}/vicinal-{os.getpid()}-{name}")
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


def fill(node: Node, name: str, rows: int, *flags: str) -> None:
    column = f"{{name: vector, dimension: {DIM}, metric: l2, index: {{kind: FLAT}}}}"
    declaration = node.folder.with_suffix(".yaml")
    declaration.write_text(f"collection: {name}\nvectors: [{column}]\n")
    node.run("apply", "-f", declaration, *flags)
    vectors = write_vectors(node.folder.with_suffix(".npy"), rows)
    node.run("import", "-c", name, vectors, "--wait-indexed", *flags)


@contextmanager
def started(kind: str, asked: argparse.Namespace) -> Iterator[Stage]:
    """Yields nodes with the rows of a kind, and a few in another database."""
    with ExitStack() as stack:
        nodes: list[Node] = []
        limits = []
        for number in range(asked.nodes):
            words, limit = stack.enter_context(quota(asked.cores, str(number)))
            folder = Path(asked.scratch) / f"{kind}{number}"
            line = [*words, asked.server, "serve"]
            if asked.nodes > 1:
                line += ["--cluster-address", "127.0.0.1:0"]
            if nodes:
                token, invite = folder.with_suffix(".token"), [asked.client, "cluster", "invite"]
                token.write_bytes(subprocess.check_output(invite, env=nodes[0].settings))
                line += ["--join", nodes[0].settings["VICINAL_ADDRESS"], "--token-file", str(token)]
            # The server chooses its threads by the quota that it starts with, as in a container.
            limit(True)
            nodes.append(Node(line, asked.client, folder, {}))
            stack.callback(nodes[-1].process.wait)
            stack.callback(nodes[-1].process.kill)
            limit(False)
            limits.append(limit)
        first = nodes[0]
        first.settings["VICINAL_ADDRESS"] = ",".join(of.settings["VICINAL_ADDRESS"] for of in nodes)
        if asked.nodes > 1:
            first.run("cluster", "status", "--wait", "whole", "--nodes", asked.nodes)
        fill(first, kind, ROWS[kind])
        subprocess.check_output([asked.client, "databases", "create", "other"], env=first.settings)
        fill(first, "few", 100, "--database", "other")
        yield Stage(nodes, limits)


def fetch(node: Node, path: str) -> str:
    address = node.settings["VICINAL_HTTP__ADDRESS"]
    with urllib.request.urlopen(f"http://{address}{path}", timeout=120) as answer:
        return str(answer.read().decode())


def leader_changes(nodes: list[Node]) -> float:
    lines = (line for node in nodes for line in fetch(node, "/metrics").splitlines())
    return sum(float(line.split()[-1]) for line in lines if line.startswith("vicinal_leader_changes_total"))


def probe(node: Node) -> list[float]:
    """Returns the seconds of /healthz, of /readyz, of `vicinal top`, and of a search in another database."""
    seconds = []
    for path in ["/healthz", "/readyz"]:
        began = time.monotonic()
        fetch(node, path)
        seconds.append(time.monotonic() - began)
    vector = ",".join(["0"] * DIM)
    for words in [["top", "--json"], ["search", "--database", "other", "-c", "few", "--vector", vector]]:
        began = time.monotonic()
        ended = subprocess.run([node.client, *words], env=node.settings, capture_output=True, check=False)
        seconds.append(float("inf") if ended.returncode else time.monotonic() - began)
    return seconds


def await_rest(nodes: list[Node]) -> None:
    """Waits until the work of the last load is over, such as closing its connections."""
    used = [0.0]
    while len(used) < 60:
        used.append(sum(node.cpu_seconds() for node in nodes))
        if used[-1] - used[-2] < RESTING_SECONDS * len(nodes):
            return
        time.sleep(0.5)


def offer(node: Node, load: Load, each_second: Callable[[int], object] = int) -> dict[str, Any]:
    """Returns the report of a load."""
    scenario, report = node.folder.with_suffix(".yaml"), node.folder.with_suffix(".json")
    scenario.write_text(
        f"users: {load.connections}\nrate: {load.rate / load.connections}\nsuccess_percent: 0\n"
        f"duration: {load.seconds * 1000:.0f}ms\ntimeout: {load.deadline * 1000:.0f}ms\n"
        f"mix:\n  - {OPERATIONS[load.kind]}\n"
    )
    line = [node.client, "bench", "load", "-c", load.kind, "--scenario", str(scenario), "--json"]
    with (
        report.open("wb") as out,
        subprocess.Popen(line, env=node.settings, stdout=out, stderr=subprocess.PIPE) as run,
    ):
        assert run.stderr is not None
        # It prints a line of progress about once a second.
        said = []
        for said_line in run.stderr:
            said.append(said_line.decode())
            each_second(len(said))
    if not report.stat().st_size:
        raise SystemExit("".join(said))
    whole: dict[str, Any] = json.loads(report.read_text())
    return whole


def overload(stage: Stage, load: Load) -> tuple[float, float, list[float]]:
    """Returns the answers a second that came in time, the share of late requests, and the longest probes."""
    probes = [[0.0] * 4]

    def each_second(second: int) -> None:
        stage.limit(second < load.seconds)
        if START_SECONDS <= second < load.seconds - 2 and second % 2:
            probes.append(probe(stage.nodes[0]))

    stage.limit(False)
    report = offer(stage.nodes[0], load, each_second)
    # The last point waits for the last answer.
    points = report["timeline"][START_SECONDS - 1 : -1]
    answers = sum(later["rate"] * (later["at_s"] - of["at_s"]) for of, later in pairwise(points))
    refused = report["errors"].get("ResourceExhausted", {}).get("count", 0)
    return (
        answers / (points[-1]["at_s"] - points[0]["at_s"]),
        (report["total"]["failed"] - refused) / report["total"]["requests"],
        [max(of) for of in zip(*probes, strict=True)],
    )


def capacity(node: Node, kind: str) -> float:
    """Returns the answers a second of eight clients that wait for each. Writes have no such load. Their
    capacity is the highest rate of answers within a second, as the offer rises by a quarter at a time."""
    if kind != "writes":
        queries = write_vectors(node.folder.with_suffix(".npy"), 100)
        return float(node.run("bench", "load", "-c", kind, "--query", queries, "--seconds", 3)["qps"])
    offered, best = 100.0, 0.0
    while best > offered / 2 or not best:
        total = offer(node, Load(kind, offered, 8, 1, 3))["total"]
        offered, best = 1.25 * offered, max(best, (total["requests"] - total["failed"]) / 3, 1)
    return best


def measure(stage: Stage, kind: str, asked: argparse.Namespace) -> Iterator[Line]:
    nodes = stage.nodes
    node, changes = nodes[0], leader_changes(nodes)
    most = 0.0
    for connections in asked.connections:
        for deadline in asked.deadlines:
            line = Line(kind, f"{connections:.0f} connections, {deadline:g} s", [])
            for times in asked.loads:
                await_rest(nodes)
                stage.limit(True)
                # The speed of a shared machine changes within a minute. That of writes takes long to find.
                most = most if most and kind == "writes" else capacity(node, kind)
                load = Load(kind, times * most, int(connections), deadline, START_SECONDS + asked.seconds)
                in_time, late, probes = overload(stage, load)
                print(
                    f"| {kind} | {most:.0f} | {connections:.0f} | {deadline:g} | {times:g} "
                    f"| {100 * in_time / most:.0f} | {100 * late:.1f} |",
                    *(f"{seconds:.2f} |" for seconds in probes),
                    flush=True,
                )
                line.points.append((times, in_time / most))
            yield line
    if len(nodes) > 1:
        print(f"\nchanges of leaders: {leader_changes(nodes) - changes:.0f}\n")


def numbers(text: str) -> list[float]:
    return [float(number) for number in text.split(",")]


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/operations/overload.sh")
    for name in ["server", "client", "scratch"]:
        parser.add_argument(name, help=argparse.SUPPRESS)
    parser.add_argument("--kinds", default=",".join(ROWS))
    parser.add_argument("--connections", type=numbers, default="64,5000")
    parser.add_argument("--deadlines", type=numbers, default="0.2,1")
    parser.add_argument("--loads", type=numbers, default="0.7,2,10", help="times the capacity")
    parser.add_argument("--seconds", type=int, choices=range(5, 58), default=10, metavar="5..57")
    parser.add_argument("--cores", type=float, default=0.2)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--plot", type=Path)
    asked = parser.parse_args()
    random.seed(1)
    print("| kind | capacity /s | connections | deadline, s | load | in time, % of capacity ", end="")
    print("| late, % of requests | /healthz, s | /readyz, s | top, s | other database, s |")
    print("|---|" + "--:|" * 10)
    lines: list[Line] = []
    for kind in asked.kinds.split(","):
        with started(kind, asked) as stage:
            lines += measure(stage, kind, asked)
    if asked.plot:
        asked.plot.write_text(draw(lines))


if __name__ == "__main__":
    main()
