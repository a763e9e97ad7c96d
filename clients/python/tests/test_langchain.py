"""The LangChain store, under LangChain's own test suite and a few more cases."""

from typing import Any

import pytest
from langchain_core.embeddings import DeterministicFakeEmbedding
from langchain_tests.integration_tests.vectorstores import VectorStoreIntegrationTests

from vicinal import Database
from vicinal.langchain import VicinalVectorStore

ODD_KEY = "it's a.b\\ {x}"


class TestStandardSuite(VectorStoreIntegrationTests):
    @pytest.fixture
    def vectorstore(self, db: Database) -> VicinalVectorStore:
        return VicinalVectorStore(self.get_embeddings(), database=db)


@pytest.fixture
def store(db: Database) -> VicinalVectorStore:
    metadatas: list[dict[str, Any]] = [{"n": 1, ODD_KEY: "y"}, {"n": 2}, {"n": 3}]
    return VicinalVectorStore.from_texts(
        list("abc"), DeterministicFakeEmbedding(size=32), metadatas, database=db
    )


@pytest.mark.parametrize(
    ("filter", "texts"),
    [
        ({}, "abc"),
        ({"n": [1, 3]}, "ac"),
        ({ODD_KEY: "y"}, "a"),
        ({ODD_KEY: None}, "bc"),
        ({"$or": [{"n": {"$gt": 1, "$lt": 3}}, {"n": 1}]}, "ab"),
        ("text = 'c'", "c"),
    ],
)
def test_filters(store: VicinalVectorStore, filter: object, texts: str) -> None:
    assert {found.page_content for found in store.similarity_search("a", filter=filter)} == set(
        texts
    )


def test_retrievers(store: VicinalVectorStore) -> None:
    def texts(search_type: str, **options: object) -> list[str]:
        retriever = store.as_retriever(search_type=search_type, search_kwargs=options)
        return [found.page_content for found in retriever.invoke("a")]

    store.add_texts(["a"])
    assert texts("similarity_score_threshold", score_threshold=0.9) == ["a", "a"]
    assert len(set(texts("mmr", k=2, lambda_mult=0.1))) == 2
