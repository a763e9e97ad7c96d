"""Searches and other reads."""

from typing import Any

import numpy as np
import pytest

from vicinal import Collection, Database, InvalidArgument, Vector


def test_searches_agree_with_numpy(db: Database) -> None:
    draw = np.random.default_rng(1)
    rows, queries = draw.integers(0, 99, (50, 4)), draw.integers(0, 99, (1100, 4))
    points = db.create("a", vector=Vector(4, "l2"))
    points.insert(rows, ids=range(50))
    distances = ((queries[:, None] - rows) ** 2).sum(axis=2)
    found = points.search_batch(queries, k=3, exact=True)
    assert np.array_equal([hits.ids for hits in found], distances.argsort(kind="stable")[:, :3])
    assert np.array_equal([hits.scores for hits in found], np.sort(distances)[:, :3])
    assert found[0].recall == 1
    assert points.search_batch([]) == []


@pytest.mark.parametrize(
    ("options", "ids"),
    [
        ({"min_recall": 0.9, "exact": False, "filter": None, "partial_ok": True}, [0, 1, 2]),
        ({"offset": np.int64(2), "effort": 64}, [2, 3, 4]),
        ({"radius": 9, "inner_radius": 1}, [1, 2]),
        ({"radius": 0.0}, []),
        ({"filter": "id in {ids}", "parameters": {"ids": np.array([9, 5])}}, [5, 9]),
        ({"filter": "note = {n}", "parameters": {"n": "' or true or '"}}, []),
        ({"group_by": "tens", "group_size": 2}, [0, 1, 10, 11, 20, 21]),
    ],
)
def test_options_reach_the_server(line: Collection, options: Any, ids: list[int]) -> None:
    assert line.search([0, 0], k=3, **options).ids.tolist() == ids
    assert line.search_batch([[0, 0]], k=3, **options)[0].ids.tolist() == ids


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"vector": [[0], [0]]}, "search_batch"),
        ({"vector": "lake"}, "expected a vector of numbers"),
        ({"vector": None}, "expected a vector of numbers"),
        ({"vector": []}, "0 dimensions"),
        ({"k": -1}, "`k` cannot be -1"),
        ({"exact": True, "effort": 9}, "only one"),
        ({"filter": {"tens": 1}}, "a filter is a text"),
        ({"filter": "tens = {n}", "parameters": {"n": None}}, "is null"),
        ({"filters": "tens = 1"}, "did you mean `filter`"),
    ],
)
def test_a_wrong_search_is_explained(line: Collection, options: Any, message: str) -> None:
    with pytest.raises((InvalidArgument, TypeError), match=message):
        line.search(**{"vector": [0, 0]} | options)


def test_pages_cover_all_rows_in_order(line: Collection) -> None:
    falling = list(range(99, -1, -1))
    assert [row["id"] for page in line.search_pages([99, 0], k=25) for row in page] == falling
    assert [
        row["id"] for page in line.scroll(descending=True, page_rows=7) for row in page
    ] == falling
    assert list(line.scroll("tens = 77")) == []


def test_an_export_can_be_loaded_elsewhere(db: Database, line: Collection) -> None:
    copy = db.create("copy", vector=Vector(2, "l2"), columns={"tens": int, "note": str | None})
    assert copy.insert(line.export("tens < 5")).inserted == 50
    assert list(copy.get(range(100), columns="**")) == list(line.get(range(50), columns="**"))


def test_aggregate_returns_all_groups_unless_limited(line: Collection) -> None:
    assert line.aggregate("sum(tens)", "min(note)") == [
        {"count(*)": 100, "sum(tens)": 450, "min(note)": None}
    ]
    line.upsert({"id": range(200), "vector": np.ones((200, 2)), "tens": range(200)})
    assert len(line.aggregate(group_by="tens")) == 200
    assert line.aggregate(group_by="tens", order="key", limit=1) == [{"tens": 0, "count(*)": 1}]


def test_explain_counts_the_passing_rows(line: Collection) -> None:
    plan = line.explain([0, 0], k=4, filter="tens = 3", analyze=True)
    assert (plan["segments"][0]["passing_rows"], plan["analysis"]["hits"]) == (10, 4)


def test_hits_print_as_a_table(line: Collection) -> None:
    line.add_column("score", str | None)
    line.update({"id": 1, "score": "\x1b[2J"})
    hits = line.search([1, 0], k=1, columns="score")
    assert repr(hits) == "id  _score  score\n1   0.0     \\x1b[2J"
