"""The LlamaIndex store, inside an index and against LlamaIndex's own filters."""

import random
from typing import Any

import numpy as np
import pandas as pd
import pytest
from llama_index.core import Document, MockEmbedding, VectorStoreIndex
from llama_index.core.schema import NodeRelationship, TextNode
from llama_index.core.vector_stores.types import (
    FilterCondition,
    FilterOperator,
    MetadataFilter,
    MetadataFilters,
    VectorStoreQuery,
    VectorStoreQueryMode,
)
from llama_index.core.vector_stores.utils import build_metadata_filter_fn

from vicinal import Database, InvalidArgument, connect_async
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
    with pytest.warns(RuntimeWarning, match="`llama_index`"):
        assert index.as_retriever().retrieve("water") == []
    index.insert(Document(text="lake", id_="1"))
    index.insert(Document(text="river", id_="2"))
    index.delete_ref_doc("1")
    assert [found.text for found in index.as_retriever().retrieve("water")] == ["river"]


NUMBERS: list[Any] = [0, 1, 2, 1.0, 1.5, -3]
TEXTS = ["", "x", "y", "iv", "1", "red lake", "Lake", "5%_", "it's", "größe", "a\nb"]
LISTS: list[Any] = [[], ["x"], ["x", "y"], ["lake", "red"], [1], [1, 2], [1.5], [""]]


def expected(filters: MetadataFilters, metadata: dict[str, Any]) -> bool:
    """LlamaIndex's answer. It has no groups within groups, and fails on some pairs of types."""

    def holds(part: Any) -> bool:
        if isinstance(part, MetadataFilters):
            return expected(part, metadata)
        try:
            return build_metadata_filter_fn(lambda _: metadata, MetadataFilters(filters=[part]))("")
        except TypeError:
            return bool(part.operator == FilterOperator.NIN)

    outcomes = [holds(part) for part in filters.filters]
    if filters.condition == FilterCondition.AND or not outcomes:
        return all(outcomes)
    return any(outcomes) == (filters.condition == FilterCondition.OR)


def drawn(draw: random.Random, depth: int) -> MetadataFilters:
    def test() -> MetadataFilter:
        operator = draw.choice(list(FilterOperator))
        choices: list[Any] = [*NUMBERS, *TEXTS, *LISTS, None]
        if operator.value in ("<", "<=", ">", ">="):
            choices = [*NUMBERS, *TEXTS]
        elif operator.value in ("in", "nin", "any", "all"):
            choices = LISTS + (TEXTS if "in" in operator.value else [])
        elif "text_match" in operator.value:
            choices = TEXTS
        return MetadataFilter(key=draw.choice("ab"), operator=operator, value=draw.choice(choices))

    count = draw.choice([0, 1, 1, 1, 1, 2, 3])
    parts = [
        drawn(draw, depth - 1) if draw.random() < 0.2 * depth else test() for _ in range(count)
    ]
    return MetadataFilters(filters=parts, condition=draw.choice(list(FilterCondition)))


@pytest.mark.parametrize("seed", range(3))
def test_any_filter_means_what_llama_index_means(db: Database, seed: int) -> None:
    draw, values = random.Random(seed), [*NUMBERS, *TEXTS, *LISTS, None, True, False, [True, "x"]]
    metadata = {f"{n:02}": {"a": it, "b": draw.choice(values)} for n, it in enumerate(values)}
    metadata["none"] = {}
    store = VicinalVectorStore(db)
    store.add([TextNode(id_=key, extra_info=it, embedding=[1]) for key, it in metadata.items()])
    for _ in range(300):
        filters = drawn(draw, 2)
        passing = [key for key in metadata if expected(filters, metadata[key])]
        assert sorted(node.node_id for node in store.get_nodes(filters=filters)) == passing, filters


def test_a_delete_needs_a_test(store: VicinalVectorStore) -> None:
    empty = MetadataFilters(filters=[])
    store.delete_nodes(filters=empty)
    with pytest.raises(InvalidArgument, match="no test"):
        store.delete_nodes(filters=MetadataFilters(filters=[empty]))
    store.delete_nodes(["a"], MetadataFilters(filters=[empty]))
    assert len(store.collection) == 3


def test_text_and_metadata_have_the_whole_limit_each(db: Database) -> None:
    long = '"' * (2**21 - 200)
    document = Document(text="a" * 2**22, extra_info={"long": long, "n": 1}, embedding=[1, 2])
    chunk = TextNode(text="b" * 2**22, extra_info={"n": 1.0, "long": long}, embedding=[1, 2])
    for kind in (NodeRelationship.SOURCE, NodeRelationship.NEXT, NodeRelationship.PREVIOUS):
        chunk.relationships[kind] = document.as_related_node_info()
    store = VicinalVectorStore(connect_async(db.address))
    whole, part = store.get_nodes(store.add([document, chunk]))
    assert (whole.get_content(), whole.metadata) == (document.text, document.metadata)
    assert part.to_json() == chunk.model_copy(update={"embedding": None}).to_json()


def test_missing_values_are_null(db: Database) -> None:
    metadata = {"at": pd.NaT, "price": np.nan, "n": np.int64(1), "list": [pd.NA]}
    store = VicinalVectorStore(db)
    [node] = store.get_nodes(store.add([TextNode(extra_info=metadata, embedding=[1])]))
    assert node.metadata == {"at": None, "price": None, "n": 1, "list": [None]}


def test_a_store_stands_over_any_collection_and_finds_diverse_nodes(db: Database) -> None:
    db.create("own", {"body": ["a", "b"], "year": [1, 2], "vector": [[1, 0.1], [1, 0.11]]})
    store = VicinalVectorStore(db, collection="own", text_column="body")
    store.add([TextNode(id_="2", text="c", extra_info={"year": 3}, embedding=[1, -0.5])])
    result = store.query(VectorStoreQuery([1, 0], 2, mode=VectorStoreQueryMode.MMR))
    assert [(node.get_content(), node.metadata) for node in result.nodes or []] == [
        ("a", {"year": 1}),
        ("c", {"year": 3}),
    ]
    with pytest.raises(InvalidArgument, match="no column `document`"):
        store.delete("a")
