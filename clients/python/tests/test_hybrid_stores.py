"""Words and hybrid searches in the stores of LangChain and LlamaIndex."""

from types import SimpleNamespace
from typing import Any

import pytest
from langchain_core.embeddings import Embeddings
from llama_index.core import MockEmbedding, VectorStoreIndex
from llama_index.core.schema import TextNode
from llama_index.core.vector_stores.types import MetadataFilter, MetadataFilters

from vicinal import Database, InvalidArgument
from vicinal.langchain import VicinalVectorStore as ChainStore
from vicinal.llama_index import VicinalVectorStore as LlamaStore

# For "dogs", vectors rank a, b, c, d, and words rank d, b.
TEXTS = {"a": "a puppy", "b": "dogs in parks", "c": "the cat", "d": "dogs"}
VECTORS = [[1.0, 1.0], [1.0, 0.5], [1.0, 0.0], [1.0, -0.5]]


class Model(Embeddings):
    def embed_documents(self, texts: list[str]) -> list[list[float]]:
        return [VECTORS[list(TEXTS.values()).index(text)] for text in texts]

    def embed_query(self, text: str) -> list[float]:
        return VECTORS[0]


def initials(texts: list[str]) -> list[dict[int, float]]:
    """A sparse model that knows only the first letters of words."""
    return [{ord(word[0]): 1 / len(text) for word in text.split()} for text in texts]


def chain(db: Database, model: Model | None, **options: Any) -> ChainStore:
    texts, metadatas = list(TEXTS.values()), [{"key": key} for key in TEXTS]
    return ChainStore.from_texts(texts, model, metadatas, ids=TEXTS, database=db, **options)


def found(store: ChainStore, query: str = "dogs", **options: Any) -> str:
    return "".join(str(it.id) for it in store.as_retriever(search_kwargs=options).invoke(query))


def llama(db: Database, **options: Any) -> LlamaStore:
    store, pairs = LlamaStore(db, **options), zip(TEXTS, VECTORS, strict=True)
    store.add(
        [TextNode(id_=k, text=TEXTS[k], extra_info={"key": k}, embedding=v) for k, v in pairs]
    )
    return store


def retrieved(store: LlamaStore, mode: str, query: str = "dogs", **options: Any) -> str:
    index = VectorStoreIndex.from_vector_store(store, MockEmbedding(2))
    options = {"vector_store_query_mode": mode, "similarity_top_k": 4} | options
    return "".join(it.node_id for it in index.as_retriever(**options).retrieve(query))


async def test_langchain_fuses(db: Database) -> None:
    store = chain(db, Model(), retrieval_mode="hybrid")
    assert found(store) == "bdac"
    assert found(store, retrieval_mode="dense") == found(store, "?") == "abcd"
    assert found(store, retrieval_mode="text") == "db"
    assert found(store, filter={"key": {"$ne": "b"}}) == "dac"
    assert found(store, fetch_k=1) == "ad"
    assert found(store, ranker_type="rrf", ranker_params={"k": 0}) == "dabc"
    assert found(store, ranker_type="weighted", ranker_params={"weights": [0.01, 1]}) == "dbac"
    scored = await store.asimilarity_search_with_relevance_scores("puppy", score_threshold=0.6)
    assert [(it.id, round(score, 6)) for it, score in scored] == [("a", 1)]
    assert await store.asimilarity_search("dogs") == store.similarity_search("dogs")
    assert len(store.max_marginal_relevance_search("dogs", 2)) == 2
    with pytest.raises(InvalidArgument, match="weights"):
        found(store, ranker_params={"weights": [1]})


async def test_langchain_needs_no_model_for_words(db: Database) -> None:
    store = chain(db, None, retrieval_mode="text")
    await store.aadd_texts(["birds"], ids=["e"])
    assert found(store) == "db" and found(store, "birds") == "e"
    first, second = store.similarity_search_with_relevance_scores("dogs dogs dogs")
    assert 1 > first[1] > second[1] > 0
    with pytest.raises(InvalidArgument, match="`embedding`"):
        found(store, retrieval_mode="hybrid")
    with pytest.raises(InvalidArgument, match="`embedding`"):
        chain(db, None, retrieval_mode="hybrid", collection="other")


def test_a_langchain_store_gains_the_index(db: Database) -> None:
    def opened(**options: Any) -> ChainStore:
        return ChainStore(Model(), database=db, retrieval_mode="hybrid", **options)

    old = chain(db, Model())
    with pytest.raises(InvalidArgument, match="retrieval_mode"):
        found(old, retrieval_mode="text")
    new = opened(language="english")
    assert found(new, "dog") == found(opened(), "dog") == "bdac"
    assert found(old) == "abcd" and found(old, retrieval_mode="text") == "db"
    with pytest.raises(InvalidArgument, match="language english"):
        found(opened(language="german"))
    assert found(opened(language="none", text_index="exact"), "dog") == "abcd"
    old.collection.drop_text_index("text")
    old.collection.drop_text_index("exact")
    assert found(new, "dog") == "bdac"


def test_langchain_takes_a_sparse_model(db: Database) -> None:
    model = SimpleNamespace(embed_documents=initials, embed_query=lambda text: initials([text])[0])
    chain(db, Model())
    with pytest.warns(UserWarning, match="4 texts"):
        store = chain(db, Model(), retrieval_mode="hybrid", sparse_embedding=model)
    assert found(store, "ducks") == "bdac"
    alone = chain(db, None, collection="alone", retrieval_mode="sparse", sparse_embedding=model)
    assert found(alone, "ducks") == "db"


def test_llama_index_fuses(db: Database) -> None:
    store = llama(db, enable_hybrid=True)
    assert retrieved(store, "hybrid") == "bdac"
    assert retrieved(store, "default") == retrieved(store, "hybrid", alpha=1) == "abcd"
    assert retrieved(store, "text_search") == retrieved(store, "hybrid", alpha=0) == "db"
    assert retrieved(store, "hybrid", alpha=0.4) == "dabc"
    assert retrieved(store, "sparse", sparse_top_k=1) == "d"
    assert retrieved(store, "hybrid", similarity_top_k=1, sparse_top_k=1, hybrid_top_k=3) == "ad"
    filters = MetadataFilters(filters=[MetadataFilter(key="key", value="b")])
    assert retrieved(store, "hybrid", filters=filters) == "b"
    params = {"weights": [0.01, 1]}
    weighted = LlamaStore(db, hybrid_ranker="WeightedRanker", hybrid_ranker_params=params)
    assert retrieved(weighted, "hybrid") == "dbac"


def test_a_llama_index_store_gains_the_index(db: Database) -> None:
    with pytest.raises(InvalidArgument, match="enable_hybrid"):
        retrieved(llama(db), "hybrid")
    store = LlamaStore(db, enable_sparse=True, language="english")
    assert retrieved(store, "hybrid", "dog") == "bdac"


def test_llama_index_needs_no_dense_vectors(db: Database) -> None:
    store = llama(db, enable_dense=False)
    store.add([TextNode(id_="e", text="birds")])
    assert retrieved(store, "default") == "db" and retrieved(store, "sparse", "birds") == "e"


def test_llama_index_takes_a_sparse_model(db: Database) -> None:
    def encode(texts: list[str]) -> Any:
        return [list(it) for it in initials(texts)], [list(it.values()) for it in initials(texts)]

    model = SimpleNamespace(encode_documents=initials, encode_queries=initials)
    assert retrieved(llama(db, sparse_embedding_function=model), "hybrid", "ducks") == "bdac"
    store = llama(db, collection="other", sparse_doc_fn=encode, sparse_query_fn=encode)
    assert retrieved(store, "sparse", "ducks") == "db"
