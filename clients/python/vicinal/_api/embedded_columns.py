"""Completes the declaration of a collection that is created with `embed`."""

from __future__ import annotations

import copy
from collections.abc import Iterable
from itertools import zip_longest
from typing import NamedTuple

from .._channel import AsyncChannel
from .._data.declaration import (
    Column,
    Declaration,
    ServerModel,
    SparseVector,
    Vector,
    collection_message,
)
from .._data.embedder import fitted, is_blank, text_column
from .._data.schema import Schema
from .._data.sparse import is_sparse
from .._data.tables import Table
from .._data.words import query_text
from .._names import listed
from .._wheel import column_name
from ..errors import InvalidArgument
from ..types import Metric, Names
from .handles import Remote


class Embedding(NamedTuple):
    """The arguments of `create` that say who embeds what. A function is in the `Remote`."""

    embed: object
    source: Names | None
    column: str | None

    @property
    def model(self) -> ServerModel | None:
        return self.embed if isinstance(self.embed, ServerModel) else None

    @property
    def sources(self) -> list[str]:
        return listed(self.source or (self.model and self.model.source) or ())

    def bare_column(self, declared: Declaration) -> str:
        """The column for texts that come without a name."""
        if self.sources:
            return self.sources[0]
        schema = _schema(declared)
        if schema.embedded:
            return str(schema.embedded_column(None)["embed"]["from"])
        has_strings = any(it["type"] == "string" for it in schema.scalars.values())
        return text_column(schema) if has_strings else "text"

    def with_texts(self, declared: Declaration) -> Declaration:
        """Adds the column of the texts to a declaration that comes without data."""
        for name in self.sources or [self.bare_column(declared)]:
            if column_name(name) not in _schema(declared).scalars:
                declared = _with_column(declared, name, Column(str))
        return declared

    async def with_vectors(
        self, remote: Remote, declared: Declaration, sample: Iterable[Table], metric: Metric | None
    ) -> Declaration:
        """Adds the column of the vectors. A function shows their kind by one text."""
        schema = _schema(declared)
        name = self.column and column_name(self.column)
        if name is None and schema.searched:
            name = schema.any_vector(None)["name"]
        if remote.embedder and name in schema.searched:
            return declared
        named = [schema.scalar(schema.name_of(it))["name"] for it in self.sources]
        source = named or [text_column(schema)]
        texts = [
            next((it for it in row if not is_blank(it)), None)
            for table in sample
            for row in zip_longest(*(table.get(it, [None]) for it in source))
        ]
        name, nullable = name or "vector", any(map(is_blank, texts))
        if name in schema.scalars:
            raise InvalidArgument(f"`{name}` holds no vectors; name a new column by `embed_into`")
        if remote.embedder is None:
            vector = Vector(None, metric or "cosine", nullable=nullable)
            return _with_column(declared, name, self._served(declared, name, source, vector))
        remote.embedder.sources(schema)
        first = [query_text(next((it for it in texts if not is_blank(it)), "text"))]
        suspends = isinstance(remote.channel, AsyncChannel)
        made = await remote.embedder.vectors(first.copy(), are_queries=False, suspends=suspends)
        [own] = fitted(made, first, None, schema)
        if is_sparse(own):
            return _with_column(declared, name, SparseVector(nullable=nullable))
        return _with_column(declared, name, Vector(len(own), metric or "cosine", nullable=nullable))

    def _served(self, declared: Declaration, name: str, source: list[str], new: Vector) -> Vector:
        """The declared column, or the new one, with the server's model."""
        stated = {"vector": declared.get("vector", new), **declared.get("columns", {})}.get(
            name, new
        )
        if not isinstance(stated, Vector) or self.model is None:
            raise InvalidArgument(f"the server's models make dense vectors, and `{name}` has none")
        vector, model = copy.copy(stated), copy.copy(self.model)
        model.source, vector.embed = source, model
        return vector


def has_server_model(declared: Declaration) -> bool:
    columns = [declared.get("vector"), *declared.get("columns", {}).values()]
    return any(isinstance(it, Vector) and it.embed for it in columns)


def _schema(declared: Declaration) -> Schema:
    return Schema(collection_message("", declared, needs_vectors=False))


def _with_column(declared: Declaration, name: str, column: object) -> Declaration:
    whole = declared.copy()
    whole["columns"] = {**declared.get("columns", {}), name: column}
    if name == "vector":
        whole.pop("vector", None)
    return whole
