"""Trees of stages on their way to the server."""

from __future__ import annotations

import re
from typing import Any

from ..errors import InvalidArgument
from ..query import Fuse, Nearest, Stage, Text
from ..types import Message, SearchOptions
from .encoding import numbers, vectors_message
from .schema import Schema
from .sparse import entries, is_sparse, sparse_message
from .values import MISFITS, filter_message, shown
from .words import query_text

_DEPTH_DEFAULT = 100


def is_tree(vector: object) -> bool:
    """Whether something in the place of a vector is sent as a tree."""
    return isinstance(vector, Stage) or is_sparse(vector)


def top_stage(vector: object, text: str | None) -> Stage:
    if vector is None and text is not None:
        return Text(text)
    stage = vector if isinstance(vector, Stage) else Nearest(vector)
    return stage if text is None else Fuse(stage, Text(text))


def dense_message(vector: object, column: str | None, schema: Schema) -> Message:
    if vector is None or isinstance(vector, str):
        raise InvalidArgument(
            f"expected a vector of numbers, not {shown(vector)}; `text=` searches by words"
        )
    array = numbers(vector)
    if array.size != array.shape[-1]:
        raise InvalidArgument(
            f"expected one vector, not the shape {array.shape}; `search_batch` takes many"
        )
    return vectors_message(array, schema.vector(column))


class Tree:
    """A tree's message, about how many bytes it takes, and the sum of its stages' depths."""

    def __init__(self, top: Stage, hit_count: int, options: SearchOptions, schema: Schema) -> None:
        self._options, self._schema = options, schema
        self._depth = max(_DEPTH_DEFAULT, hit_count, top.options.get("depth") or 0)
        self.size = self.row_count = 0
        self.text_columns: list[str] = []
        self.message = self._stage(top)

    def _stage(self, stage: Stage) -> Message:
        message: Message = dict(stage.options)
        filter, parameters = message.pop("filter", None), message.pop("parameters", None)
        scope = stage.scope if isinstance(stage, Text) else None
        message["filter"] = self._filter(filter, parameters, scope)
        if isinstance(stage, Text):
            message["text"] = self._text(stage) | {"scope": self._filter(scope, parameters, filter)}
        elif isinstance(stage, Nearest):
            message["nearest"] = self._nearest(stage)
        elif isinstance(stage, Fuse):
            message["fuse"] = {"method": stage.method, "rrf_k": stage.rrf_k}
        self.row_count += max(self._depth, message.get("depth") or 0)
        return message | {"inputs": [self._stage(it) for it in stage.inputs]}

    def _filter(self, text: object, parameters: Any, other: object) -> Message | None:
        """Leaves out the parameters that only the stage's other filter uses."""
        if parameters and other is not None:
            foreign = _parameter_names(other) - _parameter_names(text)
            parameters = {name: it for name, it in parameters.items() if name not in foreign}
        message = filter_message(text, parameters)
        self.size += len(repr(message))
        return message

    def _text(self, stage: Text) -> Message:
        text, index = query_text(stage.text), stage.index or self._options.get("text_index")
        self.size += len(text.encode())
        self.text_columns += [column["name"] for column in self._schema.text(index)["columns"]]
        needed = {"all_words": True} if stage.min_words == "all" else {"min_words": stage.min_words}
        return {"text": text, "index": index, "syntax": stage.syntax, **needed}

    def _nearest(self, stage: Nearest) -> Message:
        column = stage.column or self._options.get("vector_column")
        if is_sparse(stage.vector):
            self._schema.sparse_column(column)
            try:
                vector = sparse_message([entries(stage.vector)])
            except MISFITS as error:
                raise InvalidArgument(
                    f"a sparse vector cannot be {shown(stage.vector)}: {error}"
                ) from None
            self.size += 8 * len(vector["sparse"]["values"])
        else:
            vector = dense_message(stage.vector, column, self._schema)
            # Later pages must not see changes of the caller's array.
            vector["packed"] = bytes(vector["packed"])
            self.size += len(vector["packed"])
        own = {"min_recall": stage.min_recall, "effort": stage.effort, "exact": stage.exact or None}
        params = {name: value for name, value in own.items() if value is not None}
        return {"column": column, "vector": vector, "params": params or None}


def _parameter_names(filter: object) -> set[str]:
    return set(re.findall(r"\{\s*(\w+)\s*\}", str(filter)))
