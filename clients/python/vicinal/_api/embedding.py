"""Gives the rows of writes and the sentences of searches their vectors, in the client."""

from __future__ import annotations

import contextlib
import copy
import functools
from collections.abc import Container, Generator, Iterator, Sequence
from typing import Any

from .._channel import AsyncChannel
from .._data.decoding import decode_ids
from .._data.embedder import CALL_TEXTS, Embedder, is_blank, joined_text
from .._data.encoding import checked_ids, ids_message, key_message, text_bytes
from .._data.rows import Rows
from .._data.schema import Schema
from .._data.tables import UNNAMED, Table, has_bare_texts, picked, renamed
from .._data.values import MISFITS, from_message, is_null, plain, shown, to_string
from .._data.words import query_text
from .._warning import warn
from ..errors import InvalidArgument, PermissionDenied
from ..query import Nearest, Stage
from ..types import Key
from .handles import Remote
from .parts import Parts, id_sizes

_READ_ROWS = 256


def with_named_texts(table: Table, schema: Schema, embedder: Embedder | None) -> Table:
    """Texts that came without a name are those that a model embeds."""
    if not (embedder or schema.embedded) or not has_bare_texts(table):
        return table
    sources = (
        embedder.sources(schema) if embedder else [schema.embedded_column(None)["embed"]["from"]]
    )
    return renamed(table, UNNAMED, sources[0])


class Gaps:
    """The rows of a table that bring a text and no vector."""

    def __init__(
        self, table: Table, schema: Schema, embedder: Embedder, *, is_update: bool
    ) -> None:
        self._table, self._column = table, embedder.column(schema)
        own: str = self._column["name"]
        names = {schema.name_of(name) if name else own: name for name in table}
        self._name = names.get(own, own)
        self._vectors = table.get(self._name, [None] * len(table["id"]))
        self.rows = [row for row, vector in enumerate(self._vectors) if is_null(vector)]
        self._texts: dict[int, str] = {}
        if not self.rows:
            return
        self._sources = embedder.sources(schema)
        if is_update and not _sets_all(self._sources, names):
            self.rows = []
        defaults = [
            from_message(schema.scalars[it].get("default_value"), "string") for it in self._sources
        ]
        for row in self.rows:
            pairs = zip(self._sources, defaults, strict=True)
            values = {it: table[names[it]][row] if it in names else own for it, own in pairs}
            texts = [
                self._checked(it, name, row) for name, it in values.items() if not is_blank(it)
            ]
            if texts:
                self._texts[row] = joined_text(texts)
            elif not self._column.get("nullable"):
                raise InvalidArgument(
                    f"{self._place(self._sources[0], row)} has no text to embed, "
                    f"and the column `{self._column['name']}` is not nullable"
                )

    def runs(self, left_out: set[int]) -> Iterator[list[int]]:
        """Cuts the other rows into runs with the texts of one call."""
        run: list[int] = []
        count = 0
        for row in range(len(self._vectors)):
            if row not in left_out:
                run.append(row)
                count += row in self._texts
            if count == CALL_TEXTS:
                yield run
                run, count = [], 0
        if run:
            yield run

    async def filled(self, run: list[int], remote: Remote) -> Table:
        """Returns these rows, with their vectors."""
        rows = [row for row in run if row in self._texts]
        vectors = await _vectors(remote, [self._texts[row] for row in rows], are_queries=False)
        made = dict(zip(rows, vectors, strict=True))
        column = [made.get(row, self._vectors[row]) for row in run]
        return picked(self._table, run) | {self._name: column}

    async def keep_stored(self, remote: Remote, key: Key | None) -> None:
        """Takes the vectors of stored rows that have the same id and text."""
        schema = await remote.schema()
        if not self._texts or (schema.shard_key and key is None):
            return
        ids, self._vectors = checked_ids(self._table["id"], schema), list(self._vectors)
        places = {ids[row]: row for row in self._texts}
        request = {
            "key": None if key is None else key_message(key, schema),
            "columns": [*self._sources, self._column["name"]],
        }
        wanted = list(places)
        for start in range(0, len(wanted), _READ_ROWS):
            some = ids_message(wanted[start : start + _READ_ROWS], schema)
            try:
                answer = await remote.call("Rows/Get", request | {"ids": some})
            except PermissionDenied:
                return  # Who may only write has all texts embedded.
            for stored in Rows(answer["rows"], answer, schema):
                row, vector = places[stored["id"]], stored[self._column["name"]]
                if vector is not None and self._texts[row] == joined_text(
                    map(stored.get, self._sources)
                ):
                    self._vectors[row] = vector
                    del self._texts[row]

    def _checked(self, given: object, name: str, row: int) -> str:
        """Refuses what the server would, before a model is paid to embed it."""
        try:
            text_bytes(text := to_string(plain(given)))
        except MISFITS as error:
            raise InvalidArgument(
                f"{self._place(name, row)} cannot be {shown(given)}: {error}"
            ) from None
        return text

    def _place(self, name: str, row: int) -> str:
        return f"`{name}` of id {shown(self._table['id'][row])}"


def _sets_all(sources: list[str], names: Container[str]) -> bool:
    """Whether an update changes the text. It cannot know the columns that it leaves out."""
    missing = [name for name in sources if name not in names]
    if 0 < len(missing) < len(sources):
        raise InvalidArgument(f"the vector is made of {', '.join(sources)}; set `{missing[0]}` too")
    return not missing


@contextlib.contextmanager
def telling_cuts(remote: Remote) -> Generator[None]:
    """Warns once of all texts that an ONNX model has cut meanwhile."""
    model = remote.embedder and remote.embedder.model
    before = model.cut_count if model else 0
    yield
    if model and (count := model.cut_count - before):
        warn(
            f"{count:,} texts have more than {model.tokens_max} tokens, and the model read only "
            "those; `vicinal.chunks` cuts a long text into rows"
        )


async def existing_rows(
    remote: Remote, table: Table, rows: list[int], tenants: Sequence[Key | None]
) -> set[int]:
    """Finds the rows that an insert would skip, so that their texts are not embedded again."""

    async def attempt(schema: Schema) -> set[int]:
        ids, found = checked_ids(table["id"], schema), set[int]()
        by_tenant: dict[Key | None, dict[object, int]] = {}
        for row in rows:
            by_tenant.setdefault(tenants[row], {})[ids[row]] = row

        async def stored(tenant: Key | None, some: list[object]) -> list[object]:
            request: dict[str, Any] = {
                "ids": ids_message(some, schema),
                "key": None if tenant is None else key_message(tenant, schema),
                "options": {"consistency": "strong"},
            }
            answer = await remote.call("Rows/Get", request)
            return list(decode_ids(answer["rows"]["ids"], schema).tolist())

        parts = Parts()
        for tenant, places in by_tenant.items():
            wanted, send = list(places), functools.partial(stored, tenant)
            for some in await parts.send(wanted, id_sizes(wanted), send):
                found |= {places[it] for it in some}
        return found

    # Who may only write has all texts embedded, and the server skips the rows.
    with contextlib.suppress(PermissionDenied):
        return await remote.with_schema(attempt)
    return set()


async def embedded(
    remote: Remote, sought: list[Any], column: str | None
) -> tuple[list[Any], str | None]:
    """Replaces sentences by their vectors, also in trees, and returns the column to search.

    Those for other columns than the function's are left to the server's models.
    """
    if remote.embedder is None or not any(isinstance(it, (str, Stage)) for it in sought):
        return sought, column
    embedder = remote.embedder

    async def own_column(schema: Schema) -> str:
        return str(embedder.column(schema)["name"])

    own = await remote.with_schema(own_column)
    waiting: list[Nearest] = []

    def copied(given: Stage) -> Stage:
        stage = copy.copy(given)
        stage.inputs = list(map(copied, given.inputs))
        if isinstance(stage, Nearest) and isinstance(stage.vector, str):
            waiting.extend([stage] if (stage.column or column or own) == own else [])
        return stage

    stages = [
        copied(Nearest(it) if isinstance(it, str) else it) if isinstance(it, (str, Stage)) else it
        for it in sought
    ]
    texts = list(dict.fromkeys(query_text(stage.vector) for stage in waiting))
    if any(map(is_blank, texts)):
        raise InvalidArgument("a sentence to search by cannot be blank")
    made = dict(zip(texts, await _vectors(remote, texts, are_queries=True), strict=True))
    for stage in waiting:
        stage.vector, stage.column = made[query_text(stage.vector)], own
    if waiting and all(isinstance(it, str) for it in sought):
        # Plain vectors take all options of a search, and cost less than trees.
        return [stage.vector for stage in waiting], own
    return stages, column


async def _vectors(remote: Remote, texts: list[str], *, are_queries: bool) -> list[Any]:
    embedder, suspends = remote.embedder, isinstance(remote.channel, AsyncChannel)
    assert embedder is not None
    return await remote.with_schema(
        lambda schema: embedder.checked(texts, schema, are_queries=are_queries, suspends=suspends)
    )


async def with_vector(remote: Remote, values: dict[str, object]) -> dict[str, object]:
    """Adds the vector of the text that an update by a filter sets."""
    if (embedder := remote.embedder) is None:
        return values
    schema = await remote.fresh_schema()
    name, sources = embedder.column(schema)["name"], embedder.sources(schema)
    if not is_null(values.get(name)) or not _sets_all(sources, values):
        return values
    if not (
        text := joined_text(query_text(values[it]) for it in sources if not is_blank(values[it]))
    ):
        return values | {name: None}
    return values | {name: (await _vectors(remote, [text], are_queries=False))[0]}
