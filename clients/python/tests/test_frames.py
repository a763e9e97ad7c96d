"""pandas, polars, pyarrow and DuckDB, in and out."""

import cProfile
import subprocess
import sys
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

import duckdb
import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest

from vicinal import Collection, Database, Rows, Vector

MOMENT = datetime(2026, 1, 2, 3, 4, 5, 6, UTC)
COLUMNS: dict[str, tuple[object, object]] = {
    "image": (Vector(2, "l2", nullable=True), [3.0, 4.0]),
    "flag": (bool | None, True),
    "large": (int | None, 2**62 + 1),
    "price": (float | None, 0.1),
    "word": (str | None, "größe 🙂"),
    "seen": (datetime | None, MOMENT),
    "meta": (dict | None, {"a": [1, 2]}),
    "tags": (list[str] | None, ["x", ""]),
    "sizes": (list[int] | None, [1, 2]),
    "times": (list[datetime] | None, [MOMENT]),
}
ROWS: list[dict[str, Any]] = [
    {"id": "full", "vector": [1.0, 2.0], **{name: value for name, (_, value) in COLUMNS.items()}},
    {"id": "null", "vector": [0.5, 0.0], **dict.fromkeys(COLUMNS)},
]
FORMS: dict[str, Callable[[Rows], object]] = {
    "rows": lambda rows: rows,
    "list": Rows.to_list,
    "pandas": Rows.to_pandas,
    "pandas with an index": lambda rows: rows.to_pandas().set_index("id"),
    "pandas with categories": lambda rows: rows.to_pandas().astype({"word": "category"}),
    "pandas over arrow": lambda rows: rows.to_arrow().to_pandas(types_mapper=pd.ArrowDtype),
    "polars": Rows.to_polars,
    "polars by capsule": pl.DataFrame,
    "polars with inferred types": lambda rows: pl.DataFrame(rows.to_list()),
    "arrow": Rows.to_arrow,
    "arrow in slices": lambda rows: rows.to_arrow().to_reader(max_chunksize=1),
    "arrow with inferred types": lambda rows: pa.Table.from_pylist(rows.to_list()),
    "duckdb": lambda rows: duckdb.from_arrow(rows.to_arrow()),
}


@pytest.mark.parametrize("form", FORMS)
def test_all_types_survive_a_round_trip(db: Database, form: str) -> None:
    columns = {name: of for name, (of, _) in COLUMNS.items()}
    table = db.create("a", id=str, vector=Vector(2, "l2", element="f16"), columns=columns)
    for rows in (ROWS, ROWS[:1], ROWS[1:], []):
        table.insert(rows)
        frame = FORMS[form](table.get(["full", "null"], columns="**"))
        table.delete(filter="true")
        table.insert(frame)
        assert list(table.get(["full", "null"], columns="**")) == rows
        table.delete(filter="true")


def test_gaps_of_pandas_are_nulls(line: Collection) -> None:
    line.add_column("n", int | None)
    frame = pd.DataFrame({"n": [4, None], "note": [np.nan, "x"]}, index=[7, 3])
    line.update(frame, ids=frame.index)
    assert [(row["n"], row["note"]) for row in line.get([7, 3])] == [(4, None), (None, "x")]


def test_numpy_and_arrow_share_the_memory_of_the_answer(line: Collection) -> None:
    hits = line.search([0, 0], columns="**")
    table: Any = hits.to_arrow()
    assert not hits["vector"].flags.owndata
    assert np.shares_memory(hits["vector"], table["vector"].chunk(0).values.to_numpy())
    assert np.shares_memory(hits.scores, table["score"].chunk(0).to_numpy())
    assert duckdb.execute("select sum(id) from hits").fetchall() == [(45,)]


def test_frames_need_no_pyarrow(db: Database, line: Collection) -> None:
    script = f"""
import sys
sys.modules["pyarrow"] = None
import duckdb, polars, vicinal
line = vicinal.connect({db.address!r})["line"]
line.upsert(duckdb.sql("select 1 as id, [0.5, 2] as vector, 77 as tens"))
line.upsert(polars.DataFrame(line.get(1, columns="**")).drop("id"), ids=[2])
line.upsert(line.get(2, columns="**").to_pandas().assign(id=3))
"""
    subprocess.run([sys.executable, "-P", "-c", script], check=True)
    assert list(line.get(3, columns="**")) == [
        {"id": 3, "vector": [0.5, 2], "tens": 77, "note": None}
    ]


@pytest.mark.parametrize("form", [dict, pd.DataFrame, pl.DataFrame, pa.table])
@pytest.mark.parametrize("id_type", [int, str])
def test_create_looks_at_no_row_that_insert_does_not(db: Database, form: Any, id_type: Any) -> None:
    def calls(rows: int, *, creates: bool) -> int:
        vectors = np.ones((rows, 16), np.float32)
        ids = [id_type(at) for at in range(rows)]
        lists = vectors if form in (dict, pl.DataFrame) else list(vectors)
        data = form({"id": ids, "vector": lists, "word": [None, "a"] * (rows // 2)})
        with cProfile.Profile() as profile:
            db.create("points", data) if creates else db["points"].upsert(data)
        return sum(entry.callcount for entry in profile.getstats())

    def more(rows: int) -> int:
        difference = calls(rows, creates=True) - calls(rows, creates=False)
        db.drop("points")
        return difference

    assert more(6_000) - more(2_000) < 2_000
