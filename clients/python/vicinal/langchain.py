"""A vector store for LangChain. It needs the extra `langchain`."""

import uuid
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Self

import numpy as np
from langchain_core.documents import Document
from langchain_core.embeddings import Embeddings
from langchain_core.vectorstores import VectorStore
from langchain_core.vectorstores.utils import maximal_marginal_relevance

from ._blocking import Database, connect
from ._data.values import is_many, is_mapping
from ._documents import Bindings, Documents
from .errors import InvalidArgument
from .types import Message, Metric

_OPERATORS = {
    "$eq": "=",
    "$ne": "!=",
    "$lt": "<",
    "$lte": "<=",
    "$gt": ">",
    "$gte": ">=",
    "$in": "in",
    "$nin": "not in",
}


class VicinalVectorStore(VectorStore):
    """Documents in a collection with the columns `vector`, `text` and `metadata`.

    Searches take the options of `Collection.search`. `filter` can also be a dictionary over
    the metadata, like {"source": "a.pdf", "page": {"$lt": 5}}.
    """

    def __init__(
        self,
        embedding: Embeddings,
        *,
        database: Database | None = None,
        collection: str = "langchain",
        metric: Metric = "cosine",
    ) -> None:
        self._embedding = embedding
        self._documents = Documents(
            database or connect(), collection, metric, {"text": str, "metadata": dict}
        )

    @property
    def embeddings(self) -> Embeddings:
        return self._embedding

    @classmethod
    def from_texts(
        cls,
        texts: list[str],
        embedding: Embeddings,
        metadatas: list[dict[str, Any]] | None = None,
        *,
        ids: list[str] | None = None,
        **kwargs: Any,
    ) -> Self:
        store = cls(embedding, **kwargs)
        store.add_texts(texts, metadatas, ids=ids)
        return store

    def add_texts(
        self,
        texts: Iterable[str],
        metadatas: list[dict[str, Any]] | None = None,
        *,
        ids: list[str] | None = None,
        **kwargs: Any,
    ) -> list[str]:
        texts = list(texts)
        ids = [given or str(uuid.uuid4()) for given in ids or [""] * len(texts)]
        metadatas = metadatas or [{} for _ in texts]
        if not len(texts) == len(ids) == len(metadatas):
            raise InvalidArgument(
                f"there are {len(ids)} ids and {len(metadatas)} metadatas for {len(texts)} texts"
            )
        vectors = self._embedding.embed_documents(texts) if texts else []
        self._documents.upsert(
            [
                {"id": key, "vector": vector, "text": text, "metadata": metadata or {}}
                for key, vector, text, metadata in zip(ids, vectors, texts, metadatas, strict=True)
            ]
        )
        return ids

    def delete(self, ids: list[str] | None = None, **kwargs: Any) -> bool:
        """Deletes by `ids` or by `filter`."""
        self._documents.delete(ids, **_options(kwargs))
        return True

    def get_by_ids(self, ids: Sequence[str], /) -> list[Document]:
        return [_document(row) for row in self._documents.get(ids)]

    def similarity_search(self, query: str, k: int = 4, **kwargs: Any) -> list[Document]:
        return self.similarity_search_by_vector(self._embedding.embed_query(query), k, **kwargs)

    def similarity_search_by_vector(
        self, embedding: list[float], k: int = 4, **kwargs: Any
    ) -> list[Document]:
        return [_document(row) for row in self._search(embedding, k, kwargs)]

    def similarity_search_with_score(
        self, query: str, k: int = 4, **kwargs: Any
    ) -> list[tuple[Document, float]]:
        """Scores are higher for nearer documents. A distance d becomes 1 / (1 + d)."""
        rows = self._search(self._embedding.embed_query(query), k, kwargs)
        return [(_document(row), row["similarity"]) for row in rows]

    def _select_relevance_score_fn(self) -> Callable[[float], float]:
        return lambda similarity: min(1.0, max(0.0, similarity))

    def max_marginal_relevance_search(
        self, query: str, k: int = 4, fetch_k: int = 20, lambda_mult: float = 0.5, **kwargs: Any
    ) -> list[Document]:
        vector = self._embedding.embed_query(query)
        return self.max_marginal_relevance_search_by_vector(
            vector, k, fetch_k, lambda_mult, **kwargs
        )

    def max_marginal_relevance_search_by_vector(
        self,
        embedding: list[float],
        k: int = 4,
        fetch_k: int = 20,
        lambda_mult: float = 0.5,
        **kwargs: Any,
    ) -> list[Document]:
        rows = self._search(embedding, max(k, fetch_k), kwargs | {"columns": "**"})
        vectors = [row["vector"] for row in rows]
        chosen = maximal_marginal_relevance(np.array(embedding), vectors, lambda_mult, k)
        return [_document(rows[place]) for place in chosen]

    def _search(self, vector: list[float], k: int, given: Message) -> list[Message]:
        options = _options(given)
        least = options.pop("score_threshold", None)
        rows = self._documents.search(vector, k, **options)
        return [row for row in rows if least is None or row["similarity"] >= least]


def _document(row: Message) -> Document:
    return Document(id=row["id"], page_content=row["text"], metadata=row["metadata"])


def _options(given: Message) -> Message:
    if not is_mapping(given.get("filter")):
        return dict(given)
    bindings = Bindings()
    return given | {"filter": _condition(given["filter"], bindings) or None, "parameters": bindings}


def _condition(filter: Mapping[str, Any], bindings: Bindings) -> str:
    terms: list[str] = []
    for key, wanted in filter.items():
        if key in ("$and", "$or"):
            parts = [_condition(part, bindings) or "true" for part in wanted]
            terms.append(f" {key[1:]} ".join(parts) or str(key == "$and").lower())
        elif key == "$not":
            raise InvalidArgument("a filter has no `$not`; use `$ne`, `$nin` or a filter text")
        elif wanted is None:
            terms.append(f"{bindings.metadata(key)} is null")
        else:
            tests = wanted if is_mapping(wanted) else {"$in" if is_many(wanted) else "$eq": wanted}
            terms += [_test(key, operator, value, bindings) for operator, value in tests.items()]
    return " and ".join(f"({term})" for term in terms)


def _test(key: str, operator: str, value: object, bindings: Bindings) -> str:
    if operator not in _OPERATORS:
        raise InvalidArgument(f"a filter has no `{operator}`; choose from {', '.join(_OPERATORS)}")
    return f"{bindings.metadata(key)} {_OPERATORS[operator]} {bindings.value(value)}"
