"""The LangChain store, under LangChain's own test suite and a few more cases."""

import operator
import random
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from pathlib import Path
from typing import Any

import pandas as pd
import pytest
from langchain_core.embeddings import DeterministicFakeEmbedding
from langchain_tests.integration_tests.vectorstores import VectorStoreIntegrationTests

import vicinal
from vicinal import Database, InvalidArgument
from vicinal.langchain import VicinalVectorStore

MODEL = DeterministicFakeEmbedding(size=8)
ODD_KEY = "it's a.b\\ {x}"


@pytest.mark.filterwarnings("ignore:nothing is found")
class TestStandardSuite(VectorStoreIntegrationTests):
    @pytest.fixture
    def vectorstore(self, db: Database) -> VicinalVectorStore:
        return VicinalVectorStore(self.get_embeddings(), database=db)


def chain(db: Database, *metadatas: Any) -> VicinalVectorStore:
    """A store with the texts a, b, c and so on."""
    texts = [chr(ord("a") + n) for n in range(len(metadatas))]
    return VicinalVectorStore.from_texts(texts, MODEL, metadatas, database=db)


def found(store: VicinalVectorStore, filter: object = None) -> str:
    hits = store.similarity_search("a", 100, filter=filter)
    return "".join(sorted(hit.page_content for hit in hits))


@pytest.fixture
def store(db: Database) -> VicinalVectorStore:
    return chain(
        db,
        {"n": 1, ODD_KEY: "y", "state": "draft", "tags": ["x", "y"], "author": {"name": "x"}},
        {"n": 2, "state": "final", "tags": ["y"], "author": "nobody", "page": 1, "ok": True},
        {"n": 3, "tags": "x", "author.name": "y", "page": "iv", "ok": 1, "title": "5% Lake"},
    )


FILTERS: list[tuple[dict[str, Any], str]] = [
    ({"n": [1, 3]}, "ac"),
    ({ODD_KEY: "y"}, "a"),
    ({ODD_KEY: None}, "bc"),
    ({"$or": [{"n": {"$gt": 1, "$lt": 3}}, {"n": 1}]}, "ab"),
    ({"$or": []}, ""),
    ({"state": {"$ne": "draft"}}, "bc"),
    ({"state": {"$nin": ["draft", "x"]}}, "bc"),
    ({"state": {"$ne": None}}, "ab"),
    ({"state": {"$in": ["draft", None]}}, "ac"),
    ({"state": {"$in": []}}, ""),
    ({"page": {"$ne": 1}}, "ac"),
    ({"page": {"$in": [1, "iv"]}}, "bc"),
    ({"page": {"$gte": 1}}, "b"),
    ({"ok": True}, "b"),
    ({"tags": "x"}, "ac"),
    ({"tags": {"$in": ["y", "z"]}}, "ab"),
    ({"tags": {"$eq": ["y"]}}, "b"),
    ({"tags": {"$contains": "y"}}, "ab"),
    ({"author.name": "x"}, "a"),
    ({"author.name": {"$exists": True}}, "ac"),
    ({"author": {"name": {"$in": ["x"]}}}, "a"),
    ({"author": "nobody"}, "b"),
    ({"n": {"$between": [2, Decimal(3)]}}, "bc"),
    ({"n": {"$lt": 2**70}}, "abc"),
    ({"title": {"$like": "_\\% L%"}}, "c"),
    ({"title": {"$like": "%lake"}}, ""),
    ({"title": {"$ilike": "%lake"}}, "c"),
]


def test_a_filter_and_its_opposite_divide_the_documents(store: VicinalVectorStore) -> None:
    for filter, texts in FILTERS:
        assert found(store, filter) == texts, filter
        assert set(found(store, {"$not": filter})) == set("abc") - set(texts), filter
    assert found(store, {}) == found(store, {"$and": []}) == "abc"
    assert found(store, "text = 'c'") == "c"


@pytest.mark.parametrize("test", [{"$gt": None}, {"gt": 1}, {"$near": 1}, object(), {"$like": 1}])
def test_a_refused_filter_names_its_key(store: VicinalVectorStore, test: object) -> None:
    with pytest.raises(InvalidArgument, match="`page`"):
        found(store, {"page": test})


def test_a_delete_needs_a_test(store: VicinalVectorStore) -> None:
    empty: list[Any] = [
        {},
        {"$and": []},
        {"$and": [{}]},
        {"n": {}},
        {"$not": {"$or": []}},
        None,
        "",
    ]
    for filter in [*empty, {"$or": [{"n": 1}, {"$and": []}]}]:
        with pytest.raises(InvalidArgument):
            store.delete(filter=filter)
    store.delete([])
    store.delete(filter={"$or": []})
    assert found(store) == "abc"
    store.delete(filter={"$and": [{"state": {"$ne": "draft"}}, {}]})
    assert found(store) == "a"


@pytest.mark.parametrize("seed", range(3))
def test_times_are_compared_as_moments(db: Database, seed: int) -> None:
    draw = random.Random(seed)

    def moment() -> datetime:
        step = draw.choice([timedelta(hours=5), timedelta(minutes=1), timedelta(microseconds=333)])
        return datetime(2025, 1, 1, tzinfo=UTC) + step * draw.randrange(-6, 7)

    def spelled(at: datetime) -> object:
        zoned = at.astimezone(timezone(timedelta(minutes=15 * draw.randrange(-48, 57))))
        return draw.choice([zoned, zoned, at.replace(tzinfo=None), pd.Timestamp(zoned)])

    moments = [moment() for _ in range(20)]
    others = [{"at": date(2025, 1, 1)}, {"at": "2025-01-01 00:00Z"}, {"at": "soon"}, {"at": pd.NaT}]
    store = chain(db, *({"at": spelled(at)} for at in moments), *others)
    moments += [datetime(2025, 1, 1, tzinfo=UTC)] * 2
    for name in ("eq", "lt", "lte", "gt", "gte"):
        holds, bound = getattr(operator, name.replace("te", "e")), draw.choice(moments)
        texts = "".join(chr(ord("a") + n) for n, at in enumerate(moments) if holds(at, bound))
        assert found(store, {"at": {f"${name}": spelled(bound)}}) == texts, (name, bound)
    always = [datetime.min.replace(tzinfo=UTC), datetime.max.replace(tzinfo=UTC)]
    assert len(found(store, {"at": {"$between": always}})) == len(moments)


def test_metadata_and_ids_come_from_a_frame(db: Database) -> None:
    frame = pd.DataFrame({"key": [0, 7], "price": [1.5, None], "path": Path("/a")})
    store = VicinalVectorStore(MODEL, database=db)
    metadatas: Any = frame.to_dict("records")
    assert store.add_texts(pd.Series(["a", "b"]), metadatas, ids=frame["key"]) == ["0", "7"]
    assert store.get_by_ids(["7"])[0].metadata == {"key": 7, "price": None, "path": "/a"}
    assert found(store, {"path": Path("/a"), "price": float("nan")}) == "b"


def test_more_texts_than_fit_an_answer_are_read_by_id(db: Database) -> None:
    store, texts = (
        VicinalVectorStore(MODEL, database=db),
        [it * 2**22 for it in "abcdefghijklmnopq"],
    )
    ids = store.add_embeddings(texts, [[1.0]] * len(texts))
    assert [document.page_content for document in store.get_by_ids(ids)] == texts


class AsyncOnly(DeterministicFakeEmbedding):
    def embed_documents(self, texts: list[str]) -> list[list[float]]:
        raise AssertionError

    def embed_query(self, text: str) -> list[float]:
        raise AssertionError

    async def aembed_documents(self, texts: list[str]) -> list[list[float]]:
        return MODEL.embed_documents(texts)

    async def aembed_query(self, text: str) -> list[float]:
        return MODEL.embed_query(text)


def test_a_misfit_is_refused_before_it_is_embedded(db: Database) -> None:
    store = VicinalVectorStore(AsyncOnly(size=8), database=db)
    misfits: list[tuple[Any, Any]] = [("b\ud835", {}), (None, {}), ("a", {"x": object()})]
    for text, metadata in misfits:
        with pytest.raises(InvalidArgument, match="id 'k'"):
            store.add_texts([text], [metadata], ids=["k"])


async def test_every_kind_of_connection_stores_its_writes(db: Database) -> None:
    for n, database in enumerate([vicinal.connect_async(db.address), db.address]):
        store = await VicinalVectorStore.afrom_texts(
            ["a", "b"], AsyncOnly(size=8), ids=["1", "2"], database=database, collection=f"c{n}"
        )
        await store.adelete(["2"])
        assert len(db[f"c{n}"]) == len(store.collection) == 1
        for kind in ("similarity", "mmr", "similarity_score_threshold"):
            assert [hit.id for hit in await store.asearch("a", kind)] == ["1"]
    with pytest.raises(InvalidArgument, match="give an address"):
        VicinalVectorStore(MODEL, database=db["c0"])  # type: ignore[arg-type]


def test_a_store_stands_over_any_collection(db: Database) -> None:
    frame = {"body": ["a", "b"], "year": [2020, None], "tags": [["x"], []]}
    db.create("own", frame | {"emb": MODEL.embed_documents(["a", "b"])})
    with pytest.raises(InvalidArgument, match="text_column.*body"):
        found(VicinalVectorStore(MODEL, database=db, collection="own"))
    store = VicinalVectorStore(MODEL, database=db, collection="own", text_column="body")
    store.add_embeddings([("c", MODEL.embed_query("c"))], metadatas=[{"year": 2024}], ids=["5"])
    [(hit, score)] = store.similarity_search_with_score_by_vector(MODEL.embed_query("a"), 1)
    assert (hit.id, hit.metadata, score) == ("0", {"year": 2020, "tags": ["x"]}, 1)
    assert [found(store, it) for it in ({"year": {"$ne": 2020}}, {"tags": "x"})] == ["bc", "a"]
    with pytest.raises(InvalidArgument, match="did you mean `year`"):
        found(store, {"yaer": 1})
    with pytest.raises(InvalidArgument, match="no column for the key `other`"):
        store.add_texts(["d"], [{"other": 1}], ids=["6"])
    store.delete(["5", "no number"])
    assert found(store) == "ab"
    with pytest.warns(RuntimeWarning, match="`onw`"):
        assert found(VicinalVectorStore(MODEL, database=db, collection="onw")) == ""


def test_retrievers(store: VicinalVectorStore) -> None:
    def texts(search_type: str, **options: object) -> list[str]:
        retriever = store.as_retriever(search_type=search_type, search_kwargs=options)
        return [found.page_content for found in retriever.invoke("a")]

    store.add_texts(["a"])
    assert texts("similarity_score_threshold", score_threshold=0.9) == ["a", "a"]
    assert len(set(texts("mmr", k=2, lambda_mult=0.1))) == 2
