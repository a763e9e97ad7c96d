"""How the vector stores search by words, and fuse that with vectors."""

import contextlib
from collections.abc import Mapping
from typing import Any, NamedTuple

from ._api.handles import remote_of
from ._blocking import Collection, run
from ._data.declaration import SparseVector, TextIndex
from ._data.languages import language_name
from ._data.schema import Schema
from ._data.values import is_many, shown
from ._names import suggestion
from ._warning import warn
from .errors import AlreadyExists, InvalidArgument
from .query import Fuse, Nearest, Stage, Text
from .types import Fusion

_RRF_K = 60
# With the names in the stores of Milvus.
_METHODS: dict[str, Fusion] = {
    "rrf": "rrf",
    "min_max": "min_max",
    "dbsf": "dbsf",
    "arctan": "arctan",
    "weighted": "arctan",
    "RRFRanker": "rrf",
    "WeightedRanker": "arctan",
}


class Ranker(NamedTuple):
    """A fusion. Each pair has the figure of the vector first, then that of the words."""

    method: Fusion = "rrf"
    rrf_k: float = _RRF_K
    weights: tuple[float, float] = (1, 1)
    depths: tuple[int | None, int | None] = (None, None)

    def fuse(self, nearest: Stage, words: Stage) -> Fuse:
        """Scales the weights for scores from 0 to 1, which the frameworks' thresholds expect."""
        is_rrf = self.method == "rrf"
        scale = (self.rrf_k + 1 if is_rrf else 1) / sum(self.weights)
        inputs: list[Stage] = []
        for stage, weight, depth in zip((nearest, words), self.weights, self.depths, strict=True):
            if weight:
                stage.options.update({"weight": weight * scale, "depth": depth})
                inputs.append(stage)
        return Fuse(*inputs, method=self.method, rrf_k=self.rrf_k if is_rrf else None)


def ranker(name: str | None, given: Mapping[str, Any] | None) -> Ranker:
    name, params = name or "rrf", dict(given or {})
    if name not in _METHODS:
        raise InvalidArgument(f"there is no ranker `{name}`; {suggestion(name, _METHODS)}")
    rrf_k, stated = params.pop("k", _RRF_K), params.pop("weights", (1, 1))
    if params:
        raise InvalidArgument(f"a ranker takes `k` and `weights`, not `{min(params)}`")
    weights = [float(weight) for weight in stated] if is_many(stated) else []
    if len(weights) != 2 or min(weights) < 0 or not sum(weights) > 0:
        raise InvalidArgument(
            f"the weights cannot be {shown(stated)}; give one for the vector and one for the words, "
            "neither below 0 and not both 0"
        )
    return Ranker(_METHODS[name], rrf_k, (weights[0], weights[1]))


class Question(NamedTuple):
    """A search by words, which a `vector` makes hybrid."""

    words: object
    """A text, or the sparse vector that a model made of it."""
    vector: object = None
    ranker: Ranker = Ranker()


class Wording(NamedTuple):
    """What a store searches words in: a text index, or the sparse column of a model."""

    text_column: str
    text_index: str | None
    language: str | None
    sparse_column: str | None
    adds_index: bool
    switch: str
    """The argument that makes the store add the index."""

    def complete(self, collection: Collection, schema: Schema) -> Schema:
        """Gives a collection the index or the column that it lacks."""
        if self.sparse_column and self.sparse_column not in schema.sparse:
            with contextlib.suppress(AlreadyExists):
                collection.add_column(self.sparse_column, SparseVector())
            if count := collection.count():
                warn(
                    f"the {count:,} texts in `{collection.name}` have no sparse vectors; "
                    "add them again, or the sparse model will not find them"
                )
        elif self.adds_index and self._found_index(schema) is None:
            collection.add_text_index(*self.new_index(), exist_ok=True)
        else:
            return schema
        return run(remote_of(collection).fresh_schema())

    def new_index(self) -> tuple[str, TextIndex]:
        return self.text_index or self.text_column, TextIndex(
            self.text_column, language=self.language
        )

    def stage(self, question: Question, schema: Schema) -> Stage:
        words: Stage
        if not isinstance(question.words, str):
            words = Nearest(question.words, column=self.sparse_column)
        elif index := self._found_index(schema):
            words = Text(question.words, index=index)
        else:
            named = f"`{self.text_index}`" if self.text_index else f"of `{self.text_column}`"
            raise InvalidArgument(
                f"`{schema.spec['name']}` has no text index {named}; "
                f"a store with `{self.switch}` and without a sparse model adds one"
            )
        if question.vector is None:
            return words
        return question.ranker.fuse(Nearest(question.vector), words)

    def _found_index(self, schema: Schema) -> str | None:
        """The named index, or one that has the texts. The default index comes first."""

        def fits(name: str) -> bool:
            columns = (column["name"] for column in schema.texts[name]["columns"])
            return name == self.text_index if self.text_index else self.text_column in columns

        names = sorted(filter(fits, schema.texts), key=lambda name: name != schema.default_text)
        for name in names:
            if not self.language or schema.texts[name]["language"] == language_name(self.language):
                return name
        if names:
            raise InvalidArgument(
                f"the text index `{names[0]}` has the language {schema.texts[names[0]]['language']}, "
                f"not {self.language}; drop it, or name a new one by `text_index`"
            )
        return None
