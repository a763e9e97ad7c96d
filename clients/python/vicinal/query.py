"""The stages of a search. A tree of them goes where a search takes its vector.

both = Fuse(Text("dogs", name="bm25"), Nearest(vector, weight=2), depth=50)
docs.search(both).stages["bm25"]
"""

from collections.abc import Iterable
from typing import Literal, Unpack

from ._data.values import is_many, shown
from ._names import check_keywords
from .errors import InvalidArgument
from .types import Fusion, StageOptions

__all__ = ["Fuse", "Nearest", "Stage", "Text"]


class Stage:
    """The base of `Text`, `Nearest` and `Fuse`. All three take these options.

    name: its name in `Hits.stages`. By default that of its column or text index, or "fuse".
    weight: its weight as an input of `Fuse`, by default 1.
    depth: the rows that it hands up, by default 100, or `k` if that is more. The depth of the top
        stage is the default for the others.
    filter, parameters: a condition for this stage and its inputs.
    radius: the score at which its rows end.
    """

    def __init__(self, inputs: object, options: StageOptions) -> None:
        check_keywords(options, StageOptions.__annotations__)
        if options.get("depth") == 0:
            raise InvalidArgument("`depth` cannot be 0; a stage hands up at least one row")
        self.inputs: list[Stage] = []
        self.options = options
        for stage in inputs if is_many(inputs) else [inputs]:
            if not isinstance(stage, Stage):
                raise InvalidArgument(
                    f"an input is a `Text`, a `Nearest` or a `Fuse`, not {shown(stage)}"
                )
            self.inputs.append(stage)

    def __repr__(self) -> str:
        fields = {**vars(self), **self.options, "inputs": None, "options": None}
        given = {key: it for key, it in fields.items() if it is not None and it is not False}
        parts = [f"{key}={shown(value)}" for key, value in given.items()]
        inputs = [f"inputs={self.inputs}"] if self.inputs else []
        return f"{type(self).__name__}({', '.join(parts + inputs)})"


class Text(Stage):
    """Ranks rows by the words of a text, with BM25.

    index: the text index, if not the default one.
    min_words: how many of the different words a row needs, or "all". By default 1.
    syntax: read `"a phrase"`, `+must` and `-not`. Otherwise no character has a meaning.
    scope: a filter of the rows that are found and that count in the statistics, such as a
        tenant's. It shares `parameters` with `filter`.
    inputs: score only the rows of these stages.
    """

    def __init__(
        self,
        text: str,
        *,
        index: str | None = None,
        min_words: int | Literal["all"] | None = None,
        syntax: bool = False,
        scope: str | None = None,
        inputs: Stage | Iterable[Stage] = (),
        **options: Unpack[StageOptions],
    ) -> None:
        super().__init__(inputs, options)
        self.text = text
        self.index = index
        self.min_words = min_words
        self.syntax = syntax
        self.scope = scope


class Nearest(Stage):
    """Finds the rows nearest to a dense or a sparse vector.

    column: by default the default vector column, or the only sparse column for a sparse vector.
    min_recall, effort, exact: how hard to try, if not as the search says. Give at most one.
    inputs: score only the rows of these stages, exactly.
    """

    def __init__(
        self,
        vector: object,
        *,
        column: str | None = None,
        min_recall: float | None = None,
        effort: int | None = None,
        exact: bool = False,
        inputs: Stage | Iterable[Stage] = (),
        **options: Unpack[StageOptions],
    ) -> None:
        super().__init__(inputs, options)
        if (min_recall is not None) + (effort is not None) + bool(exact) > 1:
            raise InvalidArgument("give only one of `min_recall`, `effort` and `exact`")
        self.vector = vector
        self.column = column
        self.min_recall = min_recall
        self.effort = effort
        self.exact = exact


class Fuse(Stage):
    """Adds up the scores of its inputs by weight. A row that an input lacks counts 0 there.

    method: "rrf" takes 1 / (`rrf_k` + rank), where `rrf_k` is 60 by default. "min_max" stretches
        each input's scores to 0..1, and "dbsf" their mean ± 3 standard deviations. "arctan" is
        the weighted ranker of Milvus.
    """

    def __init__(
        self,
        *inputs: Stage,
        method: Fusion = "rrf",
        rrf_k: float | None = None,
        **options: Unpack[StageOptions],
    ) -> None:
        super().__init__(inputs, options)
        self.method: Fusion = method
        self.rrf_k = rrf_k
