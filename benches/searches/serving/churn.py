"""Searches beside a steady change of rows. See benches/searches/churn.sh."""

import argparse
import base64
import http.client
import json
import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import mean, median
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import recalls
from changes import (
    BATCHES_PER_SECOND,
    CHEAP,
    JUDGED,
    WINDOW_SECONDS,
    Changes,
    Outcome,
    Probe,
    all_keys,
    first_prices,
    recall,
)
from files import METRICS, PLAIN, Files
from measure import head, row, say
from plot import plot_rates
from rows import Floats
from server import CPU, Report, Server


class Writer:
    """Changes rows over HTTP."""

    def __init__(self, server: Server, vectors: Floats, options: argparse.Namespace) -> None:
        self.address, self.changes = server.http_address, Changes(vectors, options)
        self.queries = np.load(server.files.folder / "queries.npy")[:JUDGED]
        self.probed = 0
        self.filter = f"price < {CHEAP}" if options.filtered else ""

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

    def change(self) -> None:
        if self.changes.options.prices:
            prices = self.changes.new_prices().items()
            self.call("update", {"rows": [{"id": id, "price": price} for id, price in prices]})
            return
        batch = self.changes.batch()
        rows = [{"id": id, "vector": spelled(vector)} for id, vector in batch.written.items()]
        self.call("upsert", {"rows": rows})
        if batch.deleted:
            self.call("delete", {"ids": batch.deleted})

    def probe(self) -> Probe:
        query, self.probed = self.probed % JUDGED, self.probed + 1
        body = {"vector": spelled(self.queries[query]), "k": PLAIN.k, "min_recall": 0.95}
        hits = self.call("search", body | ({"filter": self.filter} if self.filter else {}))["hits"]
        return self.changes.probe(query, [int(hit["id"]) for hit in hits])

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


class Run:
    """One server with its rows."""

    def __init__(self, server: Server, vectors: Floats, options: argparse.Namespace) -> None:
        self.server, self.options, self.writer = server, options, Writer(server, vectors, options)
        self.keys = all_keys(self.writer.queries, vectors, server.files.metric)

    def search(self, seconds: float, use: str = "queries") -> Report:
        words = ["--clients", "4", *(["--filter", self.writer.filter] * self.options.filtered)]
        return self.server.whole(PLAIN, self.server.attempt(PLAIN, seconds, use, None, *words))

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

    def measure(self) -> Outcome:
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
        before = self.server.upkeep_seconds()
        busy = [show(end, self.window(changes=True)) for end in ends]
        written = sum(report["written"] for report in busy) * WINDOW_SECONDS
        changed = written * (self.options.replaced + self.options.others)
        upkeep = (self.server.upkeep_seconds() - before) * 1e6 / changed
        found = mean(report["recall"] for report in busy)
        for _ in range(2):
            show("afterwards", self.window(changes=False))
        return Outcome(rate, [report["qps"] for report in busy], found, upkeep)


def summarise(outcomes: dict[str, Outcome]) -> None:
    titles = ["searches/s at rest", "worst ten seconds", "median", "mean", "recall"]
    head("The rate ÷ that at rest", "system", *titles, "upkeep, CPU µs a written row")
    for name, outcome in outcomes.items():
        shares = [rate / outcome.at_rest for rate in outcome.in_windows]
        kept = [f"{figure(shares):.2f}" for figure in (min, median, mean)]
        row(name, f"{outcome.at_rest:,.0f}", *kept, f"{outcome.recall:.3f}", f"{outcome.upkeep_us:,.0f}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/searches/churn.sh")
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
    parser.add_argument("--qdrant", action="store_true", help="also measure Qdrant's engine")
    parser.add_argument(
        "--prices", action="store_true", help="update a price in place of all other changes"
    )
    parser.add_argument("--filtered", action="store_true", help="search for half of the prices")
    options = parser.parse_args()
    if options.prices:
        options.others = 0
    if (options.filtered and not options.prices) or (options.prices and options.qdrant):
        parser.error("--filtered needs --prices, which does not go with --qdrant")
    files = Files(options.folder.resolve() / options.set)
    say(f"making the files of {options.set}")
    files.make_vectors()
    vectors = files.vectors()
    if options.rows > len(vectors) - options.replaced:
        raise SystemExit(f"{options.set} has {len(vectors):,} rows, and some must be spare")
    np.save(files.folder / "churn.npy", vectors[: options.rows])
    words: list[object] = ["import", "-c", "rows", "--metric", files.metric]
    if options.prices:
        prices = pa.table({"price": first_prices(options.rows)})
        pq.write_table(prices, files.folder / "churn.parquet")
        words += ["--columns", files.folder / "churn.parquet"]
    programs = [options.program, *filter(None, [os.environ.get("OLD")])]
    outcomes = dict[str, Outcome]()
    for name, program in zip(["Vicinal", "OLD"], programs, strict=False):
        server = Server(program, options.program, files, "churn")
        try:
            say(f"loading {options.rows:,} rows into {program}")
            server.load([*words, files.folder / "churn.npy"])
            outcomes[name] = Run(server, vectors, options).measure()
        finally:
            server.close()
    if options.qdrant:
        import churn_peer

        outcomes["Qdrant's engine, indexing for free"] = churn_peer.measure(files, vectors, options)
    summarise(outcomes)
    rates = {name: [it.at_rest, *it.in_windows] for name, it in outcomes.items() if name != "OLD"}
    plot_rates(rates, WINDOW_SECONDS, files.folder / "churn.svg")


if __name__ == "__main__":
    main()
