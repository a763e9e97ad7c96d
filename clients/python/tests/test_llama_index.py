"""The LlamaIndex store, inside an index and against LlamaIndex's own filters."""

from typing import Any

import pytest
from llama_index.core import Document, MockEmbedding, VectorStoreIndex
from llama_index.core.schema import TextNode
from llama_index.core.vector_stores.types import (
    FilterCondition,
    FilterOperator,
    MetadataFilter,
    MetadataFilters,
    VectorStoreQuery,
)
from llama_index.core.vector_stores.utils import build_metadata_filter_fn

from vicinal import Database
from vicinal.llama_index import VicinalVectorStore

METADATA: dict[str, dict[str, Any]] = {
    "a": {"n": 1, "tags": ["x", "y"], "title": "A (big) lake", "doc_id": "mine"},
    "b": {"n": 2, "tags": ["y"], "title": "Lake"},
    "c": {"n": 3, "tags": [], "title": ""},
    "d": {},
}
TESTS: list[tuple[str, str, Any]] = [
    *(("n", operator, 2) for operator in ("==", "!=", "<", "<=", ">", ">=")),
    ("n", "in", [1, 3]),
    ("n", "nin", [1]),
    ("doc_id", "==", "mine"),
    ("tags", "contains", "x"),
    ("tags", "any", ["x", "y"]),
    ("tags", "all", ["x", "y"]),
    ("tags", "is_empty", None),
    ("title", "text_match", "(big) l"),
    ("title", "text_match_insensitive", "LAKE"),
    ("title", "is_empty", None),
]


@pytest.fixture
def store(db: Database) -> VicinalVectorStore:
    store = VicinalVectorStore(db, metric="l2")
    store.add(
        [
            TextNode(id_=key, text=key, extra_info=METADATA[key], embedding=[x])
            for x, key in enumerate(METADATA)
        ]
    )
    return store


@pytest.mark.parametrize(("key", "operator", "value"), TESTS)
def test_filters_agree_with_llama_index(
    store: VicinalVectorStore, key: str, operator: str, value: Any
) -> None:
    filters = MetadataFilters(
        filters=[MetadataFilter(key=key, operator=FilterOperator(operator), value=value)]
    )
    passing = list(filter(build_metadata_filter_fn(METADATA.__getitem__, filters), METADATA))
    assert store.query(VectorStoreQuery([0], 9, filters=filters)).ids == passing
    store.delete_nodes(filters=MetadataFilters(filters=[filters], condition=FilterCondition.NOT))
    assert sorted(node.node_id for node in store.get_nodes()) == passing


async def test_nodes_come_back_whole(store: VicinalVectorStore) -> None:
    assert (await store.aquery(VectorStoreQuery([0], 2))).similarities == [1, 0.5]
    [node] = await store.aget_nodes(["a"])
    assert (node.get_content(), node.metadata) == ("a", METADATA["a"])
    await store.aclear()
    assert store.get_nodes() == []


def test_an_index_inserts_retrieves_and_deletes(db: Database) -> None:
    index = VectorStoreIndex.from_vector_store(VicinalVectorStore(db), MockEmbedding(embed_dim=4))
    assert index.as_retriever().retrieve("water") == []
    index.insert(Document(text="lake", id_="1"))
    index.insert(Document(text="river", id_="2"))
    index.delete_ref_doc("1")
    assert [found.text for found in index.as_retriever().retrieve("water")] == ["river"]
