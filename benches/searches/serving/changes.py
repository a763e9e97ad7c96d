"""The steady change of rows that benches/searches/churn.sh makes, and the recall of answers meanwhile."""

import argparse
from collections import deque
from dataclasses import dataclass

import numpy as np
import recalls
from files import PLAIN
from numpy.typing import NDArray
from rows import Floats, Mask
from server import Report

WINDOW_SECONDS = 10
BATCHES_PER_SECOND = 10
# The queries whose recall is judged, in turn. One follows each batch.
JUDGED = 200
# Prices are below PRICES, and a filter lets those below CHEAP pass.
PRICES, CHEAP = 100, 50


@dataclass(frozen=True)
class Batch:
    """The vector of each id that is written, and the ids that are deleted."""

    written: dict[int, Floats]
    deleted: list[int]


@dataclass(frozen=True)
class Probe:
    """An answer, and the vectors that it could have when it was given. Both number the vectors."""

    query: int
    found: list[int]
    stored: Mask


@dataclass(frozen=True)
class Outcome:
    """How one system has searched beside the changes."""

    # Searches a second.
    at_rest: float
    in_windows: list[float]
    recall: float
    # The CPU µs for a written row, outside the requests.
    upkeep_us: float


class Changes:
    """The same batches in every run. A vector that leaves comes back when its turn comes."""

    def __init__(self, vectors: Floats, options: argparse.Namespace) -> None:
        self.vectors, self.options = vectors, options
        self.random = np.random.default_rng(67)
        self.ids, self.next_id = list(range(options.rows)), options.rows
        self.vector_of = {id: id for id in self.ids}
        self.stored = np.arange(len(vectors)) < options.rows
        self.spare = deque(range(options.rows, len(vectors)))
        self.prices = first_prices(len(vectors))

    def leave(self, id: int) -> None:
        self.spare.append(self.vector_of.pop(id))
        self.stored[self.spare[-1]] = False

    def enter(self, id: int) -> Floats:
        self.vector_of[id] = vector = self.spare.popleft()
        self.stored[vector] = True
        entered: Floats = self.vectors[vector]
        return entered

    def batch(self) -> Batch:
        """New rows take the places of the deleted ones in `ids`."""
        replaced, others = (
            count // BATCHES_PER_SECOND for count in (self.options.replaced, self.options.others)
        )
        places = self.random.choice(len(self.ids), replaced + others, replace=False).tolist()
        before = [self.ids[place] for place in places]
        for id in before:
            self.leave(id)
        for place in places[replaced:]:
            self.ids[place], self.next_id = self.next_id, self.next_id + 1
        written = {self.ids[place]: self.enter(self.ids[place]) for place in places}
        return Batch(written, before[replaced:])

    def new_prices(self) -> dict[int, int]:
        """Returns a price for some ids. No row has another vector than its first."""
        count = self.options.replaced // BATCHES_PER_SECOND
        ids = self.random.choice(self.options.rows, count, replace=False)
        self.prices[ids] = self.random.integers(PRICES, size=count)
        return dict(zip(ids.tolist(), self.prices[ids].tolist(), strict=True))

    def probe(self, query: int, ids: list[int]) -> Probe:
        passing = self.stored & (self.prices < (CHEAP if self.options.filtered else PRICES))
        return Probe(query, [self.vector_of[id] for id in ids], passing)


def first_prices(rows: int) -> NDArray[np.int64]:
    return np.arange(rows) * 37 % PRICES


def all_keys(queries: Floats, vectors: Floats, metric: str) -> Floats:
    """Returns a row for each query, in which smaller is nearer."""
    lengths, products = np.einsum("ij,ij->i", vectors, vectors), queries @ vectors.T
    keys: Floats = lengths - 2 * products if metric == "l2" else -products / np.sqrt(lengths)
    return keys


def recall(probes: list[Probe], keys: Floats) -> Report:
    """Ties cost nothing."""

    def of(probe: Probe) -> float:
        own = keys[probe.query]
        last = np.partition(own[probe.stored], PLAIN.k - 1)[PLAIN.k - 1]
        return float((own[probe.found] <= last + 1e-6 * abs(last)).sum() / PLAIN.k)

    return recalls.summed(map(of, probes))
