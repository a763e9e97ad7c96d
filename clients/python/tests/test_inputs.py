"""Writes from iterators and objects, and the refusals of rows."""

import asyncio
import time
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path
from typing import Any, NamedTuple

import ml_dtypes
import numpy as np
import pandas as pd
import polars as pl
import pydantic
import pytest

import vicinal
from vicinal import Collection, Database, InvalidArgument, Vector

TEXT_BYTES_MAX = 4 << 20


@pytest.fixture
def rows(db: Database) -> Collection:
    return db.create(
        "rows", vector=Vector(2, "l2"), columns={"text": str | None, "meta": dict | None}
    )


@pytest.mark.parametrize("failure", [RuntimeError, KeyboardInterrupt])
def test_rows_before_a_failure_are_kept(rows: Collection, failure: type[BaseException]) -> None:
    def embedded() -> Iterator[object]:
        yield from ({"id": n, "vector": [n, 1]} for n in range(5000))
        raise failure

    with pytest.raises(failure, match="5,000 rows were acknowledged.$"):
        rows.insert(embedded())
    assert len(rows) == 5000


def test_rows_wait_for_a_second_or_for_two_mebibytes(rows: Collection) -> None:
    def slow() -> Iterator[object]:
        yield {"id": 0, "vector": [0, 0]}
        time.sleep(1.1)
        yield {"id": 1, "vector": [0, 0]}
        assert len(rows) == 2
        yield from ({"id": n, "vector": [0, 0], "text": "x" * 2**19} for n in range(2, 42))
        assert len(rows) > 20

    assert rows.insert(slow()).inserted == 42


def test_a_row_keeps_the_values_that_it_was_yielded_with(rows: Collection) -> None:
    def reused() -> Iterator[object]:
        row: dict[str, Any] = {"vector": np.zeros(2), "meta": {"seen": []}}
        for n in range(3):
            row["id"] = row["vector"][:] = n
            row["meta"]["seen"].append(n)
            yield row
        block = {"id": np.zeros(1, int), "vector": np.zeros((1, 2))}
        for n in range(3, 9):
            block["id"][:] = block["vector"][:] = n
            yield block

    rows.upsert(reused())
    found = rows.get(range(9), columns="**")
    assert found["vector"][:, 0].tolist() == list(range(9))
    assert [row["meta"] for row in found][:2] == [{"seen": [0]}, {"seen": [0, 1]}]


async def test_async_iterators_are_written(db: Database, line: Collection) -> None:
    async def failing() -> AsyncIterator[object]:
        await asyncio.sleep(0)
        yield {"id": 100, "vector": [0, 0], "tens": 10}
        raise RuntimeError

    async with vicinal.connect_async(db.address) as connection:
        copy = await connection.create("copy", connection["line"].export())
        assert (await copy.upsert(connection["line"].export())).updated == 100
        with pytest.raises(RuntimeError, match="1 rows were acknowledged"):
            await copy.insert(failing())
        assert len(await copy.to_pandas()) == 101
        with pytest.raises(TypeError, match=r"await .*\.list\(\)"):
            assert "line" in connection
        with pytest.raises(TypeError, match="await collection.count"):
            len(copy)
    with pytest.raises(InvalidArgument, match="connect_async"):
        line.insert(failing())


@dataclass
class Point:
    id: int
    vector: list[float]


class Model(pydantic.BaseModel):
    id: int
    vector: list[float]


class Pair(NamedTuple):
    id: int
    vector: list[float]


@pytest.mark.parametrize(
    ("data", "ids"),
    [
        (pd.DataFrame({"vector": [np.array([1, 2])]})["vector"], [7]),
        (pl.Series([[1, 2]]), [7]),
        (pl.LazyFrame({"id": [7], "vector": [[1, 2]]}), None),
        ([Point(7, [1, 2])], None),
        (Point(7, [1, 2]), None),
        (iter([Model(id=7, vector=[1, 2])]), None),
        ([Pair(7, [1, 2])], None),
        (np.array([[1, 2]], ml_dtypes.bfloat16), [7]),
        ([np.array([1, 2], ml_dtypes.bfloat16)], [7]),
        ([1, 2], [7]),
        (np.array([1.0, 2.0]), 7),
    ],
)
def test_common_inputs_are_rows(rows: Collection, data: object, ids: object) -> None:
    assert rows.insert(data, ids=ids).inserted == 1
    assert rows.get(7, columns="**")["vector"].tolist() == [[1, 2]]


def test_missing_values_within_json_are_null(rows: Collection) -> None:
    missing = [np.nan, np.float32("nan"), pd.NA, pd.NaT, np.datetime64("NaT", "s"), None]
    meta = {"missing": missing, "at": pd.NaT, "path": Path("/a"), "price": Decimal("1.5")}
    rows.insert([{"id": 1, "vector": [0, 0], "meta": meta}])
    rows.insert([{"id": 2, "vector": [0, 0], "meta": {"at": pd.NaT}}])
    assert [row["meta"] for row in rows.get([1, 2])] == [
        {"missing": [None] * 6, "at": None, "path": "/a", "price": 1.5},
        {"at": None},
    ]


@pytest.mark.parametrize("value", ['"123"', '"not json"', '"null"', "123", '["1"]'])
def test_a_json_value_is_written_back_as_it_was(rows: Collection, value: str) -> None:
    rows.upsert({"id": 1, "vector": [1, 1], "meta": value})
    before = rows.get(1).to_list()
    rows.upsert(rows.get(1, columns="**").to_list())
    rows.upsert(rows.export())
    rows.upsert(rows.to_pandas())
    assert rows.get(1).to_list() == before


@pytest.mark.parametrize(
    ("column", "values"),
    [
        ("text", ["a", "x" * (TEXT_BYTES_MAX + 1)]),
        ("text", ["a", "b\ud835"]),
        ("meta", [{}, {"a": "b\ud835"}]),
        ("meta", [{}, {"a": "x" * TEXT_BYTES_MAX}]),
        ("meta", [{}, "{not json"]),
        ("meta", [{}, {"a": object()}]),
        ("vector", [[0, 0], [np.inf, 0]]),
        ("vector", [[0, 0], [1e30, 1e30]]),
    ],
    ids=range(8),
)
def test_a_refusal_names_column_and_id(rows: Collection, column: str, values: object) -> None:
    with pytest.raises(InvalidArgument) as refusal:
        rows.insert({"id": [71, 72], "vector": np.eye(2), column: values})
    assert f"`{column}`" in str(refusal.value)
    assert "id 72" in str(refusal.value)


def test_the_longest_texts_are_written_and_read(rows: Collection) -> None:
    texts = [letter * TEXT_BYTES_MAX for letter in "abcdefghijklmnopqrst"]
    rows.insert({"id": range(20), "vector": np.zeros((20, 2)), "text": texts})
    assert rows.to_pandas(columns="text")["text"].tolist() == texts
    assert rows.to_pandas()["text"].tolist() == texts
