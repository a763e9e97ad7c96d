"""Sends the same random writes, queries and searches to a Milvus and to Vicinal.

Usage: VICINAL_PROGRAM=target/debug/vicinal differential.py MILVUS_URI [SEED] [STEPS]

It replaces the collection `differential` in that Milvus, and starts a Vicinal of its own. It fails
if an answer differs in a way that docs/moving/milvus.md does not name.
"""

import logging
import sys
from collections import Counter
from collections.abc import Callable
from typing import Any

from drawn import Drawer, Filter, Row
from pymilvus import DataType, MilvusClient, MilvusException
from servers import serving

NAME = "differential"
KEYS = 200
PARTITIONS = ["_default", "odd"]

SAME = "the same"
BOTH_REFUSE = "both refuse"
MORE = "only Vicinal accepts"
UNKNOWN = "known: releases of Milvus differ in how they negate a test of a missing value"
NULL = "known: a JSON null does not exist"
UNCHECKED = "known: Milvus 2.3 takes infinite scalars, and long items of arrays"
DIFFERENT = "DIFFERENT"


class Pair:
    """Both servers, and the rows that they should have."""

    def __init__(self, clients: list[MilvusClient], seed: int) -> None:
        self.clients, self.drawer = clients, Drawer(seed)
        self.random = self.drawer.random
        self.rows: dict[int, Row] = {}
        for client in clients:
            create(client)

    def step(self) -> tuple[str, str]:
        """Returns the kind of the step, and how the answers compare."""
        steps = [self.query, self.search, self.write, self.wrong_write, self.delete, self.read_all]
        [step] = self.random.choices(steps, [70, 12, 9, 2, 6, 1])
        return step.__name__, step()

    def query(self) -> str:
        return self._found(self.drawer.filter())[0]

    def search(self) -> str:
        wanted, vector = self.drawer.filter(), self.drawer.row(0)["vector"]
        if (verdict := self._found(wanted)[0]) != SAME:
            return verdict
        partitions = self.random.choice([None, ["odd"]])

        def ask(client: MilvusClient) -> object:
            [hits] = client.search(NAME, [vector], wanted.text, 5, partition_names=partitions)
            return sorted((hit["distance"], hit.id) for hit in hits)

        return self._judge(f"search {vector} in {partitions}: {wanted.text}", *self._ask(ask))

    def write(self, count: int = 12) -> str:
        """A key stays in one partition, and an insert has new keys: Milvus would keep both rows."""
        odd, is_insert = self.random.randrange(2), self.random.random() < 0.4
        keys = self.random.sample(range(odd, KEYS, 2), count)
        new = [key for key in keys if key not in self.rows]
        method, keys = ("insert", new) if is_insert and new else ("upsert", keys)
        rows = [self.drawer.row(key) for key in keys]
        self.rows |= {row["pk"]: row for row in rows}

        def ask(client: MilvusClient) -> object:
            answer = getattr(client, method)(NAME, rows, partition_name=PARTITIONS[odd])
            return answer[f"{method}_count"], list(answer["ids"])

        return self._judge(f"{method} {rows}", *self._ask(ask))

    def wrong_write(self) -> str:
        flaws: list[Row] = [
            {"word": "ü" * 5},
            {"small": 128},
            {"numbers": list(range(5))},
            {"words": ["too long a word"]},
            {"vector": [1.0, 2.0, 3.0]},
            {"vector": [1.0, 2.0, 3.0, float("nan")]},
            {"double": float("inf")},
            {"doc": {"a": "a" * 70_000}},
        ]
        flaw = self.random.choice(flaws)
        row = self.drawer.row(KEYS) | flaw
        theirs, ours = self._ask(lambda client: client.insert(NAME, [row])["insert_count"])
        if theirs == 1:
            self._ask(lambda client: client.delete(NAME, ids=[KEYS]))
            self._ask(lambda client: client.get(NAME, [KEYS], consistency_level="Strong"))
            if flaw.keys() & {"words", "double"} and isinstance(ours, MilvusException):
                return UNCHECKED
        return self._judge(f"insert with {flaw}", theirs, ours)

    def delete(self) -> str:
        partition = self.random.choice([None, *PARTITIONS])
        keys = self.random.choices(range(KEYS), k=4)
        text = f"pk in {keys}"
        if self.random.random() < 0.5:
            wanted, low = self.drawer.filter(), self.random.randrange(KEYS)
            wanted.text = text = f"({wanted.text}) and {low} <= pk < {low + 20}"
            verdict, keys = self._found(wanted)
            if verdict != SAME:
                return verdict
        for key in keys:
            if partition in (None, PARTITIONS[key % 2]):
                self.rows.pop(key, None)

        def ask(client: MilvusClient) -> object:
            strong = {"consistency_level": "Strong"}
            answer = client.delete(NAME, filter=text, partition_name=partition, **strong)
            # Milvus 2.3 gives a delete no timestamp, so only a strong read waits for it.
            return dict(answer), list(client.query(NAME, "", ["count(*)"], **strong))

        return self._judge(f"delete in {partition}: {text}", *self._ask(ask))

    def read_all(self) -> str:
        def ask(client: MilvusClient) -> object:
            found = client.query(NAME, "pk >= 0", ["*"], consistency_level="Strong")
            arrays = ("numbers", "words", "vector")
            return {row["pk"]: {**row, **{of: list(row[of]) for of in arrays}} for row in found}

        theirs, ours = self._ask(ask)
        assert ours.keys() == self.rows.keys(), "Vicinal has other keys than were written"
        return self._judge("all rows", theirs, ours)

    def _found(self, wanted: Filter) -> tuple[str, list[int]]:
        """Compares the rows that a filter finds."""
        theirs, ours = self._ask(
            lambda of: {row["pk"] for row in of.query(NAME, wanted.text, ["pk"])}
        )
        if not isinstance(theirs, set) or not isinstance(ours, set):
            return self._judge(wanted.text, theirs, ours), []
        others = [self.rows[key] for key in theirs ^ ours]
        unknown = [wanted.negates and wanted.meets_nothing(row) for row in others]
        null = ["exists" in wanted.text and has_null(row) for row in others]
        if others and all(map(any, zip(unknown, null))):
            return (UNKNOWN if any(unknown) else NULL), []
        only = [
            [self.rows[key] for key in sorted(keys)[:1]] for keys in (theirs - ours, ours - theirs)
        ]
        return self._judge(wanted.text, *only), sorted(ours)

    def _ask(self, ask: Callable[[MilvusClient], object]) -> list[Any]:
        answers = []
        for client in self.clients:
            try:
                answers.append(ask(client))
            except MilvusException as refusal:
                answers.append(refusal)
        return answers

    def _judge(self, what: str, theirs: object, ours: object) -> str:
        if isinstance(theirs, MilvusException):
            return BOTH_REFUSE if isinstance(ours, MilvusException) else MORE
        if theirs == ours:
            return SAME
        print(f"{what:.400}\n  Milvus:  {theirs!s:.400}\n  Vicinal: {ours!s:.400}")
        return DIFFERENT


def has_null(value: object) -> bool:
    return value is None or isinstance(value, dict) and any(map(has_null, value.values()))


def create(client: MilvusClient) -> None:
    client.drop_collection(NAME)
    schema = client.create_schema(enable_dynamic_field=True)
    schema.add_field("pk", DataType.INT64, is_primary=True)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=4)
    schema.add_field("word", DataType.VARCHAR, max_length=8)
    types = {"flag": "BOOL", "small": "INT8", "large": "INT64", "single": "FLOAT", "doc": "JSON"}
    for name, kind in (types | {"double": "DOUBLE"}).items():
        schema.add_field(name, DataType[kind])
    schema.add_field("numbers", DataType.ARRAY, element_type=DataType.INT32, max_capacity=4)
    words = {"element_type": DataType.VARCHAR, "max_capacity": 4, "max_length": 8}
    schema.add_field("words", DataType.ARRAY, **words)
    client.create_collection(NAME, schema=schema, consistency_level="Session", num_shards=2)
    client.create_partition(NAME, "odd")
    indexes = client.prepare_index_params()
    indexes.add_index("vector", "FLAT", metric_type="L2")
    client.create_index(NAME, indexes)
    client.load_collection(NAME)


def main(uri: str, seed: str = "1", steps: str = "2000") -> int:
    logging.disable(logging.CRITICAL)
    with serving() as server:
        pair = Pair([MilvusClient(uri), MilvusClient(server.uri)], int(seed))
        verdicts = Counter(("write", pair.write(KEYS // 4)) for _ in range(4))
        verdicts.update(pair.step() for _ in range(int(steps)))
        verdicts["read_all", pair.read_all()] += 1
        pair.clients[0].drop_collection(NAME)
    for (step, verdict), count in sorted(verdicts.items()):
        print(f"{count:6} {step:12} {verdict}")
    return int(any(verdict == DIFFERENT for _, verdict in verdicts))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
