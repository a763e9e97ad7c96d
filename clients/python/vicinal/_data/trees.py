"""Trees of stages on their way to the server."""

from __future__ import annotations

import copy
import re
from typing import Any

from ..errors import InvalidArgument
from ..query import Diverse, Formula, Fuse, Nearest, Recommend, Rerank, Stage, Text
from ..types import Message, SearchOptions
from .embedder import is_blank
from .encoding import checked_ids, ids_message, key_message, numbers, vectors_message
from .multi import checked_matrix, multi_message
from .schema import Schema
from .sparse import Entries, entries, is_sparse, sparse_message
from .values import MISFITS, filter_message, is_many, parameter_names, shown, used_by
from .words import query_text

_DEPTH_DEFAULT = 100
_LOOSE = ("typos", "prefix")


def is_tree(vector: object) -> bool:
    """Whether something in the place of a vector is sent as a tree."""
    return isinstance(vector, (Stage, str)) or is_sparse(vector)


def top_stage(vector: object, text: str | None, options: SearchOptions) -> Stage:
    weight, depth, model = options.get("text_weight"), options.get("depth"), options.get("rerank")
    # No model is asked about nothing.
    is_blank_sentence = isinstance(vector, str) and is_blank(vector) and has_page(options)
    if (is_blank_sentence or vector is None) and is_blank(text) and has_page(options):
        return Text("")
    given = [name for name in ("fuse", "text_weight") if options.get(name) is not None]
    if is_blank_sentence:
        vector = None
    elif given and (vector is None or text is None):
        raise InvalidArgument(f"`{given[0]}` goes with both a vector and `text`")
    if vector is None and text is not None:
        stage: Stage = Text(text)
    else:
        stage = vector if isinstance(vector, Stage) else Nearest(vector)
        if text is not None:
            stage = Fuse(stage, Text(text, weight=weight), method=options.get("fuse") or "rrf")
    if model is not None:
        question = vector if isinstance(vector, str) and is_blank(text) else text or None
        if question is None:
            raise InvalidArgument("`rerank` needs a question: `text`, a sentence, or a `Rerank`")
        return Rerank(question, stage, model=model, depth=depth)
    if depth is not None:
        if depth == 0:
            raise InvalidArgument("`depth` cannot be 0; a stage must return at least one row")
        stage = copy.copy(stage)
        stage.options = stage.options | {"depth": depth}
    return stage


def has_page(options: SearchOptions) -> bool:
    """Whether the matches are counted or ordered."""
    return any(options.get(name) for name in ("total", "facets", "count_groups", "order_by"))


def stage_filters(stage: Stage) -> list[object]:
    """The texts of one stage that may have parameters."""
    own = stage.expression if isinstance(stage, Formula) else getattr(stage, "scope", None)
    return [stage.options.get("filter"), own]


def dense_message(vector: object, column: str | None, schema: Schema) -> Message:
    """The message of one dense vector, or of the list of them that a `MultiVector` column takes."""
    if vector is None:
        raise InvalidArgument(
            f"expected a vector of numbers, not {shown(vector)}; `text=` searches by words"
        )
    array = numbers(vector)
    is_list = array.ndim > 1 and (array.size != array.shape[-1] or not schema.vectors)
    if schema.multi and (column in schema.multi if column else is_list or not schema.vectors):
        multi = schema.multi[column] if column else schema.multi_column()
        try:
            # Models give a batch of one.
            array = array[0] if array.ndim == 3 and len(array) == 1 else array
            return multi_message([checked_matrix(array, multi)])
        except ValueError as error:
            raise InvalidArgument(str(error)) from None
    if array.size != array.shape[-1]:
        raise InvalidArgument(
            f"expected one vector, not the shape {array.shape}; `search_batch` takes many"
        )
    return vectors_message(array, schema.vector(column))


def lasting(vectors: Message) -> Message:
    """Later pages must not see changes of the caller's array."""
    return vectors | {"packed": bytes(vectors["packed"])} if "packed" in vectors else vectors


class Tree:
    """A tree's message, about how many bytes it takes, and the sum of its stages' depths."""

    def __init__(self, top: Stage, hit_count: int, options: SearchOptions, schema: Schema) -> None:
        self._options, self._schema = options, schema
        self._depth = max(_DEPTH_DEFAULT, hit_count, top.options.get("depth") or 0)
        self.size = self.row_count = self.sentence_count = 0
        self.text_columns: list[str] = []
        self.is_loose = False
        """Whether words may be mistyped or begun. An older server would ignore that."""
        self.is_later = has_page(options) or bool(options.get("snippets"))
        """Whether it needs feature level 16."""
        self.reranks: list[tuple[Rerank, Message]] = []
        """The stages whose model runs here, with their messages."""
        self.shared_names: set[str] = set()
        """The parameters of the search that its stages use."""
        self.message = self._stage(top)

    def _stage(self, stage: Stage) -> Message:
        message: Message = dict(stage.options)
        filter, parameters = message.pop("filter", None), message.pop("parameters", None)
        scope = stage.scope if isinstance(stage, Text) else None
        second = stage.expression if isinstance(stage, Formula) else scope
        shared = used_by(stage_filters(stage), self._options.get("parameters"))
        self.shared_names |= shared.keys()
        parameters = shared | dict[str, object](parameters or ())
        message["filter"] = self._filter(filter, parameters, second)
        if isinstance(stage, Text):
            message["text"] = self._text(stage) | {"scope": self._filter(scope, parameters, filter)}
        elif isinstance(stage, Nearest):
            message["nearest"] = self._nearest(stage)
        elif isinstance(stage, Fuse):
            message["fuse"] = {"method": stage.method, "rrf_k": stage.rrf_k}
        elif isinstance(stage, Recommend):
            message["recommend"] = self._recommend(stage)
        elif isinstance(stage, Formula):
            message["formula"] = {"expression": self._filter(second, parameters, filter)}
        elif isinstance(stage, Diverse):
            searched = self._options.get("vector_column")
            column = stage.column or (searched if searched in self._schema.vectors else None)
            message["diverse"] = {"column": column, "diversity": stage.diversity}
        elif isinstance(stage, Rerank):
            message["rerank"] = self._rerank(stage)
        self.row_count += max(self._depth, message.get("depth") or 0)
        return message | {"inputs": [self._stage(it) for it in stage.inputs]}

    def _filter(self, text: object, parameters: Any, other: object) -> Message | None:
        """Leaves out the parameters that only the stage's other filter uses."""
        if parameters and other is not None:
            foreign = parameter_names(other) - parameter_names(text)
            parameters = {name: it for name, it in parameters.items() if name not in foreign}
        message = filter_message(text, parameters)
        self.size += len(repr(message))
        return message

    def _text(self, stage: Text) -> Message:
        text, index = query_text(stage.text), stage.index or self._options.get("text_index")
        self.size += len(text.encode())
        self.text_columns += [column["name"] for column in self._schema.text(index)["columns"]]
        least = stage.min_words
        if least is None:
            least = "all" if self._options.get("all_words") else self._options.get("min_words")
        self.is_later |= isinstance(least, str) and least != "all"
        loose = {name: getattr(stage, name) or self._options.get(name) for name in _LOOSE}
        self.is_loose |= any(loose.values())
        return {
            "text": text,
            "index": index,
            "syntax": stage.syntax or self._options.get("syntax"),
            **loose,
            **_words_needed(least),
        }

    def _rerank(self, stage: Rerank) -> Message:
        message: Message = {"question": query_text(stage.question), "columns": stage.columns}
        self.size, self.is_later = self.size + len(message["question"].encode()), True
        if isinstance(stage.model, str) and "/" not in stage.model:
            return message | {"model": stage.model}
        self.reranks.append((stage, message))
        return message

    def _nearest(self, stage: Nearest) -> Message:
        column = stage.column or self._options.get("vector_column")
        message: Message = {"column": column, "params": _params(stage)}
        if isinstance(stage.vector, str):
            self.size += len((text := query_text(stage.vector)).encode())
            self.sentence_count += 1
            self._schema.embedded_column(column)
            return message | {"text": text}
        if is_sparse(stage.vector):
            return message | {"vector": self._sparse([stage.vector], column)}
        vector = lasting(dense_message(stage.vector, column, self._schema))
        self.size += len(vector.get("multi", vector)["packed"])
        return message | {"vector": vector}

    def _sparse(self, vectors: list[object], column: str | None) -> Message:
        self._schema.sparse_column(column)
        checked: list[Entries] = []
        for vector in vectors:
            try:
                checked.append(entries(vector))
            except MISFITS as error:
                raise InvalidArgument(
                    f"a sparse vector cannot be {shown(vector)}: {error}"
                ) from None
        self.size += sum(8 * len(values) for _, values in checked)
        return sparse_message(checked)

    def _recommend(self, stage: Recommend) -> Message:
        column = stage.column or self._options.get("vector_column")
        return {
            "column": column,
            "positive": self._examples(stage.like, column),
            "negative": self._examples(stage.unlike, column),
            "method": stage.method,
            "key": None if stage.key is None else key_message(stage.key, self._schema),
            "skip_missing": stage.skip_missing,
            "params": _params(stage),
        }

    def _examples(self, given: list[object], column: str | None) -> Message | None:
        def is_vector(example: object) -> bool:
            return is_many(example) or is_sparse(example) or isinstance(example, bytes)

        vectors = list(filter(is_vector, given))
        message: Message = {}
        if ids := checked_ids([it for it in given if not is_vector(it)], self._schema):
            message["ids"] = ids_message(ids, self._schema)
            self.size += len(repr(ids))
        if any(map(is_sparse, vectors)):
            message["vectors"] = self._sparse(vectors, column)
        elif vectors:
            array = numbers([numbers(vector) for vector in vectors])
            if array.ndim != 2:
                raise InvalidArgument(f"an example is one vector, not the shape {array.shape[1:]}")
            message["vectors"] = lasting(vectors_message(array, self._schema.vector(column)))
            self.size += len(message["vectors"]["packed"])
        return message or None


def _params(stage: Nearest | Recommend) -> Message | None:
    own = {"min_recall": stage.min_recall, "effort": stage.effort, "exact": stage.exact or None}
    return {name: value for name, value in own.items() if value is not None} or None


def _words_needed(least: int | str | None) -> Message:
    if not isinstance(least, str):
        return {"min_words": least}
    if least == "all":
        return {"all_words": True}
    if not (share := re.fullmatch(r"(\d+) ?%", least)):
        raise InvalidArgument(f'`min_words` is a number, "75%" or "all", not {shown(least)}')
    return {"min_percent": int(share[1])}
