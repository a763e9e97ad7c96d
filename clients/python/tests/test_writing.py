"""Writes from numpy arrays and Python values."""

import random
from datetime import UTC, date, datetime
from typing import Any

import numpy as np
import pytest

from vicinal import (
    Collection,
    Column,
    Database,
    InvalidArgument,
    ResourceExhausted,
    UpdatedParts,
    Vector,
    Written,
)
from vicinal.types import Element

MATRIX = np.arange(6, dtype=np.float32).reshape(3, 2)


@pytest.mark.parametrize(
    "vectors",
    [
        MATRIX,
        MATRIX.tolist(),
        list(MATRIX),
        np.asfortranarray(MATRIX),
        MATRIX.repeat(2, axis=1)[:, ::2],
        [MATRIX[:1], MATRIX[1:]],
        *(MATRIX.astype(dtype) for dtype in (">f4", "f2", "f8", "u1", "O")),
    ],
)
def test_every_layout_gives_the_same_vectors(db: Database, vectors: object) -> None:
    points = db.create("a", vector=Vector(2, "l2"))
    assert points.insert(vectors, ids=range(3)) == Written(3, 0, [])
    assert points.get(range(3), columns="**")["vector"].tolist() == MATRIX.tolist()


@pytest.mark.parametrize("element", ["f32", "f16", "bf16", "i8", "u8", "binary"])
def test_every_element_type_is_found_again(db: Database, element: Element) -> None:
    points = db.create(
        "a", vector=Vector(8, "hamming" if element == "binary" else "l2", element=element)
    )
    points.insert(np.eye(8), ids=range(8))
    stored = points.get(2, columns="vector")["vector"]
    assert stored[0].tolist() == ([4] if element == "binary" else np.eye(8)[2].tolist())
    assert list(points.search(stored, k=1)) == [{"id": 2, "score": 0}]
    assert points.get([], columns="vector")["vector"].shape == (0, stored.shape[1])
    if element in ("i8", "u8", "binary"):
        with pytest.raises(InvalidArgument, match="cannot be 300"):
            points.insert(300 * np.eye(8), ids=range(8))


def test_every_form_of_a_time_is_the_same_moment(db: Database) -> None:
    moment = datetime(2026, 1, 2, tzinfo=UTC)
    forms = [
        moment,
        moment.replace(tzinfo=None),
        date(2026, 1, 2),
        "2026-01-02T01:00+01:00",
        np.datetime64("2026-01-02", "ns"),
    ]
    events = db.create("a", vector=Vector(1, "l2"), columns={"at": datetime})
    events.insert({"id": range(5), "vector": [[0]] * 5, "at": forms})
    assert [events.count("at = {t}", parameters={"t": form}) for form in forms] == [5] * 5
    assert list(events.search([0], group_by="at").groups) == [moment]
    assert events.aggregate("max(at)", "count(at)", group_by="month(at)") == [
        {"month(at)": moment.replace(day=1), "count(*)": 5, "max(at)": moment, "count(at)": 5}
    ]


@pytest.mark.parametrize("seed", range(3))
def test_a_write_acts_like_its_rows_one_by_one(db: Database, seed: int) -> None:
    """Ids repeat, and keys are missing or None."""
    draw = random.Random(seed)
    table = db.create("a", vector=Vector(1, "l2"), columns={"n": Column(int | None, default=-1)})
    model: dict[int, dict[str, Any]] = {}
    for method in ("insert", "update", "upsert", "insert", "update"):
        rows: list[dict[str, Any]] = [{"id": draw.randrange(30), "vector": [n]} for n in range(25)]
        for row in rows:
            if draw.random() < 0.7:
                row["n"] = draw.choice([None, 1, 2**62 + 1])
            old = model.get(row["id"])
            if method == "upsert" or (method == "insert" and not old):
                model[row["id"]] = {"n": -1} | row
            elif method == "update" and old:
                old.update(row)
        written = getattr(table, method)(iter(rows))
        assert written.inserted + written.updated + len(written.skipped) == len(rows)
        assert {row["id"]: row for row in table.get(range(30), columns="**")} == model


def test_conditions_name_the_skipped_ids(line: Collection) -> None:
    rows = {"id": [1, 11, 200], "vector": MATRIX, "tens": [7] * 3}
    assert line.upsert(rows, condition="tens = 0", existing_only=True) == Written(0, 1, [11, 200])
    assert line.update(rows, condition="tens = {n}", parameters={"n": 1}) == Written(0, 1, [1, 200])
    assert line.insert(rows) == Written(1, 0, [1, 11])
    assert line.update_where("tens = 7", {"note": "seven"}) == 13
    assert line.delete(filter="note = 'seven'") == 13
    assert [line.delete(2), line.delete([3, 3, 2]), line.delete([])] == [1, 1, 0]
    with pytest.raises(InvalidArgument, match="either"):
        line.delete()


def test_a_load_can_have_more_rows_than_a_request(db: Database) -> None:
    points, steps = db.create("a", vector=Vector(1, "l2", index="flat")), []
    points.insert(
        np.ones((70_000, 1)), ids=range(70_000), progress=lambda *step: steps.append(step)
    )
    assert steps == sorted(steps)
    assert steps[0] < steps[-1] == (70_000, 70_000)
    assert points.delete(range(70_000)) == 70_000


def test_an_update_in_parts_is_interrupted_goes_on_and_is_undone(db: Database) -> None:
    points = db.create("a", vector=Vector(1, "l2", index="flat"), columns={"n": int})
    points.insert({"id": range(70_000), "vector": np.ones((70_000, 1)), "n": [1] * 70_000})
    with pytest.raises(ResourceExhausted, match="in_parts"):
        points.update_where("n > 0", {"n": 2})
    told: list[UpdatedParts] = []

    def stop(done: UpdatedParts) -> None:
        told.append(done)
        if done.updated > 10_000:
            raise KeyError

    with pytest.raises(KeyError):
        points.update_where("n > 0", {"n": 2}, in_parts=True, on_part=stop)
    assert 10_000 < told[-1].updated == points.count("n = 2") < 70_000
    with pytest.raises(InvalidArgument, match="another collection, filter, tenant or values"):
        points.update_where("n > 0", {"n": 3}, in_parts=True, after=told[-1])
    with pytest.raises(InvalidArgument, match="in_parts"):
        points.update_where("n > 0", {"n": 2}, after=told[-1])
    steps = []
    updated = points.update_where(
        "n > 0", {"n": 2}, in_parts=True, after=told[-1], progress=lambda *step: steps.append(step)
    )
    assert updated == points.count("n = 2") == steps[-1][0] == 70_000
    assert points.undo(updated)["restored"] == points.count("n = 1") == 70_000


@pytest.mark.parametrize("shards", [1, 3])
@pytest.mark.parametrize(("filter", "stays"), [("n = 1", False), ("n > 0", True)])
@pytest.mark.parametrize("deleted", [0, 7_000])
def test_going_on_from_an_old_cursor_finds_the_parts_that_were_written_since(
    db: Database, shards: int, filter: str, stays: bool, deleted: int
) -> None:
    points = db.create("a", vector=Vector(1, "l2", index="flat"), columns={"n": int}, shards=shards)
    points.insert({"id": range(70_000), "vector": np.ones((70_000, 1)), "n": [1] * 70_000})
    told: list[UpdatedParts] = []

    def stop(done: UpdatedParts) -> None:
        told.append(done)
        if done.updated > 40_000:
            raise KeyError

    with pytest.raises(KeyError):
        points.update_where(filter, {"n": 2}, in_parts=True, on_part=stop)
    # This moves the ends of all later ranges.
    points.delete(filter=f"id < {deleted}")
    old = next(done for done in told if done.updated)
    updated = points.update_where(filter, {"n": 2}, in_parts=True, after=old)
    assert points.count("n = 2") == 70_000 - deleted <= updated
    assert updated <= 70_000 or (stays and deleted)
    points.undo(updated)
    assert points.count("n = 1") == 70_000 - deleted


def test_a_load_can_have_more_bytes_than_a_request(
    db: Database, capsys: pytest.CaptureFixture[str]
) -> None:
    texts = db.create("a", vector=Vector(1, "l2"), columns={"text": str})
    texts.insert(
        {"id": range(900), "vector": [[0]] * 900, "text": ["x" * 60_000] * 900}, progress=True
    )
    assert texts.count() == 900
    assert "a: 900 of 900 rows" in capsys.readouterr().err


def test_a_failed_load_says_how_far_it_came(line: Collection) -> None:
    with pytest.raises(InvalidArgument, match="2 rows were acknowledged"):
        line.update([{"id": [1, 2], "tens": [5, 5]}, {"id": [3], "vector": [[np.inf, 0]]}])


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"tens": [1, 1.5]}, "`tens` of id 201 cannot be 1.5"),
        ({"tens": [1, None]}, "id 201 is missing, but the column is not nullable"),
        ({"tens": np.array([1, 2**63], np.uint64)}, "64 bits"),
        ({"tens": [1]}, "one length"),
        ({"tenz": [1, 2]}, "did you mean `tens`"),
        ({"note": "ab"}, "a value for each row"),
        ({"note": [1, 2]}, "expected a string"),
        ({"vector": [[1], [1, 2, 3]]}, "id 200 .* has 1 dimensions"),
        ({"vector": ["1,2", "3,4"]}, "expected a vector of numbers"),
        ({"id": ["a", "b"]}, "an id of this collection cannot be 'a'"),
        ({"id": [200, None]}, "cannot be None"),
    ],
)
def test_a_misfit_is_named(line: Collection, change: dict[str, object], message: str) -> None:
    with pytest.raises(InvalidArgument, match=message):
        line.insert({"id": [200, 201], "vector": MATRIX[:2], "tens": [1, 2], **change})
    assert line.count() == 100


def test_ids_must_match_the_rows(line: Collection) -> None:
    assert line.insert([]) == Written(0, 0, [])
    with pytest.raises(InvalidArgument, match="rows need ids"):
        line.update(MATRIX)
    with pytest.raises(InvalidArgument, match="4 ids for 3 rows"):
        line.update(MATRIX, ids=range(4))
    with pytest.raises(InvalidArgument, match="2 ids for at least 3 rows"):
        line.update(iter(MATRIX), ids=range(2))


def test_a_change_begins_again_if_the_row_was_written_meanwhile(db: Database) -> None:
    shop = db.create("shop", vector=Vector(2, "l2"), columns={"stock": "int64"})
    shop.insert({"id": [1], "vector": [[0, 1]], "stock": [10]})
    seen = []

    def sell(row: dict[str, Any]) -> dict[str, int]:
        seen.append(row["stock"])
        if len(seen) == 1:
            shop.update({"id": [1], "stock": [5]})
        return {"stock": row["stock"] - 1}

    assert shop.modify(1, sell)
    assert (seen, shop.get(1)[0]["stock"]) == ([10, 5], 4)
    assert not shop.modify(2, sell)
