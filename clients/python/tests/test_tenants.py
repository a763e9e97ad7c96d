"""Collections with a shard key, whose tenants have the same ids."""

import asyncio
import pickle

import pandas as pd
import pytest
from langchain_core.embeddings import DeterministicFakeEmbedding

import vicinal
from vicinal.langchain import VicinalVectorStore

ROWS = {
    "id": [1, 2, 1, 2, 3],
    "org": ["a", "a", "b", "b", "b"],
    "vector": [[at, 0.5] for at in range(5)],
    "n": [10, 11, 12, 13, 14],
}


@pytest.fixture
def docs(db: vicinal.Database) -> vicinal.Collection:
    return db.create("docs", pd.DataFrame(ROWS), shard_key="org", shards=2)


def test_ids_are_named_with_their_tenant(docs: vicinal.Collection) -> None:
    assert list(docs.get([1, 3], key="b")["n"]) == [12, 14]
    with pytest.raises(vicinal.InvalidArgument, match="shard key"):
        docs.get(1)
    with pytest.raises(vicinal.InvalidArgument, match="the shard key `org` cannot be"):
        docs.get(1, key=1.5)  # type: ignore[arg-type]
    assert docs.insert([[9, 9], [8, 8]], ids=[2, 3], key="a") == (1, 0, [2])
    assert docs.update({"id": [1, 1, 9], "org": ["a", "b", "a"], "n": [0, 1, 2]}) == (0, 2, [9])
    assert docs.update({"id": 2, "n": 5}, key="b").updated == 1
    assert docs.delete([2, 3], key="a") == 2
    assert docs.delete(filter="id = 2", key="a") == 0
    left = docs.to_pandas(columns="n")[["org", "id", "n"]].values.tolist()
    assert left == [["a", 1, 0], ["b", 1, 1], ["b", 2, 5], ["b", 3, 14]]


def test_answers_across_tenants_have_their_keys(docs: vicinal.Collection) -> None:
    hits = docs.search([0, 0], 3)
    assert [(hit["org"], hit["id"]) for hit in hits] == [("a", 1), ("a", 2), ("b", 1)]
    assert docs.search([0, 0], filter="org = 'b'").columns == ["id", "score"]
    assert sorted(docs.map()["org"]) == ROWS["org"]


def test_tenants_are_listed_copied_and_dropped(
    db: vicinal.Database, docs: vicinal.Collection
) -> None:
    copy = db.create("copy", docs.to_pandas(), shard_key="org")
    assert [tenant[:2] for tenant in copy.tenants()] == [("a", 2), ("b", 3)]

    async def drop() -> list[object]:
        async with vicinal.connect_async(db.address) as own:
            dropped = await own["copy"].drop_tenant("b")
            return [dropped, dropped.copies, len(await own["copy"].tenants())]

    assert asyncio.run(drop()) == [3, (1, 1, False), 1]
    with pytest.raises(vicinal.AlreadyExists, match="shard key `org`"):
        db.create("copy", shard_key="n", exist_ok=True)
    with pytest.raises(vicinal.InvalidArgument, match=r"\(1, 'a'\) comes twice"):
        db.create("twice", ROWS | {"org": ["a"] * 5}, shard_key="org")


def test_a_tenant_comes_back(db: vicinal.Database, docs: vicinal.Collection) -> None:
    snapshot = db.create_snapshot()["id"]
    docs.drop_tenant("b")
    assert db.restore_tenant("latest", docs.name, "b")["rows"] == 3
    assert list(docs.get([1, 3], key="b")["n"]) == [12, 14]
    with pytest.raises(vicinal.InvalidArgument, match="has no users"):
        db.restore_snapshot(snapshot, everything=True, access=True)
    db.delete_snapshot(snapshot)


def test_a_write_tells_its_copies_and_stays_a_tuple_of_three(db: vicinal.Database) -> None:
    vector = vicinal.Vector(1, "l2")
    points = db.create("points", vector=vector, replication="sync", sync_wait_ms=50)
    written = pickle.loads(pickle.dumps(points.insert([[1]], ids=[1])))
    assert (written, written.copies, written.pending) == ((1, 0, []), (1, 1, False), 0)
    changes = db.apply("points", vector=vector, replication="async")["changes"]
    assert changes == [{"field": "replication", "from": "sync", "to": "async"}]


def test_a_store_takes_the_tenant_from_the_metadata(db: vicinal.Database) -> None:
    columns = {"text": str, "metadata": dict, "org": str}
    db.create("docs", vector=vicinal.Vector(4, "l2"), columns=columns, id=str, shard_key="org")
    store = VicinalVectorStore(DeterministicFakeEmbedding(size=4), database=db, collection="docs")
    store.add_texts(["x", "y"], [{"org": "a"}, {"org": "b"}], ids=["1", "1"])
    assert [it.page_content for it in store.similarity_search("x", filter={"org": "b"})] == ["y"]
    store.delete(["1"], key="b")
    assert [tenant.key for tenant in store.collection.tenants()] == ["a"]
