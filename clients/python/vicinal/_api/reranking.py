"""Scores the rows of a `Rerank` stage by a model that runs in the client."""

import functools
import os
from typing import Any

from .._channel import AsyncChannel
from .._data.embedder import called, joined_text
from .._data.encoding import ids_message, numbers
from .._data.rows import Rows
from .._data.schema import Schema
from .._data.trees import Tree
from .._data.values import is_many, shown
from .._lazy import np
from ..errors import InvalidArgument
from ..onnx import Reranker
from ..query import Rerank
from ..types import Message
from .handles import Remote

_loaded: Any = functools.lru_cache(maxsize=2)(Reranker)


async def add_scores(remote: Remote, request: Message, tree: Tree, schema: Schema) -> None:
    """Asks for the rows to score, and puts their scores into the tree's message."""
    for stage, message in tree.reranks:
        answer = await remote.call("Search/Search", request | {"query": tree.message})
        batch: Message = answer["hits"]
        rows = Rows(batch, answer, schema)
        columns = [rows[str(of["name"])].tolist() for of in batch["columns"]]
        texts = [joined_text(values) for values in zip(*columns, strict=True)]
        message["scored"] = {
            "ids": ids_message(rows.ids.tolist(), schema),
            "keys": batch["keys"],
            "scores": await _scores(stage, texts, remote) if texts else [],
        }


async def _scores(stage: Rerank, texts: list[str], remote: Remote) -> list[float]:
    def score(texts: list[str]) -> object:
        model: Any = stage.model
        if isinstance(model, (str, os.PathLike)):
            model = _loaded(stage.model)
        if not callable(model):
            raise InvalidArgument(f"a reranker is a function or a name, not {shown(model)}")
        return model(stage.question, texts)

    answer = await called(score, texts, suspends=isinstance(remote.channel, AsyncChannel))
    scores = numbers(answer if is_many(answer) else []).astype(np.float32)
    if scores.size != len(texts) or not np.isfinite(scores).all():
        raise InvalidArgument(
            f"a reranker returns a finite number for each of its {len(texts):,} texts, "
            f"not {shown(answer)}"
        )
    return list(map(float, scores.ravel()))
