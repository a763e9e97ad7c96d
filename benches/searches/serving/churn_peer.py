"""The changes of benches/searches/churn.sh in Qdrant's engine, with the settings of peer.py.

The engine is a library that does one thing at a time, so one thread searches between the writes.
Its optimizer is called after each second, with its own thresholds, and the clock stops meanwhile.
So these rates are those of a Qdrant whose indexing is instant and free.
"""

import argparse
import tempfile
import time
from dataclasses import dataclass
from itertools import cycle
from statistics import mean, median

import numpy as np
import qdrant_edge as q
import recalls
from changes import (
    BATCHES_PER_SECOND,
    JUDGED,
    WINDOW_SECONDS,
    Changes,
    Outcome,
    Probe,
    all_keys,
    recall,
)
from files import PLAIN, Files
from measure import head, row, say
from peer import BATCH, EFFORTS
from rows import Floats


@dataclass(frozen=True)
class Window:
    rate: float
    probes: list[Probe]
    optimizer_seconds: float


class Engine:
    def __init__(
        self, folder: str, files: Files, vectors: Floats, options: argparse.Namespace
    ) -> None:
        distance = q.Distance.Euclid if files.metric == "l2" else q.Distance.Cosine
        config = q.EdgeConfig(
            q.EdgeVectorParams(vectors.shape[1], distance),
            quantization_config=q.TurboQuantQuantizationConfig(True, q.TurboQuantBitSize.Bits4),
            optimizers=q.EdgeOptimizersConfig(default_segment_number=1),
        )
        self.shard, self.changes = q.EdgeShard.create(folder, config), Changes(vectors, options)
        self.queries: Floats = np.load(files.folder / "queries.npy")
        self.keys = all_keys(self.queries[:JUDGED], vectors, files.metric)
        for first in range(0, options.rows, BATCH):
            self.write({id: vectors[id] for id in range(first, min(first + BATCH, options.rows))})
        self.optimize()
        self.requests = self.requests_for_recall()
        self.probed = 0

    def write(self, rows: dict[int, Floats]) -> None:
        points = [q.Point(id, vector.tolist()) for id, vector in rows.items()]
        self.shard.update(q.UpdateOperation.upsert_points(points))

    def optimize(self) -> float:
        """Returns the CPU seconds."""
        began = time.process_time()
        while self.shard.optimize():
            pass
        return time.process_time() - began

    def probe(self, requests: list[q.SearchRequest], query: int) -> Probe:
        found = self.shard.search(requests[query])
        return self.changes.probe(query, [int(str(point.id)) for point in found])

    def requests_for_recall(self) -> list[q.SearchRequest]:
        """Returns all queries with the least effort that has a recall of 0.95 at rest."""
        rescoring = q.QuantizationSearchParams(rescore=True, oversampling=2.0)
        for effort in EFFORTS:
            params = q.SearchParams(hnsw_ef=effort, quantization=rescoring)
            nearest = map(q.Query.Nearest, self.queries.tolist())
            requests = [q.SearchRequest(query, PLAIN.k, params=params) for query in nearest]
            probes = [self.probe(requests, query) for query in range(JUDGED)]
            if recall(probes, self.keys)["recall"] >= 0.95:
                return requests
        raise SystemExit("Qdrant's engine does not reach a recall of 0.95")

    def window(self, changes: bool) -> Window:
        requests, searches, probes = cycle(self.requests), 0, list[Probe]()
        seconds = optimizer_seconds = 0.0
        for batch in range(1, WINDOW_SECONDS * BATCHES_PER_SECOND + 1):
            began = time.monotonic()
            if changes:
                changed = self.changes.batch()
                self.write(changed.written)
                self.shard.update(q.UpdateOperation.delete_points(list(changed.deleted)))
            probes.append(self.probe(self.requests, self.probed % JUDGED))
            self.probed += 1
            while time.monotonic() < began + 1 / BATCHES_PER_SECOND:
                self.shard.search(next(requests))
                searches += 1
            seconds += time.monotonic() - began
            if changes and batch % BATCHES_PER_SECOND == 0:
                optimizer_seconds += self.optimize()
        return Window(searches / seconds, probes, optimizer_seconds)


def measure(files: Files, vectors: Floats, options: argparse.Namespace) -> Outcome:
    say(f"loading {options.rows:,} rows into Qdrant's engine")
    with tempfile.TemporaryDirectory(dir=files.folder) as folder:
        engine = Engine(folder, files, vectors, options)
        at_rest = median(engine.window(changes=False).rate for _ in range(3))
        titles = ["searches/s", "÷ at rest", "recall", "the optimizer's CPU s, not counted"]
        head(f"{options.rows:,} rows in Qdrant's engine", "seconds", *titles)
        row("at rest", f"{at_rest:,.0f}", "1.00", "", "")
        windows = list[Window]()
        for end in range(WINDOW_SECONDS, options.seconds + 1, WINDOW_SECONDS):
            window = engine.window(changes=True)
            windows.append(window)
            found = recalls.of_reports([recall(window.probes, engine.keys)])
            share = window.rate / at_rest
            row(end, f"{window.rate:,.0f}", f"{share:.2f}", found, f"{window.optimizer_seconds:.1f}")
        engine.shard.close()
    written = len(windows) * WINDOW_SECONDS * (options.replaced + options.others)
    return Outcome(
        at_rest=at_rest,
        in_windows=[window.rate for window in windows],
        recall=mean(recall(window.probes, engine.keys)["recall"] for window in windows),
        upkeep_us=sum(window.optimizer_seconds for window in windows) * 1e6 / written,
    )
