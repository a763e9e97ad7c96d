"""A vector store for LlamaIndex. It needs the extra `llama-index`."""

import asyncio
from collections.abc import Sequence
from typing import Any, cast

from llama_index.core.indices.query import embedding_utils
from llama_index.core.schema import BaseNode
from llama_index.core.vector_stores.types import (
    BasePydanticVectorStore,
    MetadataFilters,
    VectorStoreQuery,
    VectorStoreQueryMode,
    VectorStoreQueryResult,
)
from pydantic import PrivateAttr

from ._blocking import Collection, Database
from ._conditions import ALWAYS, Condition, all_of
from ._documents import Connection, Documents, Entry, Keys, Names, Selection
from ._llama_filter import condition
from ._llama_nodes import COLUMNS, entry_of, node_of
from .errors import InvalidArgument
from .types import Message, Metric

_MMR_PREFETCH_FACTOR = 4


class VicinalVectorStore(BasePydanticVectorStore):
    """Nodes in a collection. Queries take the effort options of `Collection.search`.

    In a collection without a column for metadata, the other scalar columns are the metadata.
    """

    _documents: Documents = PrivateAttr()

    def __init__(
        self,
        database: Connection = None,
        *,
        collection: str = "llama_index",
        metric: Metric = "cosine",
        text_column: str = "text",
        metadata_column: str = "metadata",
        vector_column: str | None = None,
    ) -> None:
        super().__init__(stores_text=True)
        names = Names(text_column, metadata_column, vector_column)
        self._documents = Documents(database, collection, metric, names, COLUMNS)

    @classmethod
    def class_name(cls) -> str:
        return "VicinalVectorStore"

    @property
    def client(self) -> Database:
        return self._documents.database

    @property
    def collection(self) -> Collection:
        """The collection of the nodes. A new one exists from the first write on."""
        return self._documents.collection

    def add(self, nodes: Sequence[BaseNode], **kwargs: Any) -> list[str]:
        self._documents.upsert([entry_of(node) for node in nodes])
        return [node.node_id for node in nodes]

    def get_nodes(
        self, node_ids: list[str] | None = None, filters: MetadataFilters | None = None
    ) -> list[BaseNode]:
        if node_ids is not None and filters is None:
            return [node_of(entry) for entry in self._documents.get(node_ids)]
        return [node_of(entry) for entry in self._documents.where(_selection(filters, node_ids))]

    def delete(self, ref_doc_id: str, **delete_kwargs: Any) -> None:
        self._documents.delete(None, _selection(None, None, [ref_doc_id]), {})

    def delete_nodes(
        self,
        node_ids: list[str] | None = None,
        filters: MetadataFilters | None = None,
        **delete_kwargs: Any,
    ) -> None:
        if filters and filters.filters:
            self._documents.delete(None, _selection(filters, node_ids), {})
        elif node_ids:
            self._documents.delete(node_ids, None, {})

    def clear(self) -> None:
        self._documents.delete(None, None, {"filter": "true"})

    def query(self, query: VectorStoreQuery, **kwargs: Any) -> VectorStoreQueryResult:
        # A retriever passes empty lists when it means no restriction.
        selection = _selection(query.filters, query.node_ids or None, query.doc_ids or None)
        if query.mode == VectorStoreQueryMode.DEFAULT:
            k = query.similarity_top_k
            entries = self._documents.search(query.query_embedding, k, selection, kwargs)
        elif query.mode == VectorStoreQueryMode.MMR:
            entries = self._diverse(query, selection, kwargs)
        else:
            raise InvalidArgument(f"the store has the modes default and mmr, not {query.mode}")
        return VectorStoreQueryResult(
            nodes=[node_of(entry) for entry in entries],
            similarities=[entry.similarity for entry in entries],
            ids=[entry.id for entry in entries],
        )

    def _diverse(
        self, query: VectorStoreQuery, selection: Selection, given: Message
    ) -> list[Entry]:
        vector, k = query.query_embedding, query.similarity_top_k
        threshold = given.pop("mmr_threshold", query.mmr_threshold)
        factor = given.pop("mmr_prefetch_factor", _MMR_PREFETCH_FACTOR)
        fetched = max(k, given.pop("mmr_prefetch_k", int(k * factor)))
        entries = self._documents.search(vector, fetched, selection, given | {"columns": "**"})
        choose = cast(Any, embedding_utils).get_top_k_mmr_embeddings
        vectors = [entry.vector for entry in entries]
        scores, places = choose(vector, vectors, similarity_top_k=k, mmr_threshold=threshold)
        pairs = zip(list[int](places), scores, strict=True)
        return [entries[place]._replace(similarity=float(score)) for place, score in pairs]

    # The base class would run the methods above on the event loop, and block it.

    async def async_add(self, nodes: Sequence[BaseNode], **kwargs: Any) -> list[str]:
        return await asyncio.to_thread(self.add, nodes, **kwargs)

    async def aget_nodes(
        self, node_ids: list[str] | None = None, filters: MetadataFilters | None = None
    ) -> list[BaseNode]:
        return await asyncio.to_thread(self.get_nodes, node_ids, filters)

    async def adelete(self, ref_doc_id: str, **delete_kwargs: Any) -> None:
        await asyncio.to_thread(self.delete, ref_doc_id)

    async def adelete_nodes(
        self,
        node_ids: list[str] | None = None,
        filters: MetadataFilters | None = None,
        **delete_kwargs: Any,
    ) -> None:
        await asyncio.to_thread(self.delete_nodes, node_ids, filters)

    async def aclear(self) -> None:
        await asyncio.to_thread(self.clear)

    async def aquery(self, query: VectorStoreQuery, **kwargs: Any) -> VectorStoreQueryResult:
        return await asyncio.to_thread(self.query, query, **kwargs)


def _selection(
    filters: MetadataFilters | None, ids: list[str] | None, documents: list[str] | None = None
) -> Selection:
    def build(keys: Keys) -> Condition:
        of_ids = ALWAYS if ids is None else keys.has_id(ids)
        of_filters = condition(filters, keys) if filters else ALWAYS
        if documents is None:
            return of_ids & of_filters
        return all_of([of_ids, of_filters, keys.column("document").is_among(documents)])

    return build
