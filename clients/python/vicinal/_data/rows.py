"""The rows of an answer."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Generator, Iterator
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar, overload

from .._lazy import np, optional
from ..errors import Conflict, InvalidArgument
from ..types import Message
from .decoding import Decoded, decode_column, decode_ids, joined
from .facets import facet_counts
from .schema import Schema
from .values import Array, from_message
from .words import Highlight, character_spans

if TYPE_CHECKING:
    import pandas
    import polars
    import pyarrow
    from numpy.typing import NDArray

_SHOWN_ROWS = 20
_SHOWN_CHARACTERS = 50

T = TypeVar("T")


class Rows:
    """Rows, stored by column.

    `rows["word"]` is a column as a numpy array. `rows[0]` and iteration give dictionaries.
    Across tenants, the shard key is always among the columns, since ids may repeat.
    """

    ids: Array
    """The ids: int64, or strings."""
    missing_rows: list[str]
    """With `partial_ok`, a line for each segment whose rows are left out."""

    _decoded: dict[str, Decoded] | None = None
    _records: list[dict[str, Any]] | None = None

    def __init__(self, batch: Message, answer: Message, schema: Schema) -> None:
        if keys := batch.get("keys") or answer.get("keys"):
            others = [of for of in batch["columns"] if of["name"] != keys["name"]]
            batch = batch | {"columns": [keys, *others]}
        self._batch, self._answer, self._schema = batch, answer, schema
        self.ids = decode_ids(batch["ids"], schema)
        self.missing_rows = answer["missing_rows"]

    @staticmethod
    def _of_pages(pages: list[Rows]) -> Rows:
        first = pages[0]
        if any(page.columns != first.columns for page in pages):
            raise Conflict("the columns have changed while the rows were read; read them again")
        rows = Rows(first._batch, first._answer, first._schema)
        order = np.argsort(np.concatenate([page.ids for page in pages]), kind="stable")
        if (key := first._schema.shard_key) is not None and key in first.columns:
            keys: Array = np.concatenate([page[key] for page in pages])
            order = order[np.argsort(keys[order], kind="stable")]
        parts = {name: [page._columns()[name] for page in pages] for name in first.columns}
        rows._decoded = {name: joined(columns, order) for name, columns in parts.items()}
        rows.ids = rows._decoded["id"].items
        return rows

    @property
    def columns(self) -> list[str]:
        """The names of the columns, beginning with `id`."""
        return list(self._columns())

    def __len__(self) -> int:
        return len(self.ids)

    @overload
    def __getitem__(self, key: str) -> Array: ...
    @overload
    def __getitem__(self, key: int) -> dict[str, Any]: ...
    @overload
    def __getitem__(self, key: slice) -> list[dict[str, Any]]: ...
    def __getitem__(self, key: str | int | slice) -> object:
        if not isinstance(key, str):
            return self._rows()[key]
        return self._column(key).to_numpy()

    def __iter__(self) -> Iterator[dict[str, Any]]:
        return iter(self._rows())

    def to_list(self) -> list[dict[str, Any]]:
        """Returns a dictionary of Python values for each row."""
        names, columns = self.columns, [column.to_list() for column in self._columns().values()]
        return [dict(zip(names, row, strict=True)) for row in zip(*columns, strict=True)]

    def to_numpy(self) -> dict[str, Array]:
        """Returns an array for each column. JSON stays text, as in the frames."""
        return {name: of.with_json_as_text().to_numpy() for name, of in self._columns().items()}

    def to_pandas(self) -> pandas.DataFrame:
        """Returns a pandas frame."""
        columns = {name: column.to_pandas() for name, column in self._columns().items()}
        frame: pandas.DataFrame = optional("pandas").DataFrame(columns)
        return frame

    def to_polars(self) -> polars.DataFrame:
        """Returns a polars frame."""
        columns = {name: column.to_polars() for name, column in self._columns().items()}
        frame: polars.DataFrame = optional("polars").DataFrame(columns)
        return frame

    def to_arrow(self) -> pyarrow.Table:
        """Returns a pyarrow table that shares its numbers and vectors with these rows."""
        columns = {name: column.to_arrow() for name, column in self._columns().items()}
        table: pyarrow.Table = optional("pyarrow").table(columns)
        return table

    def to_scipy(self, column: str | None = None, *, dimension: int | None = None) -> Any:
        """Returns a sparse column, by default the only one, as a `csr_array`. Null rows are empty.

        dimension: its width. By default it ends with the highest index in these rows.
        """
        sparse = [name for name, of in self._columns().items() if of.is_sparse]
        if column is None and len(sparse) == 1:
            column = sparse[0]
        decoded = self._column(column or self._schema.sparse_column(None)["name"])
        if not decoded.is_sparse:
            raise InvalidArgument(f"`{column}` is not a sparse column")
        return decoded.to_scipy(dimension)

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        """Hands the rows to any library that reads Arrow. It needs pyarrow or polars."""
        from importlib.util import find_spec

        has_only_polars = find_spec("polars") and not find_spec("pyarrow")
        convert: Any = getattr(self, "to_polars" if has_only_polars else "to_arrow")
        return convert().__arrow_c_stream__(requested_schema)

    def __repr__(self) -> str:
        columns = self._cells(str, ("**", "**"))
        padded = [[cell.ljust(max(map(len, cells))) for cell in cells] for cells in columns]
        lines = ["  ".join(cells).rstrip() for cells in zip(*padded, strict=True)]
        if not 0 < len(self) <= _SHOWN_ROWS:
            lines.append(f"({len(self):,} rows)")
        return "\n".join(lines)

    def _repr_html_(self) -> str:
        """The table that notebooks show."""
        import html

        def escape(text: str) -> str:
            # Notebooks would take the text between two dollar signs for a formula.
            return html.escape(text).replace("$", "<span>$</span>")

        def line(tag: str, cells: tuple[str, ...]) -> str:
            return f"<tr>{''.join(f'<{tag}>{cell}</{tag}>' for cell in cells)}</tr>"

        head, *body = zip(*self._cells(escape, ("<mark>", "</mark>")), strict=True)
        rows = "".join(line("td", cells) for cells in body)
        table = f"<table><thead>{line('th', head)}</thead><tbody>{rows}</tbody></table>"
        return table if 0 < len(self) <= _SHOWN_ROWS else f"{table}<p>{len(self):,} rows</p>"

    def _cells(self, escape: Callable[[str], str], marks: tuple[str, str]) -> list[list[str]]:
        """The name and the first values of each column."""
        return [
            [escape(_printable(name)), *(escape(_cell(it)) for it in self[name][:_SHOWN_ROWS])]
            for name in self.columns
        ]

    def _column(self, name: str) -> Decoded:
        if name not in self._columns():
            raise KeyError(f"the answer has no `{name}`; ask for it with `columns`")
        return self._columns()[name]

    def _rows(self) -> list[dict[str, Any]]:
        if self._records is None:
            self._records = self.to_list()
        return self._records

    def _columns(self) -> dict[str, Decoded]:
        if self._decoded is None:
            columns = self._batch["columns"]
            stored = {of["name"]: decode_column(of, len(self), self._schema) for of in columns}
            self._decoded = self._leading_columns() | stored
        return self._decoded

    def _leading_columns(self) -> dict[str, Decoded]:
        return {"id": Decoded(self.ids)}


class Hits(Rows):
    """The rows that a search found, nearest first.

    Scores are in the column `score`, or in `_score` if you asked for a column of that name.
    Those of a stage like `bm25` are in `bm25_score`.
    """

    _highlights: list[list[Highlight]] | None = None

    def __init__(
        self, batch: Message, answer: Message, schema: Schema, key_type: str | None
    ) -> None:
        super().__init__(batch, answer, schema)
        self._key_type = key_type

    @property
    def scores(self) -> NDArray[np.float32]:
        """The metric's own scores. Higher is nearer for cosine, inner product, words and fusions."""
        return np.frombuffer(self._batch["scores"], np.float32)

    @property
    def stages(self) -> dict[str, Array]:
        """The scores of each stage below the top, and of the top if it has a name.

        They are masked where a stage did not hand the row up.
        """
        return {name: of.to_numpy() for name, of in self._stages().items()}

    @property
    def ranks(self) -> dict[str, Array]:
        """The ranks that these stages gave the hits, from 1. They are masked like the scores."""
        ranks = {of["name"]: np.array(of["ranks"], np.int64) for of in self._batch["stages"]}
        return {name: Decoded(of, of == 0).to_numpy() for name, of in ranks.items()}

    @property
    def highlights(self) -> list[list[Highlight]]:
        """For each hit its texts that have words of the search, or with `snippets` parts of them."""
        if self._highlights is None:
            found: list[list[Highlight]] = [[] for _ in self.ids]
            names = {of["column"] for of in self._batch["highlights"] if not of["snippet"]}
            texts: Message = {name: self[str(name)] for name in names}
            for of in self._batch["highlights"]:
                hit, value = int(of["hit"]), of["snippet"] or texts[of["column"]][of["hit"]]
                text = value if isinstance(value, str) else value[of["item"]]
                spans = character_spans(text, zip(of["starts"], of["ends"], strict=True))
                found[hit].append(Highlight(of["column"], of["item"], text, spans))
            self._highlights = found
        return self._highlights

    @property
    def total(self) -> int | None:
        """With `total=True` or facets, the rows that the words match and that vectors return.

        With `count_groups=True`, the number of their groups.
        """
        return matches["total"] if (matches := self._batch["matches"]) else None

    @property
    def total_is_bounded(self) -> bool:
        """Whether a stage has reached its `depth`, so that more rows might match."""
        return bool(self._batch["matches"] and self._batch["matches"]["is_bounded"])

    @property
    def facets(self) -> dict[str, dict[Any, int]]:
        """For each facet's column, the matches of each value, or of each `(lower, upper)`.

        A `min_max` has the keys "min" and "max" instead, or none if no match has a value.
        A second facet of one column has a `_` behind its name.
        """
        found: dict[str, dict[Any, int]] = {}
        matches: Message = self._batch["matches"] or {"facets": []}
        for counts in matches["facets"]:
            name: str = counts["column"]
            while name in found:
                name += "_"
            found[name] = facet_counts(counts, self._schema)
        return found

    @property
    def ended_by_depth(self) -> bool:
        """Whether there are fewer than `k` hits or groups because a stage has reached its `depth`."""
        return bool(self._batch["ended_by_depth"])

    @property
    def higher_is_nearer(self) -> bool:
        """Which way the scores point."""
        return bool(self._answer["nearer"] == "higher")

    @property
    def report(self) -> Message:
        """The work that the search did, and the grounds for its expected recall."""
        return self._answer["report"] or {}

    @property
    def recall(self) -> float | None:
        """The expected mean recall of searches like this one, if it is known."""
        recall = self.report.get("recall")
        return recall["mean"] if recall else None

    @property
    def groups(self) -> dict[Any, list[dict[str, Any]]]:
        """With `group_by`, the rows of each value. The nearest group comes first."""
        rows = iter(self)
        return {
            from_message(group["key"], self._key_type): list(itertools.islice(rows, group["rows"]))
            for group in self._batch["groups"]
        }

    def _leading_columns(self) -> dict[str, Decoded]:
        scores = {"score": Decoded(self.scores)}
        if self._batch["stages"]:
            scores |= {f"{name}_score": of for name, of in self._stages().items()}
        leading = {"id": Decoded(self.ids)}
        for name, column in scores.items():
            while name in leading or any(of["name"] == name for of in self._batch["columns"]):
                name = "_" + name
            leading[name] = column
        return leading

    def _stages(self) -> dict[str, Decoded]:
        return {
            of["name"]: Decoded(np.frombuffer(of["scores"], np.float32), np.equal(of["ranks"], 0))
            for of in self._batch["stages"]
        }

    def _cells(self, escape: Callable[[str], str], marks: tuple[str, str]) -> list[list[str]]:
        """A text with matches shows those, in place of its beginning."""
        cells = dict(zip(self.columns, super()._cells(escape, marks), strict=True))
        for line, highlights in enumerate(self.highlights[:_SHOWN_ROWS], 1):
            for found in reversed([it for it in highlights if it.column in cells]):
                part = found.excerpt(_SHOWN_CHARACTERS)
                marked = part.marked(*marks, escape=lambda text: escape(_printable(text)))
                cells[found.column][line] = marked
        return list(cells.values())


class Pages(Generator[T, None, None]):
    """A generator of pages."""

    def __init__(self, pages: Generator[T, None, None]) -> None:
        self._pages = pages

    def send(self, value: None) -> T:
        return self._pages.send(value)

    def throw(self, *error: Any) -> T:  # pyright: ignore[reportIncompatibleMethodOverride]
        return self._pages.throw(*error)

    def __array__(self, *_: object, **__: object) -> NoReturn:
        """pandas asks for this first. Otherwise it would make one row of each page."""
        raise InvalidArgument(
            "these are pages of rows; `collection.to_pandas()` gives all rows as one frame"
        )


def of_pages(pages: list[Rows]) -> Rows:
    """Returns the rows of one page or more."""
    return Rows._of_pages(pages)  # pyright: ignore[reportPrivateUsage]


def _cell(value: Any) -> str:
    """Cuts a value short."""
    is_null = value is None or (hasattr(value, "mask") and value.mask.all())
    text = "null" if is_null else str(value)
    if len(text) > _SHOWN_CHARACTERS:
        text = text[: _SHOWN_CHARACTERS - 1] + "…"
    return _printable(text)


def _printable(text: str) -> str:
    """Escapes the characters that a terminal would act on."""
    return "".join(letter if letter.isprintable() else repr(letter)[1:-1] for letter in text)
