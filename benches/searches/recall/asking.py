"""Searches under filters, their true answers, and what a server makes of them.

Each query is a request of its own. A batch has other plans, and only one report.
"""

import base64
import functools
from dataclasses import dataclass

import numpy as np
from running import Json, Running
from sets import Array
from workloads import Workload

# The column `draw` has random numbers below this.
DRAWS = 100_000
# The share of the rows that pass. Each query has another range of `draw`.
RANDOM_SHARES = {"random": 0.5, "tenth": 0.1, "small": 0.02}
FILTERS = ["none", *RANDOM_SHARES, "with", "against"]
K_MAX = 1_000
# Scores that differ by less than this share are tied. It is a few roundings of an f32.
TIED = 5e-7
# A vertex estimates the codes of its links, and compares one row. It costs as much as scanning
# 40 codes, or comparing 8 rows.
LINKS = 32
CODES_A_VERTEX = 40
ROWS_A_VERTEX = 8


@dataclass(frozen=True)
class Cell:
    kind: str
    filter: str = "none"
    k: int = 10
    recall: float = 0.95


@dataclass(frozen=True)
class Answers:
    """Each array has a value for each query."""

    found: Array
    # 0 where the answer has none.
    bounds: Array
    distances: Array


@dataclass(frozen=True)
class Work:
    """Means for a query."""

    vertices: float
    # In vertices, with the scans converted.
    total: float


class Asker:
    """Asks for the rows of a set, of which a share is deleted."""

    def __init__(self, workload: Workload, deleted: float) -> None:
        self.workload = workload
        self.deleted = deleted
        self.array = functools.cache(workload.array)
        self.draws = np.random.default_rng(2).integers(DRAWS, size=len(workload.rows))
        self.is_live = np.random.default_rng(3).random(len(workload.rows)) >= deleted
        self.sizes = np.bincount(workload.categories)

    def places(self, kind: str) -> range:
        return range(len(self.array(kind)))

    def keys(self, rows: Array, query: Array) -> Array:
        """Lower is nearer. Under cosine all vectors have unit length."""
        rows = rows.astype("f8")
        return ((rows - query) ** 2).sum(1) if self.workload.metric == "l2" else -(rows @ query)

    def condition(self, cell: Cell, at: int) -> Json:
        """`with` takes the nearest categories that have half of the rows, `against` the others."""
        if cell.filter == "none":
            return {}
        if cell.filter in RANDOM_SHARES:
            width = round(DRAWS * RANDOM_SHARES[cell.filter])
            low = int(np.random.default_rng(at).integers(DRAWS - width))
            ends = {"low": low, "high": low + width}
            return {"filter": "draw >= {low} and draw < {high}", "parameters": ends}
        order = np.argsort(self.keys(self.array("centres"), self.array(cell.kind)[at]))
        half = 1 + abs(self.sizes[order].cumsum() - self.sizes.sum() / 2).argmin()
        chosen = order[:half] if cell.filter == "with" else order[half:]
        return {"filter": "category in {chosen}", "parameters": {"chosen": sorted(chosen.tolist())}}

    def passes(self, condition: Json, ids: Array) -> Array:
        values = condition.get("parameters", {})
        passing = self.is_live[ids]
        if "low" in values:
            passing &= (self.draws[ids] >= values["low"]) & (self.draws[ids] < values["high"])
        if "chosen" in values:
            passing &= np.isin(self.workload.categories[ids], values["chosen"])
        return passing

    def request(self, cell: Cell, at: int) -> Json:
        vector = base64.b64encode(self.array(cell.kind)[at].tobytes()).decode()
        return {"vector": vector, "k": cell.k, "min_recall": cell.recall} | self.condition(cell, at)

    def truth(self, cell: Cell, places: range) -> Array:
        """The ascending keys of each query's nearest rows. Infinity stands for no row."""
        name = f"truth/{cell.kind}-{cell.filter}-{self.deleted:g}-{places.start}-{places.stop}"
        path = self.workload.path(name)
        if not path.exists():
            path.parent.mkdir(exist_ok=True)
            part = path.with_suffix(".part.npy")
            blocks = [places[at : at + 100] for at in range(0, len(places), 100)]
            np.save(part, np.concatenate([self.nearest(cell, block) for block in blocks]))
            part.rename(path)
        return np.load(path)

    def nearest(self, cell: Cell, places: range) -> Array:
        rows = self.workload.rows
        queries = self.array(cell.kind)[places]
        lengths = np.einsum("ij,ij->i", rows, rows) / 2 if self.workload.metric == "l2" else 0
        truth = np.full((len(places), K_MAX), np.inf)
        for at, query, rough, keys in zip(places, queries, lengths - queries @ rows.T, truth):
            ids = np.flatnonzero(self.passes(self.condition(cell, at), np.arange(len(rows))))
            if not len(ids):
                raise SystemExit(f"no row of {self.workload.name} passes the filter {cell.filter}")
            if len(ids) > K_MAX:
                ids = ids[np.argpartition(rough[ids], K_MAX)[:K_MAX]]
            keys[: len(ids)] = np.sort(self.keys(rows[ids], query))
        return truth

    def search(self, server: Running, cell: Cell, places: range) -> Answers:
        """Hits count by their distance, which is computed here."""
        requests = [self.request(cell, at) for at in places]
        answers = [server.call("POST", "search", request) for request in requests]
        found = []
        for at, request, answer, keys in zip(places, requests, answers, self.truth(cell, places)):
            ids = np.array([int(hit["id"]) for hit in answer["hits"]], int)
            if len(ids) > cell.k or len(set(ids)) < len(ids) or not self.passes(request, ids).all():
                raise SystemExit(f"query {at} of {cell} got surplus or excluded rows: {ids}")
            wanted = keys[np.isfinite(keys)][: cell.k]
            limit = wanted[-1] + TIED * abs(wanted[-1])
            got = self.keys(self.workload.rows[ids], self.array(cell.kind)[at])
            found.append((got <= limit).sum() / len(wanted))
        return Answers(
            found=np.array(found),
            bounds=np.array([answer["report"]["recall"]["at_least"] for answer in answers]),
            distances=np.array([answer["report"]["distances"] for answer in answers]),
        )

    def work(self, server: Running, cell: Cell, places: range) -> Work:
        vertices = 0
        scans = 0.0
        for at in places:
            plan = server.call("POST", "explain", self.request(cell, at) | {"analyze": True})
            for counts in filter(None, (segment.get("analysis") for segment in plan["segments"])):
                vertices += counts["expanded"]
                scans += max(counts["estimates"] - LINKS * counts["expanded"], 0) / CODES_A_VERTEX
                scans += max(counts["distances"] - counts["expanded"], 0) / ROWS_A_VERTEX
        return Work(vertices / len(places), (vertices + scans) / len(places))

    def teach(self, server: Running, cells: list[Cell], places: range, count: int) -> None:
        """Sends searches of the cells in turn, and lets the server learn from them."""
        for number in range(count):
            request = self.request(cells[number % len(cells)], places[number % len(places)])
            server.call("POST", "search", request)
        server.rest()
