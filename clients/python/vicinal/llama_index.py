"""A vector store for LlamaIndex. It needs the extra `llama-index`."""

import asyncio
from collections.abc import Sequence
from typing import Any

from llama_index.core.schema import BaseNode, MetadataMode, TextNode
from llama_index.core.vector_stores import utils
from llama_index.core.vector_stores.types import (
    BasePydanticVectorStore,
    FilterCondition,
    FilterOperator,
    MetadataFilter,
    MetadataFilters,
    VectorStoreQuery,
    VectorStoreQueryMode,
    VectorStoreQueryResult,
)
from pydantic import PrivateAttr

from ._blocking import Database, connect
from ._data.values import is_many
from ._documents import Bindings, Documents
from .errors import InvalidArgument
from .types import Message, Metric

_COLUMNS: dict[str, object] = {"text": str, "metadata": dict, "document": str | None, "node": dict}
_LIST_TESTS = {
    FilterOperator.IN: "{} in {}",
    FilterOperator.NIN: "{} not in {}",
    FilterOperator.ANY: "contains_any({}, {})",
    FilterOperator.ALL: "contains_all({}, {})",
}


class VicinalVectorStore(BasePydanticVectorStore):
    """Nodes in a collection. Queries take the effort options of `Collection.search`."""

    _documents: Documents = PrivateAttr()

    def __init__(
        self,
        database: Database | None = None,
        *,
        collection: str = "llama_index",
        metric: Metric = "cosine",
    ) -> None:
        super().__init__(stores_text=True)
        self._documents = Documents(database or connect(), collection, metric, _COLUMNS)

    @classmethod
    def class_name(cls) -> str:
        return "VicinalVectorStore"

    @property
    def client(self) -> Database:
        return self._documents.database

    def add(self, nodes: Sequence[BaseNode], **kwargs: Any) -> list[str]:
        self._documents.upsert([_row(node) for node in nodes])
        return [node.node_id for node in nodes]

    def get_nodes(
        self, node_ids: list[str] | None = None, filters: MetadataFilters | None = None
    ) -> list[BaseNode]:
        if node_ids is not None and filters is None:
            return [_node(row) for row in self._documents.get(node_ids)]
        return [_node(row) for row in self._documents.where(**_selection(filters, id=node_ids))]

    def delete(self, ref_doc_id: str, **delete_kwargs: Any) -> None:
        self._documents.delete(**_selection(None, document=[ref_doc_id]))

    def delete_nodes(
        self,
        node_ids: list[str] | None = None,
        filters: MetadataFilters | None = None,
        **delete_kwargs: Any,
    ) -> None:
        if filters and filters.filters:
            self._documents.delete(**_selection(filters, id=node_ids))
        elif node_ids:
            self._documents.delete(node_ids)

    def clear(self) -> None:
        self._documents.delete(filter="true")

    def query(self, query: VectorStoreQuery, **kwargs: Any) -> VectorStoreQueryResult:
        if query.mode != VectorStoreQueryMode.DEFAULT:
            raise InvalidArgument(f"the store has only the default query mode, not {query.mode}")
        # A retriever passes empty lists when it means no restriction.
        selection = _selection(
            query.filters, id=query.node_ids or None, document=query.doc_ids or None
        )
        rows = self._documents.search(
            query.query_embedding, query.similarity_top_k, **selection, **kwargs
        )
        return VectorStoreQueryResult(
            nodes=[_node(row) for row in rows],
            similarities=[row["similarity"] for row in rows],
            ids=[row["id"] for row in rows],
        )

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


def _row(node: BaseNode) -> Message:
    metadata = utils.node_to_metadata_dict(node, remove_text=isinstance(node, TextNode))
    return {
        "id": node.node_id,
        "vector": node.get_embedding(),
        "text": node.get_content(MetadataMode.NONE),
        "document": node.ref_doc_id,
        "node": {key: metadata.pop(key) for key in ("_node_content", "_node_type")},
        # LlamaIndex adds keys like `doc_id`. Filters should see the user's own value of these.
        "metadata": metadata | node.model_dump(mode="json", include={"metadata"})["metadata"],
    }


def _node(row: Message) -> BaseNode:
    node = utils.metadata_dict_to_node(row["node"])  # pyright: ignore[reportUnknownMemberType]
    if isinstance(node, TextNode):
        node.set_content(row["text"])
    return node


def _selection(filters: MetadataFilters | None, **allowed: list[str] | None) -> Message:
    bindings = Bindings()
    terms = [
        f"{column} in {bindings.value(ids)}" for column, ids in allowed.items() if ids is not None
    ]
    if filters:
        terms.append(_condition(filters, bindings))
    return {"filter": " and ".join(terms) or None, "parameters": bindings}


def _condition(filter: MetadataFilters | MetadataFilter, bindings: Bindings) -> str:
    if isinstance(filter, MetadataFilter):
        return f"({_test(filter, bindings)})"
    terms = [_condition(part, bindings) for part in filter.filters]
    if not terms:
        return "true"
    if filter.condition == FilterCondition.NOT:
        return f"(not ({' or '.join(terms)}))"
    return f"({(' or ' if filter.condition == FilterCondition.OR else ' and ').join(terms)})"


def _test(filter: MetadataFilter, bindings: Bindings) -> str:
    key, operator, value = bindings.metadata(filter.key), filter.operator, filter.value
    if operator == FilterOperator.IS_EMPTY:
        return f"{key} is null or length({key}) = 0"
    if operator in _LIST_TESTS:
        test = _LIST_TESTS[operator].format(
            key, bindings.value(value if is_many(value) else [value])
        )
    elif operator == FilterOperator.CONTAINS:
        test = f"contains({key}, {bindings.value(value)})"
    elif operator in (FilterOperator.TEXT_MATCH, FilterOperator.TEXT_MATCH_INSENSITIVE):
        flags = "" if operator == FilterOperator.TEXT_MATCH else "(?i)"
        literal = "".join(f"\\x{{{ord(letter):x}}}" for letter in str(value))
        test = f"{key} matches {bindings.value(flags + literal)}"
    else:
        test = f"{key} {operator.value} {bindings.value(value)}"
    # In LlamaIndex a test of a missing key is true or false, never unknown as in SQL.
    if operator in (FilterOperator.NE, FilterOperator.NIN):
        return f"{key} is null or {test}"
    return f"{key} is not null and {test}"
