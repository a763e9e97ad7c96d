"""The files of one set: its rows, the requests, and their true answers."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import numpy as np
from rows import KINDS, SHARES, Floats, Kind, Mask, Rows, Values, draw, truths

# Rows that are held out: queries to warm up with, and as many to measure with.
QUERIES = 2_000
# The queries whose recall is judged without a filter, and under one.
JUDGED, JUDGED_FILTERED = 1_000, 300
# The values of a filter. A round has fewer requests.
VALUES = 30_000
METRICS = {"sift1m": "l2", "wordnet384": "cosine", "xlmr": "cosine"}
METRICS |= {"xlmr250k": "cosine", "tokens600k": "cosine", "joined1536": "cosine"}


@dataclass(frozen=True)
class Case:
    """One kind of request."""

    name: str
    k: int = 10
    kind: Kind = KINDS[0]
    columns: tuple[str, ...] = ()
    min_recall: float = 0.95


PLAIN = Case("k 10")
UNFILTERED = [Case("k 1", 1), PLAIN, Case("k 100", 100)]
UNFILTERED.append(Case("k 10, two columns", columns=("tenant", "meta")))
FILTERED = [Case(kind.name, kind=kind) for kind in KINDS[1:]]
SCATTERED = [Case(kind.name, kind=kind) for kind in SHARES]
# The searches whose rate is drawn against their recall.
CURVED = [PLAIN, *(case for case in FILTERED if case.name in ("stamp", "readers"))]


class Point(NamedTuple):
    """What a search costs and finds at one effort."""

    cpu_us: float
    recall: float


class Files:
    """The rows of `sealed` are loaded first. The last twentieth is `growing`."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.metric = folder, METRICS[folder.name]

    def values(self, kind: Kind, use: str) -> Path:
        return self.folder / f"{kind.name}.{use}.jsonl"

    def truth(self, kind: Kind, state: str) -> Path:
        return self.folder / f"{kind.name}.{state}.truth.npy"

    def make_vectors(self) -> None:
        """Makes the queries and the vectors of the rows, unless they are there."""
        from sets import SETS

        if (self.folder / "growing.npy").exists():
            return
        self.folder.mkdir(parents=True, exist_ok=True)
        vectors = SETS[self.folder.name].make()[0].astype(np.float32)
        vectors = vectors[np.random.default_rng(41).permutation(len(vectors))]
        ends = [QUERIES, 2 * QUERIES, len(vectors) - (len(vectors) - 2 * QUERIES) // 20]
        for name, some in zip(
            ["warm", "queries", "sealed", "growing"], np.split(vectors, ends), strict=True
        ):
            np.save(self.folder / f"{name}.npy", some)

    def vectors(self) -> Floats:
        return np.concatenate([np.load(self.folder / f"{of}.npy") for of in ["sealed", "growing"]])

    def make(self) -> None:
        """Makes all files, unless they are there."""
        kinds = KINDS + SHARES
        if self.truth(kinds[-1], "growing").exists():
            return
        self.make_vectors()
        base, queries = self.vectors(), np.load(self.folder / "queries.npy")
        rows, sealed = Rows(len(base)), len(base) - len(base) // 20
        for state, some in [("sealed", range(sealed)), ("growing", range(sealed, len(base)))]:
            rows.write(self.folder / f"{state}.parquet", some)
        masks = [self.write_values(kind, rows) for kind in kinds]
        for state, count in [("sealed", sealed), ("growing", len(base))]:
            found = truths(base[:count], queries[:JUDGED], self.metric, masks[:1], 100)
            found += truths(base[:count], queries[:JUDGED_FILTERED], self.metric, masks[1:], 10)
            for kind, truth in zip(kinds, found, strict=True):
                filled = np.pad(truth, ((0, QUERIES - len(truth)), (0, 0)), constant_values=-1)
                np.save(self.truth(kind, state), filled)

    def write_values(self, kind: Kind, rows: Rows) -> Callable[[int], Mask]:
        """Returns the rows that pass for each measured request."""
        values: list[Values] = []
        for seed, use in enumerate(["warm", "queries"]):
            values = draw(kind, rows, VALUES, seed)
            self.values(kind, use).write_text("".join(json.dumps(it) + "\n" for it in values))
        return lambda request: kind.mask(rows, values[request])
