"""The rows and requests of benches/searches/serving.sh: what applications store and ask.

Every filter stands here once for Vicinal and once as a mask, from which the true answers come.
The peers spell them in peer.py.
"""

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeAlias

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from numpy.typing import NDArray

TENANTS, GROUPS, AUTHORS, SOURCES = 5_000, 500, 1_000, 2_000
YEARS = range(1990, 2026)
LANGUAGES = ["en", "de", "fr", "es", "zh"]

Floats: TypeAlias = NDArray[np.float32]
Integers: TypeAlias = NDArray[np.int64]
Mask: TypeAlias = NDArray[np.bool_]
Values = dict[str, Any]


def zipf(random: np.random.Generator, values: int, count: int) -> Integers:
    weights = 1 / np.arange(1, values + 1)
    return random.choice(values, count, p=weights / weights.sum())


class Rows:
    """The scalar columns, as numbers. None of them is related to the vectors."""

    def __init__(self, count: int) -> None:
        random = np.random.default_rng(41)
        self.count = count
        self.tenant = zipf(random, TENANTS, count)
        self.stamp = random.permutation(count)
        self.readers = random.integers(GROUPS, size=(count, 2))
        self.author = zipf(random, AUTHORS, count)
        self.source = random.integers(SOURCES, size=count)
        self.year = random.integers(YEARS.start, YEARS.stop, size=count)

    def meta(self, row: int) -> Values:
        return {
            "source": f"docs/report-{self.source[row]}.pdf",
            "author": f"author {self.author[row]}",
            "year": int(self.year[row]),
            "page": row % 300,
            "lang": LANGUAGES[row % len(LANGUAGES)],
        }

    def columns(self, rows: range) -> dict[str, list[Any]]:
        return {
            "id": list(rows),
            "tenant": [f"tenant {self.tenant[row]}" for row in rows],
            "stamp": self.stamp[rows.start : rows.stop].tolist(),
            "readers": [[f"group {it}" for it in self.readers[row]] for row in rows],
            "meta": [self.meta(row) for row in rows],
        }

    def write(self, path: Path, rows: range) -> None:
        columns = self.columns(rows)
        columns["meta"] = [json.dumps(it) for it in columns["meta"]]
        pq.write_table(pa.table(columns), path)


def number(name: str) -> int:
    """Returns the number in a name like `tenant 7` or `docs/report-7.pdf`."""
    return int("".join(filter(str.isdigit, name)))


@dataclass(frozen=True)
class Kind:
    """A filter, a way to draw its values, and the rows that pass with them."""

    name: str
    text: str
    draw: Callable[[np.random.Generator, Rows], Values]
    mask: Callable[[Rows, Values], Mask]


def tenant(random: np.random.Generator, _: Rows) -> Values:
    return {"t": f"tenant {random.integers(TENANTS)}"}


def stamp(random: np.random.Generator, rows: Rows) -> Values:
    return {"s": int(random.integers(rows.count * 9 // 10))}


def author(random: np.random.Generator, _: Rows) -> Values:
    return {"a": f"author {random.integers(AUTHORS)}", "y": int(random.choice(YEARS))}


def readable(rows: Rows, values: Values) -> Mask:
    is_member = np.bincount([number(it) for it in values["g"]], minlength=GROUPS) > 0
    return is_member[rows.readers[:, 0]] | is_member[rows.readers[:, 1]]


def readers(name: str, count: int) -> Kind:
    """The rows that a member of so many groups may read."""

    def groups(random: np.random.Generator, _: Rows) -> Values:
        return {"g": [f"group {it}" for it in random.choice(GROUPS, count, replace=False)]}

    return Kind(name, "contains_any(readers, {g})", groups, readable)


# A row has two groups, so it fails only if both do.
SHARES = [
    readers(f"{1 - (1 - count / GROUPS) ** 2:.0%} pass", count) for count in (3, 5, 8, 13, 26, 67)
]
KINDS = [
    Kind("none", "", lambda _, __: {}, lambda rows, _: np.ones(rows.count, bool)),
    Kind("tenant", "tenant = {t}", tenant, lambda rows, it: rows.tenant == number(it["t"])),
    Kind("stamp", "stamp > {s}", stamp, lambda rows, it: rows.stamp > it["s"]),
    Kind(
        "tenant and stamp",
        "tenant = {t} and stamp > {s}",
        lambda random, rows: tenant(random, rows) | stamp(random, rows),
        lambda rows, it: (rows.tenant == number(it["t"])) & (rows.stamp > it["s"]),
    ),
    readers("readers", 20),
    Kind(
        "not ids",
        "id not in {ids}",
        lambda random, rows: {"ids": random.integers(rows.count, size=50).tolist()},
        lambda rows, it: np.bincount(it["ids"], minlength=rows.count) == 0,
    ),
    Kind(
        "JSON author and year",
        "json_get(meta, '$.author') = {a} and json_get(meta, '$.year') >= {y}",
        author,
        lambda rows, it: (rows.author == number(it["a"])) & (rows.year >= it["y"]),
    ),
    Kind(
        "JSON source",
        "json_get(meta, '$.source') = {s}",
        lambda random, _: {"s": f"docs/report-{random.integers(SOURCES)}.pdf"},
        lambda rows, it: rows.source == number(it["s"]),
    ),
]


def draw(kind: Kind, rows: Rows, count: int, seed: int) -> list[Values]:
    random = np.random.default_rng(seed)
    return [kind.draw(random, rows) for _ in range(count)]


def truths(
    base: Floats, queries: Floats, metric: str, masks: list[Callable[[int], Mask]], k: int
) -> list[Integers]:
    """Returns for each mask the nearest `k` rows that pass, for each query. -1 fills up."""
    found = [np.full((len(queries), k), -1, np.int32) for _ in masks]
    lengths = np.einsum("ij,ij->i", base, base)
    for first in range(0, len(queries), 50):
        products = queries[first : first + 50] @ base.T
        for query, product in enumerate(products, first):
            apart = lengths - 2 * product if metric == "l2" else -product / np.sqrt(lengths)
            for of_mask, mask in zip(found, masks, strict=True):
                passing = np.flatnonzero(mask(query)[: len(base)])
                if len(passing) > k:
                    passing = passing[np.argpartition(apart[passing], k)[:k]]
                of_mask[query, : len(passing)] = passing[np.argsort(apart[passing])]
    return found
