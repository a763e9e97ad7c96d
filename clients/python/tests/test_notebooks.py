"""A collection from a frame and back, and what a notebook shows."""

import json
import subprocess
from datetime import UTC, datetime
from importlib import metadata
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from wheels import grpc_address

from vicinal import AlreadyExists, Collection, Database, InvalidArgument, Vector
from vicinal._program import program

VECTORS = np.arange(60.0).reshape(3, 20) / 4
FRAME = pd.DataFrame(
    {
        "id": ["a", "b", "c"],
        "embedding": list(VECTORS),
        "Product Name": ["lamp", None, "sofa"],
        "größe": np.array([1, 2, 3], np.int32),
        "price ($)": [1.5, None, 3],
        "sold": [True, False, True],
        "at": [datetime(2026, 1, day, tzinfo=UTC) for day in (1, 2, 3)],
        "tags": [["x"], [], ["y", "z"]],
        "meta": [{"n": 1}, {"n": 2}, None],
    }
)

pytestmark = pytest.mark.filterwarnings("ignore:column .* is called")


def columns_of(collection: Collection) -> list[tuple[Any, ...]]:
    spec = collection.describe()["spec"]
    vectors = [(it["name"], it["dimension"], it["element"], it["metric"]) for it in spec["vectors"]]
    return vectors + [(it["name"], it["type"], it.get("is_array")) for it in spec["columns"]]


@pytest.mark.parametrize(
    "data",
    [FRAME, FRAME.set_index("id"), pl.from_pandas(FRAME), pa.table(FRAME)],
    ids=["pandas", "index", "polars", "arrow"],
)
def test_types_are_those_of_the_import(db: Database, tmp_path: Path, data: object) -> None:
    FRAME.to_parquet(tmp_path / "a.parquet")
    command = [program(), "import", "-A", grpc_address(db), "-c", "file", f"{tmp_path}/a.parquet"]
    subprocess.run(command, check=True, capture_output=True)
    with pytest.warns(UserWarning, match="is called `"):
        made = db.create("frame", data)
    assert columns_of(made) == columns_of(db["file"])
    ids = ["a", "b", "c"]
    assert made.get(ids).to_list() == db["file"].get(ids).to_list()
    assert made.to_pandas()["embedding"].map(list).tolist() == VECTORS.tolist()
    assert made.upsert(FRAME).updated == 3


@pytest.mark.parametrize(
    "data",
    [
        VECTORS,
        [{"vector": vector, "n": n or None} for n, vector in enumerate(VECTORS)],
        ({"vector": vector} for vector in VECTORS),
        pd.DataFrame(VECTORS),
        pd.DataFrame({"vector": [json.dumps(vector) for vector in VECTORS.tolist()]}),
    ],
    ids=["array", "rows", "generator", "a column for each number", "texts"],
)
def test_rows_without_ids_are_numbered(db: Database, data: object) -> None:
    made = db.create("a", data, metric="cosine")
    assert made.search(VECTORS[1], k=1).to_list() == [{"id": 1, "score": pytest.approx(1)}]
    assert len(made) == 3


def test_a_frame_s_types_declare_columns(db: Database) -> None:
    scalars = FRAME[["Product Name", "größe", "sold", "at"]]
    made = db.create("a", vector=Vector(20, "l2"), columns=dict(scalars.dtypes))
    made.insert(scalars.assign(vector=list(VECTORS)), ids=range(3))
    assert list(made.get(2)[0].values()) == [2, "sofa", 3, True, FRAME["at"][2]]


def test_a_collection_is_created_or_opened(db: Database) -> None:
    for _ in range(2):
        points = db.create("a", vector=Vector(1, "l2"), columns={"n": int}, exist_ok=True)
        assert points
        assert len(points) == 0
    with pytest.raises(AlreadyExists, match="exist_ok.*apply"):
        db.create("a", vector=Vector(1, "l2"))
    with pytest.raises(AlreadyExists, match="dimension 1 in `vector`, not 2"):
        db.create("a", vector=Vector(2, "l2"), exist_ok=True)
    with pytest.raises(InvalidArgument, match="no vectors were found"):
        db.create("b", FRAME[["id", "sold"]])
    assert db.list() == ["a"]


def test_no_row_of_a_frame_is_dropped_in_silence(db: Database) -> None:
    with pytest.raises(InvalidArgument, match="the id 'a' comes twice"):
        db.create("a", pd.concat([FRAME, FRAME]))
    with pytest.raises(InvalidArgument, match="id 2"):
        db.create("a", {"vector": [[1, 2], [1, 2], [1]]})
    assert len(db.create("a", pd.concat([FRAME[["embedding"]]] * 2))) == 6
    with pytest.warns(UserWarning, match="3 rows were left out") as said:
        db.create("a", FRAME[["embedding"]], exist_ok=True)
    assert said[0].filename == __file__


def test_all_rows_are_one_frame(line: Collection) -> None:
    ids = np.arange(100, 40_000)
    line.insert({"id": ids, "vector": np.c_[ids, ids], "tens": ids // 10, "note": ids.astype(str)})
    frame = line.to_pandas()
    assert frame["id"].tolist() == list(range(len(line)))
    assert frame["note"].isna().sum() == 100
    assert line.to_polars("tens = 3", columns="tens").shape == (10, 2)
    assert line.to_arrow("false").column_names == list(frame.columns)
    with pytest.raises(InvalidArgument, match="to_pandas"):
        pd.DataFrame(line.export())  # type: ignore[arg-type]


def test_results_print_briefly_and_as_text(line: Collection) -> None:
    line.add_column("price", float | None)
    line.update({"id": 0, "note": "<b>$1 or $2</b>"})
    page = line.get(range(100))
    assert repr(page).splitlines()[2].split() == ["1", "0", "null", "null"]
    html = page._repr_html_()
    assert "<td>&lt;b&gt;<span>$</span>1 or" in html
    assert html.count("<tr>") == 21
    assert "100 rows" in html
    again = line.insert({"id": range(100), "vector": np.ones((100, 2)), "tens": [0] * 100})
    assert repr(again).endswith("8, 9, … 90 more])")
    assert len(again.skipped) == 100


def test_the_wheel_describes_itself_with_a_working_example() -> None:
    description = metadata.metadata("vicinal")["Description"]
    names: dict[str, Any] = {}
    exec(description.split("```python")[1].split("```")[0], names)  # noqa: S102
    assert len(names["words"]) == 2
    names["db"].close()
