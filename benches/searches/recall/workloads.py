"""The sets of rows, each with its kinds of queries. They are made once, and kept as files."""

import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import numpy as np
import sets
import texts
from sets import Array, shuffled, unit

# Queries of a kind that is made here: a thousand to learn from, and 200 others to judge by.
QUERIES = 1_200
# As many as WordNet has.
CATEGORIES = 45
# Four segments of these are each large enough for a graph.
MANUAL_ROWS = 18_000


@dataclass(frozen=True)
class Made:
    rows: Array
    # By kind. `like` is drawn as the rows are. `own` is stored rows, and added if it is missing.
    queries: dict[str, Array]
    # More queries like the rows, which teach a server.
    lessons: Array
    # A number for each row. Without them, rows that are near each other share one.
    categories: Array = None


@dataclass(frozen=True)
class Recipe:
    metric: str
    make: Callable[[], Made]


class Workload:
    """The files of a set in DIR/NAME."""

    def __init__(self, home: Path, name: str) -> None:
        self.name = name
        self.folder = home / name
        self.metric = RECIPES[name].metric
        if not (self.folder / "made").exists():
            print(f"recall: making {name}", file=sys.stderr)
            self.save(RECIPES[name].make())
        self.kinds = (self.folder / "made").read_text().split()
        self.rows = self.array("base")
        self.categories = self.array("categories")

    def path(self, name: str) -> Path:
        return self.folder / f"{name}.npy"

    def array(self, name: str) -> Array:
        return np.asarray(np.load(self.path(name), mmap_mode="r"))

    def save(self, made: Made) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        queries = dict(made.queries)
        queries.setdefault("own", shuffled(made.rows, QUERIES))
        for name, given in (queries | {"base": made.rows, "lessons": made.lessons}).items():
            vectors = np.ascontiguousarray(given, "f4")
            np.save(self.path(name), unit(vectors) if self.metric == "cosine" else vectors)
        rows = self.array("base")
        categories = regions(rows) if made.categories is None else made.categories
        categories = np.unique(categories, return_inverse=True)[1]
        np.save(self.path("categories"), categories)
        centres = [rows[categories == number].mean(0) for number in range(categories.max() + 1)]
        np.save(self.path("centres"), centres)
        (self.folder / "made").write_text(" ".join(queries))


def regions(rows: Array) -> Array:
    """Groups the rows by their direction from the mean. By distance, hubs would take most."""
    mean = rows.mean(0)
    directions = unit(shuffled(rows, CATEGORIES) - mean).T
    return (rows @ directions - mean @ directions).argmax(1)


def wordnet(row_count: int) -> Made:
    import pyarrow.parquet as pq

    folder = sets.datasets(sets.WORDNET)
    rows = np.load(folder / sets.WORDNET)
    columns = pq.read_table(folder / "wordnet384.rows.parquet", columns=["word", "category"])
    queries = {
        "like": np.load(folder / "wordnet384.query.f16.npy"),
        "ood": np.load(folder / "wordnet384.query_ood.f16.npy"),
    }
    queries |= texts.short_queries(columns["word"].to_pylist(), QUERIES)
    categories = columns["category"].to_pylist()[:row_count]
    return Made(rows[:row_count], queries, rows[-2_000:], categories)


def manual() -> Made:
    """A category is a run of pages."""
    book = texts.manual(MANUAL_ROWS + 2_000)
    vectors = texts.embed(book.chunks)
    like, lessons, stored = np.split(shuffled(np.arange(len(vectors))), [1_000, 2_000])
    queries = {"like": vectors[like], "headings": shuffled(texts.embed(book.headings), QUERIES)}
    queries |= texts.short_queries(" ".join(book.chunks).split(), QUERIES)
    stored.sort()
    return Made(vectors[stored], queries, vectors[lessons], stored * CATEGORIES // len(vectors))


def scattered(centres: Array, count: int, spread: float, random: np.random.Generator) -> Array:
    """Vectors around each of the centres in turn."""
    noise = random.normal(0, spread, (count, centres.shape[1]))
    return centres[np.arange(count) % len(centres)] + noise


def chunks() -> Made:
    """500 documents on 20 topics have 40 rows each. New documents are the hard queries."""
    random = np.random.default_rng(1)
    topics = random.normal(size=(20, 96))
    documents = scattered(topics, 500, 0.7, random)
    rows = scattered(documents, 20_000, 0.2, random)
    queries = {
        "like": scattered(documents, QUERIES, 0.2, random),
        "documents": scattered(topics, QUERIES, 0.7, random),
    }
    lessons = scattered(documents, 2_000, 0.2, random)
    return Made(rows, queries, lessons, np.arange(len(rows)) % len(topics))


def outliers() -> Made:
    """200 tight clusters around one direction, and 200 random rows that search for themselves."""
    random = np.random.default_rng(1)
    centres = scattered(random.normal(size=(1, 96)), 200, 0.5, random)
    strays = random.normal(size=(200, 96))
    rows = np.concatenate([scattered(centres, 20_000, 0.1, random), strays])
    queries = {"like": scattered(centres, QUERIES, 0.1, random), "own": strays}
    return Made(rows, queries, scattered(centres, 2_000, 0.1, random))


def borrowed(name: str, row_count: int | None = None) -> Made:
    """A set of benches/indexes/vectors.sh. The means of three queries are unlike its rows."""
    rows, like, lessons = sets.SETS[name].make()
    means = like[np.random.default_rng(1).integers(len(like), size=(QUERIES, 3))].mean(1)
    return Made(rows[:row_count], {"like": like, "means": means}, lessons)


RECIPES = {
    "wordnet50k": Recipe("cosine", partial(wordnet, 50_000)),
    "wordnet384": Recipe("cosine", partial(wordnet, 98_000)),
    "manual": Recipe("cosine", manual),
    "chunks": Recipe("cosine", chunks),
    "outliers": Recipe("cosine", outliers),
    "sift100k": Recipe("l2", partial(borrowed, "sift1m", 100_000)),
    "sift1m": Recipe("l2", partial(borrowed, "sift1m")),
    "xlmr": Recipe("cosine", partial(borrowed, "xlmr")),
    "xlmr250k": Recipe("cosine", partial(borrowed, "xlmr250k")),
    "lengths": Recipe("ip", partial(borrowed, "lengths")),
}
