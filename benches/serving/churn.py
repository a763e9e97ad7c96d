"""Searches beside a steady change of rows. See benches/churn.sh."""

import argparse
import base64
import http.client
import json
import os
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from statistics import mean, median
from typing import Any

import numpy as np
import recalls
from files import METRICS, PLAIN, Files
from measure import CPU, head, row, say
from rows import Floats, Mask
from server import Report, Server

WINDOW_SECONDS = 10
BATCHES_PER_SECOND = 10
# The queries whose recall is judged, in turn. One follows each batch.
JUDGED = 200


@dataclass(frozen=True)
class Probe:
    """An answer, and the vectors that were stored when it was given. Both number the vectors."""

    query: int
    found: list[int]
    stored: Mask


class Writer:
    """Changes rows over HTTP. A vector that leaves the collection comes back when its turn comes."""

    def __init__(self, server: Server, vectors: Floats, options: argparse.Namespace) -> None:
        self.address, self.vectors, self.options = server.http_address, vectors, options
        self.queries = np.load(server.files.folder / "queries.npy")[:JUDGED]
        self.random, self.probed = np.random.default_rng(67), 0
        self.ids, self.next_id = list(range(options.rows)), options.rows
        self.vector_of = {id: id for id in self.ids}
        self.stored = np.arange(len(vectors)) < options.rows
        self.spare = deque(range(options.rows, len(vectors)))

    def call(self, verb: str, body: dict[str, Any]) -> Any:
        connection = http.client.HTTPConnection(self.address)
        headers = {"content-type": "application/json"}
        connection.request("POST", f"/v1/collections/rows/{verb}", json.dumps(body), headers)
        with connection.getresponse() as answer:
            if answer.status != 200:
                raise SystemExit(f"{verb} failed: {answer.read().decode()}")
            found = json.load(answer)
        connection.close()
        return found

    def leave(self, id: int) -> None:
        self.spare.append(self.vector_of.pop(id))
        self.stored[self.spare[-1]] = False

    def enter(self, id: int) -> dict[str, Any]:
        self.vector_of[id] = vector = self.spare.popleft()
        self.stored[vector] = True
        return {"id": id, "vector": spelled(self.vectors[vector])}

    def change(self) -> None:
        """Writes one batch. New rows take the places of the deleted ones in `ids`."""
        replaced, others = (
            count // BATCHES_PER_SECOND for count in (self.options.replaced, self.options.others)
        )
        places = self.random.choice(len(self.ids), replaced + others, replace=False).tolist()
        before = [self.ids[place] for place in places]
        for id in before:
            self.leave(id)
        for place in places[replaced:]:
            self.ids[place], self.next_id = self.next_id, self.next_id + 1
        self.call("upsert", {"rows": [self.enter(self.ids[place]) for place in places]})
        if others:
            self.call("delete", {"ids": before[replaced:]})

    def probe(self) -> Probe:
        query, self.probed = self.probed % JUDGED, self.probed + 1
        body = {"vector": spelled(self.queries[query]), "k": PLAIN.k, "min_recall": 0.95}
        found = [self.vector_of[int(hit["id"])] for hit in self.call("search", body)["hits"]]
        return Probe(query, found, self.stored.copy())

    def window(self, changes: bool) -> tuple[list[Probe], float]:
        """Returns the probes of some seconds, and the part of the batches that was written in time."""
        began, probes = time.monotonic(), list[Probe]()
        batches = WINDOW_SECONDS * BATCHES_PER_SECOND
        while len(probes) < batches and time.monotonic() < began + WINDOW_SECONDS:
            time.sleep(max(0, began + len(probes) / BATCHES_PER_SECOND - time.monotonic()))
            if changes:
                self.change()
            probes.append(self.probe())
        return probes, len(probes) / batches


def spelled(vector: Floats) -> str:
    return base64.b64encode(vector.astype("<f4").tobytes()).decode()


def recall(probes: list[Probe], keys: Floats) -> Report:
    """`keys` has a row for each query. Ties cost nothing."""

    def of(probe: Probe) -> float:
        own = keys[probe.query]
        last = np.partition(own[probe.stored], PLAIN.k - 1)[PLAIN.k - 1]
        return float((own[probe.found] <= last + 1e-6 * abs(last)).sum() / PLAIN.k)

    return recalls.summed(map(of, probes))


class Run:
    """One server with its rows."""

    def __init__(self, server: Server, vectors: Floats, options: argparse.Namespace) -> None:
        self.server, self.options, self.writer = server, options, Writer(server, vectors, options)
        lengths, products = np.einsum("ij,ij->i", vectors, vectors), self.writer.queries @ vectors.T
        is_l2 = server.files.metric == "l2"
        self.keys = lengths - 2 * products if is_l2 else -products / np.sqrt(lengths)

    def search(self, seconds: float, use: str = "queries") -> Report:
        return self.server.whole(
            PLAIN, self.server.attempt(PLAIN, seconds, use, None, "--clients", "4")
        )

    def window(self, changes: bool) -> Report:
        with ThreadPoolExecutor(1) as beside:
            searching = beside.submit(self.search, WINDOW_SECONDS)
            probes, written = self.writer.window(changes)
        segments = self.server.run(self.server.program, "describe", "-c", "rows")["segments"]
        more = recall(probes, self.keys) | {"written": written if changes else 0}
        return searching.result() | more | {"segments": [it["rows"] for it in segments]}

    def restart(self, before: float) -> None:
        self.server.restart()
        after = self.window(changes=False)[CPU]
        print(f"\nAfter a restart: {after:,.0f} CPU µs, {after / before:.2f} of those before it.")

    def measure(self) -> None:
        self.search(self.options.warm, "warm")
        rest = [self.window(changes=False) for _ in range(3)]
        rate = median(report["qps"] for report in rest)
        self.restart(median(report[CPU] for report in rest))
        titles = ["searches/s", "÷ at rest", "CPU µs", "p99 µs", "recall", "written", "segments"]
        head(f"{self.options.rows:,} rows in {self.server.program}", "seconds", *titles)

        def show(name: object, report: Report) -> Report:
            qps, *times = (f"{report[field]:,.0f}" for field in ("qps", CPU, "p99_us"))
            rest = [recalls.of_reports([report]), f"{report['written']:.0%}"]
            row(
                name,
                qps,
                f"{report['qps'] / rate:.2f}",
                *times,
                *rest,
                " ".join(map(str, report["segments"])),
            )
            return report

        for report in rest:
            show("at rest", report)
        ends = range(WINDOW_SECONDS, self.options.seconds + 1, WINDOW_SECONDS)
        busy = [show(end, self.window(changes=True)) for end in ends]
        shares = [report["qps"] / rate for report in busy]
        found = mean(report["recall"] for report in busy)
        for _ in range(2):
            show("afterwards", self.window(changes=False))
        print(
            f"\nOf the rate at rest: worst {min(shares):.2f}, median {median(shares):.2f}. Recall {found:.3f}."
        )


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/churn.sh")
    parser.add_argument("program", help=argparse.SUPPRESS)
    parser.add_argument("folder", type=Path, metavar="DIR")
    parser.add_argument("--set", choices=list(METRICS), default="xlmr250k")
    parser.add_argument("--rows", type=int, default=80_000, help="rows of the collection")
    parser.add_argument("--replaced", type=int, default=300, help="rows a second")
    parser.add_argument(
        "--others", type=int, default=30, help="rows a second inserted, and deleted"
    )
    parser.add_argument("--seconds", type=int, default=600, help="of changes")
    parser.add_argument("--warm", type=float, default=60, help="seconds of other queries first")
    options = parser.parse_args()
    files = Files(options.folder.resolve() / options.set)
    say(f"making the files of {options.set}")
    files.make_vectors()
    vectors = files.vectors()
    if options.rows > len(vectors) - options.replaced:
        raise SystemExit(f"{options.set} has {len(vectors):,} rows, and some must be spare")
    np.save(files.folder / "churn.npy", vectors[: options.rows])
    for program in [options.program, *filter(None, [os.environ.get("OLD")])]:
        server = Server(program, options.program, files, "churn")
        try:
            say(f"loading {options.rows:,} rows into {program}")
            server.load(
                ["import", "-c", "rows", "--metric", files.metric, files.folder / "churn.npy"]
            )
            Run(server, vectors, options).measure()
        finally:
            server.close()


if __name__ == "__main__":
    main()
