"""Searches by vectors, by words, and by trees of stages."""

import functools
from collections.abc import AsyncGenerator, Iterable, Iterator, Mapping
from typing import Any, Unpack

from .._data.encoding import checked_ids, ids_message, numbers, vectors_message
from .._data.facets import facet_messages, is_blank_filter
from .._data.frames import column_values
from .._data.multi import is_matrix
from .._data.rows import Hits
from .._data.schema import Schema
from .._data.trees import Tree, dense_message, has_page, is_tree, lasting, top_stage
from .._data.values import Array, Values, filter_message, is_array, parameter_names, used_by
from .._data.words import query_text
from .._lazy import np
from .._names import check_keywords, listed
from ..errors import InvalidArgument
from ..query import Nearest, Recommend, Stage
from ..types import Message, SearchOptions
from . import models
from .embedding import embedded
from .handles import CollectionHandle, Remote, remote_of
from .levels import check_level
from .parts import Parts
from .reranking import add_scores

_OPTIONS = SearchOptions.__annotations__
_OF_STAGES = (
    "filter",
    "parameters",
    "text_index",
    "all_words",
    "syntax",
    "typos",
    "prefix",
    "fuse",
    "min_words",
    "text_weight",
    "depth",
    "rerank",
)
_OF_TREES = frozenset(
    ("depth", "rerank", "text_weight", "total", "facets", "count_groups", "order_by")
)

# A request for many vectors stays well below the limits on messages and on time.
_BATCH_QUERIES = 1024
_BATCH_HITS = 16_384
_BATCH_ELEMENTS = 1 << 20
_BATCH_TREE_BYTES = 4 * _BATCH_ELEMENTS
_BATCH_STAGE_ROWS = 1 << 16
_BATCH_SENTENCES = 128
_SNIPPET_CHARACTERS = 200


async def search(
    self: CollectionHandle,
    vector: object = None,
    k: int = 10,
    *,
    text: str | None = None,
    like: object = None,
    unlike: object = None,
    **options: Unpack[SearchOptions],
) -> Hits:
    """Finds the `k` rows nearest to a vector, or the best ones for a text.

    vector: a dense vector, a sparse one like {7: 0.5} or of scipy, a list of vectors for a
        `MultiVector`, a sentence to embed, or a stage of `vicinal.query`.
    like, unlike: ids of rows to be near to and far from, in place of `vector`. See `Recommend`.
    text: words to rank by, with BM25. With a vector too, both rankings are fused by `fuse`.
    all_words, min_words, syntax, typos, prefix: how the words are read. See `Text`.
    text_weight: the weight of the words in that fusion, where the vector has 1.
    rerank: a model that scores the best rows anew, for `text` or the sentence. See `Rerank`.
    depth: the rows that each search passes on, or with `rerank` those that are scored.
    total, facets: count all matches, and count them by columns, `Facet`s or `Ranges`.
    count_groups: let these count the groups of `group_by`, and not rows.
    order_by: order all matches by keys like "-published" and "score". With these four, a search
        for nothing or for a blank text matches all rows. With the first three, `k` may be 0.
    snippets: return so many characters of each text around the words, as `highlights`.
    highlight: also return the searched texts, and where the words stand in them.
    columns: the columns to return. "*" is all scalar columns, and "**" adds vectors.
    filter, parameters: a condition like "price < {most}", and the values of its parameters.
    min_recall, effort, exact: how hard to try. Give at most one.
    radius, inner_radius: the scores at which hits end and begin.
    group_by, group_size: find `k` groups by a column, with so many rows each.
    offset: how many of the nearest rows to skip.
    vector_column, text_index: the column and the index to search, if not the default one.
    allow_cached, partial_ok: accept an answer from the result cache, or an incomplete one.
    consistency, balance: as in `connect`, for this search.
    """
    remote, request = remote_of(self), _request(k, options)
    is_plain = vector.__class__ in (np.ndarray, list) and like is None and unlike is None
    if not is_plain or text is not None or not _OF_TREES.isdisjoint(options):
        vector = await _sought(remote, (vector, text), (like, unlike), request, options)
        if isinstance(vector, Stage):
            return await _search_tree(remote, vector, request, options)
    if options:
        _check_parameters(request)

    async def attempt(schema: Schema) -> Hits:
        request["vector"] = dense_message(vector, request.get("vector_column"), schema)
        answer = await remote.call("Search/Search", request)
        return Hits(answer["hits"], answer, schema, _key_type(request, schema))

    return await remote.with_schema(attempt)


async def search_batch(
    self: CollectionHandle,
    vectors: object = None,
    k: int = 10,
    *,
    texts: Iterable[str] | None = None,
    **options: Unpack[SearchOptions],
) -> list[Hits]:
    """Searches for each of any number of vectors, sentences, trees or texts, with the options of `search`.

    With both `vectors` and `texts`, each vector is fused with its text.
    """
    remote, request = remote_of(self), _request(k, options)
    if texts is not None:
        tops = await _embedded(remote, _paired(vectors, texts, options), request, options)
        return await _search_trees(remote, tops, request, options)
    given = column_values("vectors", vectors)
    if not len(given):
        return []
    if _wants_tree(options):
        given = [top_stage(it, None, options) for it in given]
        return await _search_trees(
            remote, await _embedded(remote, given, request, options), request, options
        )
    if remote.embedder:
        given = await _embedded(remote, list(given), request, options)
    if _has_trees(given):
        tops = [top_stage(it, None, options) for it in given]
        return await _search_trees(remote, tops, request, options)
    _check_parameters(request)
    queries = numbers(given if is_array(given) else [numbers(vector) for vector in given])
    if queries.ndim != 2:
        raise InvalidArgument(f"expected a vector in each row, not the shape {queries.shape}")
    hits_each = _hit_count(request)
    fitting = min(_BATCH_HITS // max(hits_each, 1), _BATCH_ELEMENTS // max(queries.shape[1], 1))
    step = max(1, min(_BATCH_QUERIES, int(fitting)))

    async def attempt(schema: Schema) -> list[Hits]:
        column, key_type = schema.vector(request.get("vector_column")), _key_type(request, schema)
        found: list[Hits] = []

        async def send(some: Array) -> None:
            request["vectors"] = vectors_message(some, column)
            answer = await remote.call("Search/SearchBatch", request)
            found.extend(Hits(hits, answer, schema, key_type) for hits in answer.pop("results"))

        await Parts(step).send(queries, [1] * len(queries), send)
        if len(found) != len(queries):
            raise InvalidArgument("the column's dimension has changed; search again")
        return found

    return await remote.with_schema(attempt)


async def search_pages(
    self: CollectionHandle,
    vector: object = None,
    k: int = 100,
    *,
    text: str | None = None,
    like: object = None,
    unlike: object = None,
    **options: Unpack[SearchOptions],
) -> AsyncGenerator[Hits, None]:
    """Yields pages of `k` rows, nearest first, until there are no more.

    A tree of several stages ends with the rows that its inputs return, or with `total` with its last
    match. Its pages are taken by `offset`, like those of `like`, so writes between them can shift rows.
    """
    remote, request = remote_of(self), _request(k, options)
    schema = await remote.fresh_schema()
    vector = await _sought(remote, (vector, text), (like, unlike), request, options)
    if isinstance(vector, Stage):
        request = await _with_tree(remote, vector, request, options, schema)
    else:
        _check_parameters(request)
        request["vector"] = lasting(dense_message(vector, request.get("vector_column"), schema))
    top: Message = request.get("query", {})
    if not (top.get("inputs") or "recommend" in top or ("nearest" in top and has_page(options))):
        request["cursor"] = b""
    key_type = _key_type(request, schema)
    while True:
        answer = await remote.call("Search/Search", request)
        if (hits := _hits(answer["hits"], answer, schema, key_type)) or hits.missing_rows:
            yield hits
        if answer["next"]:
            request["cursor"] = answer["next"]
        elif "cursor" not in request and len(answer["hits"]["groups"] or hits) == k:
            request["offset"] = request.get("offset", 0) + k
        else:
            return


async def explain(
    self: CollectionHandle,
    vector: object = None,
    k: int = 10,
    *,
    text: str | None = None,
    like: object = None,
    unlike: object = None,
    analyze: bool = False,
    why: int | str | None = None,
    **options: Unpack[SearchOptions],
) -> Message:
    """Returns a search's plan for each segment. `analyze` also runs and measures it.

    With anything but one dense vector, or with `why`, the plan is in "stages", inputs first.
    `why` is an id. It runs the search, and each stage says how it scores that row or loses it.
    """
    remote, request = remote_of(self), _request(k, options)
    schema = await remote.fresh_schema()
    vector = await _sought(remote, (vector, text), (like, unlike), request, options)
    if why is not None or isinstance(vector, Stage):
        top = vector if isinstance(vector, Stage) else Nearest(vector)
        request = await _with_tree(remote, top, request, options, schema)
    else:
        _check_parameters(request)
        request["vector"] = dense_message(vector, request.get("vector_column"), schema)
    row = None if why is None else ids_message(checked_ids([why], schema), schema)
    explained: Message = {"search": remote.fields | request, "analyze": analyze, "why": row}
    plan: Message = await remote.channel.call("Search/Explain", explained)
    # These bytes are only for nodes, and JSON could not hold them.
    plan.pop("round", None)
    return plan


async def _sought(
    remote: Remote,
    asked: tuple[object, str | None],
    examples: tuple[object, object],
    request: Message,
    options: SearchOptions,
) -> object:
    """Returns the top stage, or one dense vector if that is all."""
    (vector, text), (like, unlike) = asked, examples
    if like is not None or unlike is not None:
        if vector is not None:
            raise InvalidArgument("give either a vector or `like`, which takes vectors too")
        vector = Recommend(like, unlike=unlike)
    if text is not None or _wants_tree(options):
        return (await _embedded(remote, [top_stage(vector, text, options)], request, options))[0]
    [vector] = await _embedded(remote, [vector], request, options)
    return top_stage(vector, None, options) if is_tree(vector) else vector


def _wants_tree(options: Mapping[str, Any]) -> bool:
    return any(options.get(name) not in (None, False, (), []) for name in _OF_TREES)


async def _embedded(
    remote: Remote, sought: list[Any], request: Message, options: SearchOptions
) -> list[Any]:
    """Embeds sentences in the client, and aims the request at the column of their vectors."""
    sought, column = await embedded(remote, sought, options.get("vector_column"))
    request["vector_column"] = options["vector_column"] = column
    return sought


async def _search_tree(
    remote: Remote, top: Stage, request: Message, options: SearchOptions
) -> Hits:
    async def attempt(schema: Schema) -> Hits:
        answer = await remote.call(
            "Search/Search", await _with_tree(remote, top, request, options, schema)
        )
        return _hits(answer["hits"], answer, schema, _key_type(request, schema))

    return await remote.with_schema(attempt)


async def _search_trees(
    remote: Remote, tops: list[Stage], request: Message, options: SearchOptions
) -> list[Hits]:
    async def attempt(schema: Schema) -> list[Hits]:
        hits_each, key_type = _hit_count(request), _key_type(request, schema)
        found, parts = list[Hits](), Parts()

        async def send(shared: Message, trees: list[Tree]) -> None:
            batch = shared | {"queries": [tree.message for tree in trees]}
            answer = await remote.call("Search/SearchBatch", batch)
            found.extend(_hits(hits, answer, schema, key_type) for hits in answer.pop("results"))

        for trees in _batches((Tree(top, hits_each, options, schema) for top in tops), hits_each):
            shared = await _for_trees(remote, request, trees, schema)
            await parts.send(trees, [1 + it.size for it in trees], functools.partial(send, shared))
        return found

    return await remote.with_schema(attempt)


def _has_trees(given: Values) -> bool:
    if isinstance(given[0], str) or is_matrix(given[0]):
        return True
    if is_array(given) and given.dtype.kind != "O":
        return False
    return any(it.__class__ not in (np.ndarray, list) and is_tree(it) for it in given)


def _paired(vectors: object, texts: object, options: SearchOptions) -> list[Stage]:
    words = [query_text(text) for text in column_values("texts", texts)]
    given = [None] * len(words) if vectors is None else column_values("vectors", vectors)
    if len(given) != len(words):
        raise InvalidArgument(f"there are {len(given):,} vectors for {len(words):,} texts")
    return [top_stage(*pair, options) for pair in zip(given, words, strict=True)]


def _batches(trees: Iterable[Tree], hits_each: int) -> Iterator[list[Tree]]:
    batch: list[Tree] = []
    size = row_count = sentences = 0
    for tree in trees:
        size, row_count = size + tree.size, row_count + tree.row_count
        sentences += tree.sentence_count
        is_full = (
            size > _BATCH_TREE_BYTES
            or row_count > _BATCH_STAGE_ROWS
            or sentences > _BATCH_SENTENCES
        )
        if batch and (is_full or (len(batch) + 1) * hits_each > _BATCH_HITS):
            yield batch
            batch, size, row_count, sentences = [], tree.size, tree.row_count, tree.sentence_count
        batch.append(tree)
    if batch:
        yield batch


async def _with_tree(
    remote: Remote, top: Stage, request: Message, options: SearchOptions, schema: Schema
) -> Message:
    tree = Tree(top, _hit_count(request), options, schema)
    return await _for_trees(remote, request, [tree], schema) | {"query": tree.message}


async def _for_trees(
    remote: Remote, request: Message, trees: list[Tree], schema: Schema
) -> Message:
    if request.get("count_groups") or any(it.get("min_max") for it in request.get("facets", ())):
        await check_level(remote, 18)
    elif any(tree.is_later for tree in trees):
        await check_level(remote)
    elif not remote.channel.is_probed and any(tree.is_loose for tree in trees):
        await models.check_server(remote)
    columns: list[str] = request.get("columns", [])
    # Highlights need their texts, to turn ranges of bytes into ranges of characters.
    if request.get("highlight") and not {"*", "**"} & set(columns):
        searched = [name for tree in trees for name in tree.text_columns]
        columns = list(dict.fromkeys(columns + searched))
    request = request | {"vector_column": None, "columns": columns}
    if filter := request.get("filter"):
        shared = {name for tree in trees for name in tree.shared_names}
        foreign = shared - parameter_names(filter["text"] or "")
        own = {name: it for name, it in filter["parameters"].items() if name not in foreign}
        request["filter"] = filter | {"parameters": own} if filter["text"] or own else None
    _check_parameters(request)
    for tree in trees:
        await add_scores(remote, request, tree, schema)
    return request


def _hits(batch: Message, answer: Message, schema: Schema, key_type: str | None) -> Hits:
    if {of["column"] for of in batch["highlights"] if not of["snippet"]} - {
        of["name"] for of in batch["columns"]
    }:
        raise InvalidArgument("the text index has changed; search again")
    return Hits(batch, answer, schema, key_type)


def _request(k: int, options: SearchOptions) -> Message:
    request: Message = {"k": k}
    if not options:
        return request
    check_keywords(options, _OPTIONS)
    params: Message = {}
    parameters, text = options.get("parameters"), options.get("filter")
    for name, value in dict[str, Any](options).items():
        if value is None or value is False or name in _OF_STAGES:
            continue
        if name in ("min_recall", "effort", "exact", "allow_cached"):
            params[name] = value
        elif name in ("partial_ok", "consistency", "balance"):
            request.setdefault("options", {})[name] = value
        elif name == "snippets":
            request["snippet_characters"] = _SNIPPET_CHARACTERS if value is True else value
        elif name == "facets":
            request[name] = facet_messages(value, parameters)
        elif name == "order_by":
            request[name] = [filter_message(it, used_by([it], parameters)) for it in listed(value)]
        else:
            request[name] = listed(value) if name == "columns" else value
    if len(params) - ("allow_cached" in params) > 1:
        raise InvalidArgument("give only one of `min_recall`, `effort` and `exact`")
    request["params"] = params or None
    if parameters:
        others = [it["filter"] for it in request.get("facets", ())] + request.get("order_by", [])
        foreign = {name for it in others if it for name in it["parameters"]} - parameter_names(text)
        parameters = {name: it for name, it in parameters.items() if name not in foreign}
    # A page sends the same arguments whatever its user has chosen.
    if is_blank_filter(text):
        text, parameters = None, None
    elif has_page(options):
        parameters = used_by([text], parameters)
    # Without a text, the parameters must be those of stages.
    request["filter"] = filter_message("" if text is None and parameters else text, parameters)
    return request


def _check_parameters(request: Message) -> None:
    if (filter := request.get("filter")) and not filter["text"] and filter["parameters"]:
        raise InvalidArgument("there are `parameters`, but no filter that uses them")


def _hit_count(request: Message) -> int:
    return int((request["k"] + request.get("offset", 0)) * (request.get("group_size") or 1))


def _key_type(request: Message, schema: Schema) -> str | None:
    name = request.get("group_by")
    return schema.scalar(name)["type"] if name and name.isidentifier() else None
