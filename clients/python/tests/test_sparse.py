"""Sparse vectors, in all their forms."""

import subprocess
import sys
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest
from scipy import sparse

from vicinal import AlreadyExists, Collection, Database, InvalidArgument, SparseVector, Vector

DENSE = np.array([[0, 1.5, 0, -2], [0, 0, 0, 0], [3, 0, 0, 0]])
VECTORS: list[Any] = [{1: 1.5, 3: -2}, {}, {0: 3}]
FORMATS = [
    getattr(sparse, f"{layout}_{kind}")
    for layout in ("csr", "csc", "coo", "dok", "lil")
    for kind in ("array", "matrix")
]


@pytest.fixture
def terms(db: Database) -> Collection:
    return db.create("terms", vector=SparseVector(nullable=True))


def stored(collection: Collection) -> list[Any]:
    return list(collection.to_pandas()["vector"])


def test_search_agrees_with_scipy(db: Database) -> None:
    rng = np.random.default_rng(1)
    matrix = sparse.random_array(
        (5030, 400), density=0.04, format="csr", rng=rng, data_sampler=rng.standard_normal
    ).astype(np.float32)
    rows, queries = matrix[:5000], matrix[5000:]
    terms = db.create("terms", rows[:4000], shards=2)
    terms.flush()
    terms.insert(rows[4000:], ids=range(4000, 5000))
    assert (terms.get(range(5000), columns="**").to_scipy(dimension=400) != rows).nnz == 0
    terms.delete(range(0, 5000, 7))
    products = (queries.astype(float) @ rows.T).toarray()
    products[:, ::7] = 0
    for hits, scores in zip(terms.search_batch(queries, 20), products, strict=True):
        assert list(hits.ids) == list(np.argsort(-scores)[:20])
        assert hits.scores == pytest.approx(scores[hits.ids], rel=1e-5)
    paged = [row for page in terms.search_pages(queries[0], 500) for row in page.ids]
    assert sorted(paged) == list(np.flatnonzero(products[0]))


@pytest.mark.parametrize("of", FORMATS)
def test_matrices_are_written_and_searched(terms: Collection, of: Any) -> None:
    rows = [of(DENSE[[row]]) for row in range(3)]
    blocks = [of(DENSE[:2]), rows[2]]
    for data in (of(DENSE), {"vector": of(DENSE)}, rows, iter(rows), blocks, {"vector": rows}):
        terms.delete(filter="true")
        terms.insert(data, ids=range(3))
        assert stored(terms) == VECTORS
    terms.upsert(rows[0], ids=2)
    assert list(terms.search(rows[0]).scores) == [6.25, 6.25]


@pytest.mark.parametrize(
    "vector",
    [
        {3: -2, 1: 1.5, 2: 0},
        {np.int64(1): np.float16(1.5), np.uint32(3): -2},
        {"1": 1.5, "3": -2},
        {"indices": [1, 3], "values": [1.5, -2]},
        SimpleNamespace(indices=np.array([1, 3]), values=np.array([1.5, -2])),
        sparse.csr_array(DENSE)[0],
        sparse.csr_array(([1, -2, 0.5], [1, 3, 1], [0, 3])),
    ],
)
def test_every_write_takes_every_form(terms: Collection, vector: object) -> None:
    terms.insert([{"id": 0, "vector": vector}, {"id": 1}, {"id": 2}])
    terms.update({"vector": [vector]}, ids=[1])
    terms.update_where("id = 2", {"vector": vector})
    terms.upsert({"id": 3, "vector": vector})
    assert stored(terms) == [VECTORS[0]] * 4
    assert list(terms.search(vector).scores) == [6.25] * 4


def test_what_is_read_can_be_written(db: Database, terms: Collection) -> None:
    vectors = [None, *VECTORS, {2**32 - 1: 1}, None]
    terms.insert({"id": range(5, -1, -1), "vector": vectors[::-1]})
    frames = [terms.to_pandas(), terms.to_polars(), terms.to_arrow(), terms.to_arrow().to_pandas()]
    pages = [terms.export(), terms.scroll(columns="**", page_rows=2)]
    for number, data in enumerate([*frames, *pages]):
        copy = db.create(f"copy{number}", data, vector=SparseVector(nullable=True))
        assert stored(copy) == vectors
    assert stored(db.create("found", terms.export())) == vectors
    assert terms.get(range(6), columns="**").to_scipy().shape == (6, 2**32)
    assert len(terms.to_arrow("false")) == len(terms.to_polars("false")) == 0
    assert terms.get([], columns="**").to_scipy(dimension=4).shape == (0, 4)
    with pytest.raises(InvalidArgument, match="index 3"):
        terms.get(1, columns="**").to_scipy(dimension=3)


def test_dictionaries_beside_dense_vectors_stay_json(db: Database) -> None:
    assert stored(db.create("bare", VECTORS)) == VECTORS
    data = {"vector": DENSE, "counts": VECTORS, "terms": sparse.csr_array(DENSE)}
    row = db.create("both", data).get(2, columns="**")[0]
    assert (row["counts"], row["terms"]) == ({"0": 3}, {0: 3})


def test_columns_come_and_go(db: Database) -> None:
    dense = Vector(4, "l2")
    for _ in range(2):
        both = db.create("both", vector=dense, columns={"a": SparseVector()}, exist_ok=True)
    with pytest.raises(AlreadyExists, match="element"):
        db.create("both", columns={"a": SparseVector(element="f16")}, exist_ok=True)
    both.insert({"id": range(3), "vector": DENSE, "a": VECTORS})
    both.add_column("b", SparseVector(element="f16"))
    both.update({"id": 1, "b": {0: 0.1}})
    assert both.search({0: 1}, vector_column="b").scores[0] == np.float16(0.1)
    with pytest.raises(InvalidArgument, match="a, b"):
        both.search({0: 1})
    with pytest.raises(InvalidArgument, match="`b` is sparse"):
        both.search(DENSE[0], vector_column="b")
    assert db.apply("both", vector=dense)["changes"] == []
    both.drop_column("b")
    assert list(both.search({0: 1}).ids) == [2]
    db.apply("both", vector=dense, drop_columns=True)
    assert both.describe()["sparse"] is None


@pytest.mark.parametrize(
    "vector",
    [
        *({index: 1} for index in (-1, 2**32, 1.5, "dog")),
        *({1: value} for value in ("1", None, np.nan, 1e39, 1j)),
        {"indices": [1, 1], "values": [1, 2]},
        {"indices": [1], "values": [1, 2]},
        [0.5, 1.0],
        sparse.csr_array(DENSE),
    ],
)
def test_a_misfit_is_refused_with_its_id(terms: Collection, vector: object) -> None:
    with pytest.raises(InvalidArgument, match="id 8"):
        terms.insert({"id": [7, 8], "vector": [{1: 1}, vector]})
    with pytest.raises(InvalidArgument):
        terms.search(vector)


def test_scipy_is_optional(db: Database, terms: Collection) -> None:
    program = f"""
import sys, vicinal
sys.modules["scipy"] = None
terms = vicinal.connect("{db.address}")["terms"]
terms.insert({{1: 2}}, ids=1)
print(terms.search({{1: 1}}, columns="**"))
"""
    assert "{1: 2.0}" in subprocess.check_output([sys.executable, "-P", "-c", program], text=True)
