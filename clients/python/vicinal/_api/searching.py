"""Searches for the nearest rows."""

from collections.abc import AsyncGenerator, Mapping
from typing import Any, Unpack

from .._data.encoding import numbers, vectors_message
from .._data.frames import column_values
from .._data.rows import Hits
from .._data.schema import Schema
from .._data.values import filter_message, is_array
from .._names import check_keywords, listed
from ..errors import InvalidArgument
from ..types import Message, SearchOptions
from .handles import CollectionHandle, remote_of

_OPTIONS = SearchOptions.__annotations__

# A request for many vectors stays well below the limits on messages and on time.
_BATCH_QUERIES = 1024
_BATCH_HITS = 16_384
_BATCH_ELEMENTS = 1 << 20


async def search(
    self: CollectionHandle, vector: object, k: int = 10, **options: Unpack[SearchOptions]
) -> Hits:
    """Finds the `k` rows nearest to a vector.

    columns: the columns to return. "*" is all scalar columns, and "**" adds vectors.
    filter, parameters: a condition like "price < {most}", and the values of its parameters.
    min_recall, effort, exact: how hard to try. Give at most one.
    radius, inner_radius: the scores at which hits end and begin.
    group_by, group_size: find `k` groups by a column, with so many rows each.
    offset: how many of the nearest rows to skip.
    vector_column: the column to search, if not the default one.
    allow_cached, partial_ok: accept an answer from the result cache, or an incomplete one.
    consistency, balance: as in `connect`, for this search.
    """
    remote, request = remote_of(self), _request(k, options)

    async def attempt(schema: Schema) -> Hits:
        request["vector"] = _query(vector, request, schema)
        answer = await remote.call("Search/Search", request)
        return Hits(answer["hits"], answer, schema, _key_type(request, schema))

    return await remote.with_schema(attempt)


async def search_batch(
    self: CollectionHandle, vectors: object, k: int = 10, **options: Unpack[SearchOptions]
) -> list[Hits]:
    """Searches for each of any number of vectors. It takes the options of `search`."""
    remote, request, given = (
        remote_of(self),
        _request(k, options),
        column_values("vectors", vectors),
    )
    if not len(given):
        return []
    queries = numbers(given if is_array(given) else [numbers(vector) for vector in given])
    if queries.ndim != 2:
        raise InvalidArgument(f"expected a vector in each row, not the shape {queries.shape}")
    hits_each = (k + request.get("offset", 0)) * (request.get("group_size") or 1)
    fitting = min(_BATCH_HITS // max(hits_each, 1), _BATCH_ELEMENTS // max(queries.shape[1], 1))
    step = max(1, min(_BATCH_QUERIES, int(fitting)))

    async def attempt(schema: Schema) -> list[Hits]:
        column, key_type = schema.vector(request.get("vector_column")), _key_type(request, schema)
        found: list[Hits] = []
        for start in range(0, len(queries), step):
            request["vectors"] = vectors_message(queries[start : start + step], column)
            answer = await remote.call("Search/SearchBatch", request)
            found += [Hits(hits, answer, schema, key_type) for hits in answer.pop("results")]
        if len(found) != len(queries):
            raise InvalidArgument("the column's dimension has changed; search again")
        return found

    return await remote.with_schema(attempt)


async def search_pages(
    self: CollectionHandle, vector: object, k: int = 100, **options: Unpack[SearchOptions]
) -> AsyncGenerator[Hits, None]:
    """Yields pages of `k` rows, nearest first, until there are no more."""
    remote, request = remote_of(self), _request(k, options)
    schema = await remote.fresh_schema()
    request |= {"vector": _query(numbers(vector).copy(), request, schema), "cursor": b""}
    while True:
        answer = await remote.call("Search/Search", request)
        if (hits := Hits(answer["hits"], answer, schema, None)) or hits.missing_rows:
            yield hits
        if not answer["next"]:
            return
        request["cursor"] = answer["next"]


async def explain(
    self: CollectionHandle,
    vector: object,
    k: int = 10,
    *,
    analyze: bool = False,
    **options: Unpack[SearchOptions],
) -> Message:
    """Returns a search's plan for each segment. `analyze` also runs and measures it."""
    remote, request = remote_of(self), _request(k, options)
    request |= remote.fields | {"vector": _query(vector, request, await remote.fresh_schema())}
    return dict(
        await remote.channel.call("Search/Explain", {"search": request, "analyze": analyze})
    )


def _request(k: int, options: Mapping[str, Any]) -> Message:
    request: Message = {"k": k}
    if not options:
        return request
    check_keywords(options, _OPTIONS)
    params: Message = {}
    for name, value in options.items():
        if value is None or value is False or name in ("filter", "parameters"):
            continue
        if name in ("min_recall", "effort", "exact", "allow_cached"):
            params[name] = value
        elif name in ("partial_ok", "consistency", "balance"):
            request.setdefault("options", {})[name] = value
        else:
            request[name] = listed(value) if name == "columns" else value
    if len(params) - ("allow_cached" in params) > 1:
        raise InvalidArgument("give only one of `min_recall`, `effort` and `exact`")
    request["params"] = params or None
    request["filter"] = filter_message(options.get("filter"), options.get("parameters"))
    return request


def _query(vector: object, request: Message, schema: Schema) -> Message:
    array = numbers(vector)
    if array.size != array.shape[-1]:
        raise InvalidArgument(
            f"expected one vector, not the shape {array.shape}; `search_batch` takes many"
        )
    return vectors_message(array, schema.vector(request.get("vector_column")))


def _key_type(request: Message, schema: Schema) -> str | None:
    return schema.scalar(request["group_by"])["type"] if request.get("group_by") else None
