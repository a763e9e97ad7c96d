"""The latency of one collection beside long deletes in another. Run by benches/storage/deletes.sh."""

import os
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

import numpy as np
import vicinal
from tier_stage import STARTED, Node, until

ROWS = 1_000_000
ROUNDS = int(os.environ.get("ROUNDS", "12"))
CALM_SECONDS = 0.5
PAUSE_SECONDS = 0.001
KINDS = ("writes", "strong reads")


def timed(call: Callable[[], object], work: "Future[object]") -> list[float]:
    """Returns the milliseconds of each call that begins before some other work ends."""
    millis: list[float] = []
    while not work.done():
        start = time.perf_counter()
        call()
        millis.append(1e3 * (time.perf_counter() - start))
        time.sleep(PAUSE_SECONDS)
    return millis


def beside(work: Callable[[], object], other: vicinal.Collection) -> list[list[float]]:
    """Returns the times of each kind of request while some work runs."""
    one = np.ones((1, 4), np.float32)
    calls: list[Callable[[], object]] = [
        lambda: other.upsert(one, ids=[1]),
        lambda: other.get([1], consistency="strong"),
    ]
    with ThreadPoolExecutor(3) as pool:
        running = pool.submit(work)
        times = [pool.submit(timed, call, running) for call in calls]
        running.result()
        return [each.result() for each in times]


def is_calm(nodes: list[Node]) -> bool:
    """Whether the servers have used less than a twentieth of a core for a moment."""

    def ticks() -> int:
        stats = (Path(f"/proc/{node.process.pid}/stat").read_text().split() for node in nodes)
        return sum(int(stat[13]) + int(stat[14]) for stat in stats)

    before = ticks()
    time.sleep(0.5)
    return ticks() - before <= 2 * len(nodes)


def measure(nodes: list[Node]) -> None:
    db = vicinal.connect(nodes[0].address)
    other = db.create("other", vector=vicinal.Vector(4, "l2", index="flat"))
    vectors = np.random.default_rng(1).random((ROWS, 4), np.float32)
    calm: list[list[float]] = [[], []]
    busy: list[list[float]] = [[], []]
    seconds: list[float] = []
    for _ in range(ROUNDS):
        large = db.create("large", vector=vicinal.Vector(4, "l2", index="flat"))
        large.insert(vectors, ids=np.arange(ROWS))
        large.flush(wait_indexed=True)
        until("the servers are calm", lambda: is_calm(nodes))

        def delete(rows: vicinal.Collection = large) -> None:
            start = time.perf_counter()
            rows.delete(filter="id % 7 >= 0")
            seconds.append(time.perf_counter() - start)

        for times, work in ((calm, lambda: time.sleep(CALM_SECONDS)), (busy, delete)):
            for kept, more in zip(times, beside(work, other), strict=True):
                kept += more
        assert large.count() == 0
        db.drop("large")
    for kind, before, during in zip(KINDS, calm, busy, strict=True):
        low, high = np.percentile(before, 99), np.percentile(during, 99)
        cells = f"{np.median(seconds) * 1e3:.0f} | {kind} | {len(during)} | {low:.2f} | {high:.2f}"
        print(f"| {len(nodes)} | {cells} | {high / low:.1f} | {max(during):.1f} |", flush=True)


def start_nodes(scratch: Path, count: int) -> list[Node]:
    nodes = [Node(scratch / f"node{at}", {}) for at in range(count)]
    nodes[0].start(*(["--cluster-address", nodes[0].peer] if count > 1 else []))
    for node in nodes[1:]:
        token = scratch / "token"
        token.write_text(nodes[0].run("cluster", "invite"))
        way = ["--join", nodes[0].address, "--token-file", str(token)]
        node.start("--cluster-address", node.peer, *way)
    if count > 1:
        nodes[0].run("cluster", "status", "--wait", "whole", "--nodes", count)
    return nodes


def main() -> None:
    print("| nodes | delete, ms | kind | requests | calm p99, ms | p99 beside it | ratio | most |")
    print("|--:|--:|---|--:|--:|--:|--:|--:|")
    for count in (1, 3):
        with tempfile.TemporaryDirectory(dir=os.environ.get("SCRATCH")) as scratch:
            try:
                measure(start_nodes(Path(scratch), count))
            finally:
                for process in STARTED:
                    process.kill()
                    process.wait()


if __name__ == "__main__":
    main()
