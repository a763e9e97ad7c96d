"""The CPU time of everyday calls at two sizes of a collection. Run by benches/searches/growth.sh.

Every call has new values, and its answer has the same size in both collections. The collections take turns.
"""

import argparse
import os
import sys
import time
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from statistics import median
from typing import Any

import numpy as np
import vicinal
from numpy.typing import NDArray
from pymilvus import MilvusClient

GROWTH_MAX = 2.5
LARGER_TIMES = 10
DOCUMENT_ROWS = 20
# As many rows have each rare word.
WORD_ROWS = 50
ROUND_CALLS = 40
# The server rests once it has taken less than this share of a core for so many seconds.
RESTING_SHARE = 0.05
RESTING_SECONDS = 35
PATIENCE_SECONDS = 900


class Rows:
    """One collection, and new values for its calls."""

    def __init__(self, db: vicinal.Database, vectors: NDArray[np.uint8], count: int) -> None:
        self.name = f"rows_{count}"
        self.count = count
        self.vectors = vectors
        self.random = np.random.default_rng(count)
        self.ids = [self.new_id() for _ in range(count)]
        self.unchanged = iter(self.random.permutation(count // DOCUMENT_ROWS).tolist())
        self.milvus = MilvusClient(f"http://{os.environ['VICINAL_ADDRESS']}")
        columns = {"doc": str, "stamp": int, "shelf": int, "text": str, "meta": dict}
        self.own = db.create(
            self.name, id=str, vector=vicinal.Vector(128, "l2"), columns=columns, texts="text"
        )
        words = self.random.integers(count // WORD_ROWS, size=count)
        self.own.insert(
            {
                "id": self.ids,
                "vector": vectors[:count].astype(np.float32),
                "doc": [f"doc {row // DOCUMENT_ROWS}" for row in range(count)],
                "stamp": self.random.permutation(count),
                "shelf": self.random.integers(10, size=count),
                "text": [f"a note on w{word}" for word in words],
                "meta": [{"source": f"file {row // DOCUMENT_ROWS}"} for row in range(count)],
            }
        )
        self.own.flush(wait_indexed=True)

    def new_id(self) -> str:
        return str(uuid.UUID(bytes=self.random.bytes(16), version=4))

    def below(self, end: int) -> int:
        return int(self.random.integers(end))

    def some_ids(self, count: int) -> list[str]:
        return [self.ids[row] for row in self.random.choice(self.count, count, replace=False)]

    def query(self) -> NDArray[np.float32]:
        """Returns a vector that neither collection has."""
        return np.asarray(self.vectors[-1 - self.below(100_000)], np.float32)

    def word(self) -> str:
        return f"w{self.below(self.count // WORD_ROWS)}"

    def of_doc(self) -> str:
        return f"doc == 'doc {self.below(self.count // DOCUMENT_ROWS)}'"

    def of_other_docs(self) -> str:
        return self.of_doc().replace("==", "!=")

    def of_source(self) -> str:
        return f"json_get(meta, '$.source') == 'file {self.below(self.count // DOCUMENT_ROWS)}'"

    def of_unchanged_doc(self) -> str:
        return f"doc == 'doc {next(self.unchanged)}'"

    def earlier(self) -> str:
        """Returns a filter that a tenth to all of the rows pass."""
        return f"stamp < {self.count // 10 + self.below(self.count * 9 // 10)}"

    def row(self, id: str, doc: str = "new") -> dict[str, Any]:
        scalars = {"doc": doc, "stamp": self.below(self.count), "shelf": 0, "text": self.word()}
        return {"id": id, "vector": self.query().tolist(), "meta": {}, **scalars}

    def page(self, filter: str | None, order_by: str | None = None, down: bool = False) -> object:
        return next(self.own.scroll(filter, order_by=order_by, descending=down, page_rows=100))

    def first_ten(self, filter: str | None, *keys: str) -> object:
        return self.own.search(text="", filter=filter, order_by=list(keys))

    def replace(self) -> object:
        doc = f"doc {next(self.unchanged)}"
        rows = [self.row(self.new_id(), doc) for _ in range(DOCUMENT_ROWS)]
        return self.own.replace(f"doc == '{doc}'", rows)


@dataclass(frozen=True)
class Call:
    name: str
    send: Callable[[Rows], object]


READS = [
    Call("search", lambda of: of.own.search(of.query())),
    Call("search in a document", lambda of: of.own.search(of.query(), filter=of.of_doc())),
    Call("search by a JSON value", lambda of: of.own.search(of.query(), filter=of.of_source())),
    Call(
        "search in all other documents",
        lambda of: of.own.search(of.query(), filter=of.of_other_docs()),
    ),
    Call(
        "search among 200 ids",
        lambda of: of.own.search(
            of.query(), filter="id in {ids}", parameters={"ids": of.some_ids(200)}
        ),
    ),
    Call("search before a stamp", lambda of: of.own.search(of.query(), filter=of.earlier())),
    Call("search like a row", lambda of: of.own.search(like=of.some_ids(1))),
    Call("search in groups", lambda of: of.own.search(of.query(), group_by="doc")),
    Call("search by a word", lambda of: of.own.search(text=of.word())),
    Call("the same, in an order", lambda of: of.own.search(text=of.word(), order_by="-stamp")),
    Call("the same, with a facet", lambda of: of.own.search(text=of.word(), facets=["shelf"])),
    Call("hybrid search", lambda of: of.own.search(of.query(), text=of.word())),
    Call("the newest ten", lambda of: of.first_ten(None, "-stamp")),
    Call("the newest ten before a stamp", lambda of: of.first_ten(of.earlier(), "-stamp")),
    Call("the newest ten of a document", lambda of: of.first_ten(of.of_doc(), "-stamp")),
    Call("the first ten by two keys", lambda of: of.first_ten(of.earlier(), "doc", "-stamp")),
    Call("get", lambda of: of.own.get(of.some_ids(10))),
    Call("count of a document", lambda of: of.own.count(of.of_doc())),
    Call("count before a stamp", lambda of: of.own.count(of.earlier())),
    Call("sum of a document", lambda of: of.own.aggregate("sum(stamp)", filter=of.of_doc())),
    Call("page", lambda of: of.page(of.earlier())),
    Call("page of a document", lambda of: of.page(of.of_doc())),
    Call("page of a document, in order", lambda of: of.page(of.of_doc(), "stamp")),
    Call("page of the newest before a stamp", lambda of: of.page(of.earlier(), "stamp", True)),
    Call("page by ids", lambda of: of.page(f"id > '{of.some_ids(1)[0]}'", "id")),
    Call("export of a document", lambda of: list(of.own.export(of.of_doc()))),
    Call("describe", lambda of: of.own.describe()),
    Call("Milvus: search", lambda of: of.milvus.search(of.name, [of.query().tolist()])),
    Call("Milvus: get", lambda of: of.milvus.get(of.name, of.some_ids(10))),
    Call("Milvus: query of a document", lambda of: of.milvus.query(of.name, of.of_doc())),
    Call("Milvus: query of 100", lambda of: of.milvus.query(of.name, of.earlier(), limit=100)),
]

WRITES = [
    Call("insert", lambda of: of.own.insert(of.row(of.new_id()))),
    Call("upsert", lambda of: of.own.upsert(of.row(of.some_ids(1)[0]))),
    Call("update", lambda of: of.own.update({"shelf": [1]}, ids=of.some_ids(1))),
    Call("delete", lambda of: of.own.delete(of.some_ids(1))),
    Call("delete of a document", lambda of: of.own.delete(filter=of.of_unchanged_doc())),
    Call(
        "update of a document", lambda of: of.own.update_where(of.of_unchanged_doc(), {"shelf": 1})
    ),
    Call("replace of a document", Rows.replace),
    Call(
        "Milvus: delete of a document",
        lambda of: of.milvus.delete(of.name, filter=of.of_unchanged_doc()),
    ),
]


def say(text: str) -> None:
    print(f"growth: {text}", file=sys.stderr, flush=True)


def cpu_seconds(process: int, work: Callable[[], object]) -> float:
    # This is how Linux names the clock of another process.
    clock = ~process << 3 | 2
    before = time.clock_gettime(clock)
    work()
    return time.clock_gettime(clock) - before


def wait_for_rest(process: int, seconds: int, pause: float = 1) -> None:
    resting = 0
    for _ in range(round(PATIENCE_SECONDS / pause)):
        is_resting = cpu_seconds(process, lambda: time.sleep(pause)) < RESTING_SHARE * pause
        resting = resting + 1 if is_resting else 0
        if resting * pause > seconds:
            return
    sys.exit("the server does not come to rest")


def call_micros(process: int, call: Call, rows: Rows) -> float:
    """Returns the mean of one round. Audits and links that earlier rounds have caused end first."""
    wait_for_rest(process, 0, pause=0.05)
    spent = cpu_seconds(process, lambda: [call.send(rows) for _ in range(ROUND_CALLS)])
    return spent * 1e6 / ROUND_CALLS


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/searches/growth.sh")
    parser.add_argument("process", type=int, help=argparse.SUPPRESS)
    parser.add_argument("vectors", help=argparse.SUPPRESS)
    parser.add_argument("--rows", type=int, default=50_000, help="of the smaller collection")
    parser.add_argument("--rounds", type=int, default=5, help=f"of {ROUND_CALLS} calls each")
    parser.add_argument("--only", nargs="+", default=[""], help="words in the names of calls")
    options = parser.parse_args()
    vectors = np.load(options.vectors, mmap_mode="r")
    db = vicinal.connect()
    say("loading both collections")
    both = [Rows(db, vectors, options.rows * times) for times in [1, LARGER_TIMES]]
    wait_for_rest(options.process, RESTING_SECONDS)
    sizes = " | ".join(f"CPU µs at {rows.count:,} rows" for rows in both)
    print(f"| call | {sizes} | growth |\n|---|--:|--:|--:|")
    missed = []
    for call in [*READS, *WRITES]:
        if not any(word in call.name for word in options.only):
            continue
        rounds = [
            [call_micros(options.process, call, rows) for rows in both]
            for _ in range(options.rounds)
        ]
        small, large = map(median, zip(*rounds, strict=True))
        print(f"| {call.name} | {small:,.0f} | {large:,.0f} | {large / small:.1f} |", flush=True)
        if large > GROWTH_MAX * small:
            missed.append(call.name)
    if missed:
        sys.exit(f"more than {GROWTH_MAX} times as much: {'; '.join(missed)}")


if __name__ == "__main__":
    main()
