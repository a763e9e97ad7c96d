"""The stages of a search. A tree of them goes where a search takes its vector.

both = Fuse(Text("dogs", name="bm25"), Nearest(vector, weight=2), depth=50)
docs.search(both).stages["bm25"]
"""

from collections.abc import Iterable
from typing import Unpack

from ._data.frames import column_values
from ._data.sparse import is_scipy
from ._data.values import is_many, shown
from ._names import check_keywords, listed
from .errors import InvalidArgument
from .types import Fusion, Key, Names, Recommending, Reranking, StageOptions

__all__ = ["Diverse", "Formula", "Fuse", "Nearest", "Recommend", "Rerank", "Stage", "Text"]


class Stage:
    """The base of all stages, which take these options.

    name: its name in `Hits.stages`. By default that of its column or text index, or of its kind,
        like "fuse".
    weight: its weight as an input of `Fuse`, by default 1.
    depth: the rows that it passes on, by default 100, or `k` if that is more. The depth of the top
        stage is the default for the others.
    filter, parameters: a condition for this stage and its inputs.
    radius: the score at which its rows end.
    """

    def __init__(self, inputs: object, options: StageOptions) -> None:
        check_keywords(options, StageOptions.__annotations__)
        if options.get("depth") == 0:
            raise InvalidArgument("`depth` cannot be 0; a stage must return at least one row")
        self.inputs: list[Stage] = []
        self.options = options
        for stage in inputs if is_many(inputs) else [inputs]:
            if not isinstance(stage, Stage):
                raise InvalidArgument(f"an input is a stage like `Nearest`, not {shown(stage)}")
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
    min_words: how many of the different words a row needs, a share like "75%", or "all". By default 1.
    syntax: read `"a phrase"`, `+must`, `-not`, `prefix*`, `column:word`, `OR` and brackets.
        Otherwise no character has a meaning.
    typos: words of 5 letters allow one edit, and words of 9 letters two.
    prefix: the word at the very end is the beginning of one, as while it is typed.
    scope: a filter of the rows that are found and that count in the statistics, such as a
        tenant's. It shares `parameters` with `filter`.
    inputs: score only the rows of these stages.
    """

    def __init__(
        self,
        text: str,
        *,
        index: str | None = None,
        min_words: int | str | None = None,
        syntax: bool = False,
        typos: bool = False,
        prefix: bool = False,
        scope: str | None = None,
        inputs: Stage | Iterable[Stage] = (),
        **options: Unpack[StageOptions],
    ) -> None:
        super().__init__(inputs, options)
        self.text = text
        self.index = index
        self.min_words = min_words
        self.syntax = syntax
        self.typos = typos
        self.prefix = prefix
        self.scope = scope


class Nearest(Stage):
    """Finds the rows nearest to a dense or a sparse vector, a list of vectors, or a sentence.

    A sentence is embedded by the collection's `embed`, or by the column's `ServerModel`.

    column: by default the default vector column, or the only one that takes such a query.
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
        _check_aim(min_recall, effort, exact)
        self.vector = vector
        self.column = column
        self.min_recall = min_recall
        self.effort = effort
        self.exact = exact


class Recommend(Stage):
    """Finds rows that are like some examples and unlike others. No example is among the hits.

    like, unlike: one id, or a list of ids and of dense or sparse vectors. At most 256 in all.
    method: "average" searches once, for the mean of `like` moved away from that of `unlike`.
        "best" gives a row its best score with one of `like`, and leaves it out if one of `unlike`
        is nearer. "sum" adds its scores with `like`, and subtracts those with `unlike`.
    key: with a shard key, the tenant of the ids, unless the filter or your row rule fixes it.
    skip_missing: leave out ids without a row or a vector, which otherwise raise `NotFound`.
    column, min_recall, effort, exact, inputs: as for `Nearest`.
    """

    def __init__(
        self,
        like: object = None,
        *,
        unlike: object = None,
        method: Recommending = "average",
        key: Key | None = None,
        skip_missing: bool = False,
        column: str | None = None,
        min_recall: float | None = None,
        effort: int | None = None,
        exact: bool = False,
        inputs: Stage | Iterable[Stage] = (),
        **options: Unpack[StageOptions],
    ) -> None:
        super().__init__(inputs, options)
        _check_aim(min_recall, effort, exact)
        self.like = _examples("like", like)
        self.unlike = _examples("unlike", unlike)
        self.method: Recommending = method
        self.key = key
        self.skip_missing = skip_missing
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


class Formula(Stage):
    """Scores the rows of its inputs by a number in the language of filters. Higher is nearer.

    expression: like "score * decay(published, now(), interval'30 days')". It may read columns,
        `score` of the first input, and the stages below that have a `name`. It shares
        `parameters` with `filter`.
    """

    def __init__(self, expression: str, *inputs: Stage, **options: Unpack[StageOptions]) -> None:
        super().__init__(inputs, options)
        self.expression = expression


class Diverse(Stage):
    """Orders the rows of its input so that each is relevant, and unlike those before it (MMR).

    input: a stage whose `depth` is at most 1,024.
    diversity: from 0, which keeps the input's order, to 1. By default 0.5.
    column: the dense vectors that tell how alike rows are, if not those of the search.
    """

    def __init__(
        self,
        input: Stage,
        *,
        diversity: float | None = None,
        column: str | None = None,
        **options: Unpack[StageOptions],
    ) -> None:
        super().__init__([input], options)
        self.diversity = diversity
        self.column = column


class Rerank(Stage):
    """Scores the rows of its input by a model that reads the question with each row's text.

    model: a function of the question and a list of texts, a `vicinal.onnx.Reranker` or its path or
        name, or the name of a reranker of the server.
    columns: those of the texts. By default those of the input's text index.
    depth: the rows that are scored, at most 1,024. By default 50, or `k` if that is more.
    """

    def __init__(
        self,
        question: str,
        input: Stage,
        *,
        model: Reranking,
        columns: Names = (),
        **options: Unpack[StageOptions],
    ) -> None:
        super().__init__([input], options)
        self.question = question
        self.model = model
        self.columns = listed(columns)


def _check_aim(min_recall: float | None, effort: int | None, exact: bool) -> None:
    if (min_recall is not None) + (effort is not None) + bool(exact) > 1:
        raise InvalidArgument("give only one of `min_recall`, `effort` and `exact`")


def _examples(name: str, given: object) -> list[object]:
    if is_many(given) or is_scipy(given):
        return list(column_values(name, given))
    return [] if given is None else [given]
