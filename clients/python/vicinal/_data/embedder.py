"""Turns texts into vectors in the client, by the function that the caller gave as `embed`."""

from __future__ import annotations

import copy
import os
from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import Any, cast

from .._lazy import np
from .._names import listed
from ..errors import InvalidArgument
from ..onnx import Model
from ..types import Embed, Message, Names
from .declaration import ServerModel
from .encoding import numbers, vectors_message
from .frames import column_values
from .multi import checked_matrix
from .schema import Schema
from .sparse import entries, is_scipy, is_sparse
from .values import MISFITS, Values, is_many, is_null, shown

CALL_TEXTS = 64
"""The most texts in one call. Hosted models take at least 96."""

_CONTRACT = "`embed` gets a list of texts, and must return one vector for each"


def is_blank(text: object) -> bool:
    """Such a text gives no vector, as with the server's models."""
    return not text.strip() if isinstance(text, str) else is_null(text)


def joined_text(values: Iterable[Any]) -> str:
    """The text of a row with these values, each a string or a list of them."""
    texts = (text for value in values for text in (value if is_many(value) else [value]))
    return "\n\n".join(text for text in texts if not is_blank(text))


def text_column(schema: Schema) -> str:
    """The column to embed if none is named: `text`, the only one of strings, or the indexed one."""
    strings = [
        name
        for name, column in schema.scalars.items()
        if column["type"] == "string" and not column.get("is_array") and name != schema.shard_key
    ]
    indexed = {column["name"] for index in schema.texts.values() for column in index["columns"]}
    for names in ({"text"}, set(strings), indexed):
        if len(names) == 1 and names <= set(strings):
            return min(names)
    known = f"choose from {', '.join(strings)}" if strings else "no column has strings"
    raise InvalidArgument(f"name the column to embed by `embed_from`; {known}")


class Embedder:
    """A function, the columns of its texts and that of its vectors."""

    def __init__(self, embed: object, source: Names | None, column: str | None) -> None:
        if isinstance(embed, (str, os.PathLike)):
            embed = Model(cast(str, embed))
        if not (callable(embed) or _is_model(embed)):
            raise InvalidArgument(
                f"`embed` cannot be {shown(embed)}; give a function, the name of an ONNX model, "
                "or an object with `embed_documents` and `embed_query`"
            )
        self._embed: Any = embed
        self._sources, self._column = listed(source or ()), column

    @property
    def model(self) -> Model | None:
        return self._embed if isinstance(self._embed, Model) else None

    def or_from(self, sources: list[str]) -> Embedder:
        """Returns one that embeds these columns, unless `embed_from` has named others."""
        other = copy.copy(self)
        other._sources = self._sources or sources
        return other

    def sources(self, schema: Schema) -> list[str]:
        """The names of the columns with the texts."""
        columns = [schema.scalar(schema.name_of(name)) for name in self._sources]
        for name, column in zip(self._sources, columns, strict=True):
            if column["type"] != "string" or column.get("is_array"):
                raise InvalidArgument(f"`embed_from` names `{name}`, which has no strings")
        return [column["name"] for column in columns] or [text_column(schema)]

    def column(self, schema: Schema) -> Message:
        """The column for the vectors."""
        return schema.any_vector(self._column and schema.name_of(self._column))

    async def vectors(self, texts: list[str], *, are_queries: bool, suspends: bool) -> Values:
        """Calls the function once. With `suspends`, it does not block the event loop."""
        if not _is_model(self._embed):
            answer = await called(self._embed, texts, suspends=suspends)
        elif are_queries:
            of_query = self._embed.embed_query
            answer = [await called(of_query, text, suspends=suspends) for text in texts]
        else:
            answer = await called(self._embed.embed_documents, texts, suspends=suspends)
        if not (is_many(answer) or is_scipy(answer)):
            raise InvalidArgument(f"{_CONTRACT}, not {shown(answer)}")
        return column_values("the result of `embed`", answer)

    async def checked(
        self, texts: Sequence[str], schema: Schema, *, are_queries: bool, suspends: bool
    ) -> list[Any]:
        """Returns a vector that fits the column for each of any number of texts."""
        column, found = self.column(schema), list[Any]()
        for start in range(0, len(texts), CALL_TEXTS):
            some = list(texts[start : start + CALL_TEXTS])
            made = await self.vectors(some.copy(), are_queries=are_queries, suspends=suspends)
            found += fitted(made, some, column, schema)
        return found


def embedder(
    embed: Embed | ServerModel | None, source: Names | None, column: str | None
) -> Embedder | None:
    """Reads the arguments `embed`, `embed_from` and `embed_into`."""
    if embed is None and (source or column):
        raise InvalidArgument("`embed_from` and `embed_into` go with `embed`")
    return (
        None if embed is None or isinstance(embed, ServerModel) else Embedder(embed, source, column)
    )


def fitted(made: Values, texts: list[str], column: Message | None, schema: Schema) -> list[Any]:
    """Checks and copies a function's vectors. Without a column, they may be sparse or dense."""
    if len(made) != len(texts) or not (
        is_many(made[0]) or is_sparse(made[0]) or isinstance(made[0], bytes)
    ):
        gave = f"{len(made):,} items like {shown(made[0])}" if len(made) else "nothing"
        raise InvalidArgument(f"{_CONTRACT}; for {len(texts):,} it gave {gave}")
    vectors: list[Any] = []
    for text, vector in zip(texts, made, strict=True):
        try:
            vectors.append(_fitted(vector, column, schema))
        except MISFITS as error:
            raise InvalidArgument(
                f"`embed` gave a wrong vector for {shown(text)}: {error}"
            ) from None
    return vectors


def _fitted(vector: object, column: Message | None, schema: Schema) -> object:
    if is_sparse(vector) if column is None else column["name"] in schema.sparse:
        indexes, values = entries(vector)
        return {"indices": indexes, "values": values}
    array = numbers(vector).copy()
    if not np.isfinite(array).all():
        raise ValueError("it has NaN or infinity")
    if column is not None and column["name"] in schema.multi:
        return checked_matrix(array, column)
    if array.ndim != 1 or not array.size:
        advice = (
            "; pool the vectors of its tokens, or declare a `MultiVector`" if array.size else ""
        )
        raise ValueError(f"it has the shape {array.shape}{advice}")
    if column is not None:
        vectors_message(array, column)
    return array


def _is_model(embed: object) -> bool:
    return hasattr(embed, "embed_documents") and hasattr(embed, "embed_query")


async def called(function: Callable[[Any], object], given: object, *, suspends: bool) -> Any:
    def call() -> object:
        try:
            answer = function(given)
            # A generator does its work when it is read.
            return list(cast(Any, answer)) if hasattr(answer, "__next__") else answer
        except StopIteration as error:
            # A future cannot hold it, and would never be done.
            raise RuntimeError("`embed` raised StopIteration") from error

    if suspends:
        import asyncio

        answer = await asyncio.to_thread(call)
        return await cast(Awaitable[object], answer) if isinstance(answer, Awaitable) else answer
    if hasattr(answer := call(), "__await__"):
        getattr(answer, "close", object)()
        raise InvalidArgument("an async `embed` needs a connection from `connect_async`")
    return answer
