"""A collection of texts with metadata, for the vector stores of LangChain and LlamaIndex."""

import contextlib
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Unpack

from ._blocking import Database
from ._data.declaration import Vector
from ._data.frames import SLICE_ROWS
from .errors import AlreadyExists, InvalidArgument, NotFound
from .types import Message, Metric, Parameters, SearchOptions


class Documents:
    """The first write creates the collection, since it shows the dimension. Until then it is empty."""

    def __init__(
        self, database: Database, name: str, metric: Metric, columns: Mapping[str, object]
    ) -> None:
        self.database, self.collection = database, database[name]
        self._metric: Metric = metric
        self._columns = columns

    def upsert(self, rows: Sequence[Message]) -> None:
        try:
            self.collection.upsert(rows)
        except NotFound:
            vector = Vector(len(rows[0]["vector"]), self._metric)
            with contextlib.suppress(AlreadyExists):
                self.database.create(
                    self.collection.name, id=str, vector=vector, columns=self._columns
                )
            self.collection.upsert(rows)

    def search(self, vector: object, k: int, **options: Unpack[SearchOptions]) -> list[Message]:
        """Adds a `similarity` to each row, which is higher for nearer rows under every metric."""
        options.setdefault("columns", "*")
        try:
            hits = self.collection.search(vector, k, **options)
        except NotFound:
            return []
        return [
            row | {"similarity": row["score"] if hits.higher_is_nearer else 1 / (1 + row["score"])}
            for row in hits
        ]

    def get(self, ids: Sequence[str]) -> list[Message]:
        parts = (ids[start : start + SLICE_ROWS] for start in range(0, len(ids), SLICE_ROWS))
        return _rows(map(self.collection.get, parts))

    def where(self, filter: str | None, parameters: Parameters) -> list[Message]:
        return _rows(self.collection.scroll(filter, parameters=parameters))

    def delete(
        self, ids: object = None, *, filter: str | None = None, parameters: Parameters | None = None
    ) -> None:
        with contextlib.suppress(NotFound):
            self.collection.delete(ids, filter=filter, parameters=parameters)


class Bindings(dict[str, Any]):
    """The parameters of a filter that is being built. Keys and values never enter its text."""

    def value(self, value: object) -> str:
        name = f"p{len(self)}"
        self[name] = value
        return f"{{{name}}}"

    def metadata(self, key: str) -> str:
        # JSON paths have no escapes.
        quote = '"' if "'" in key else "'"
        if quote in key:
            raise InvalidArgument(
                f"cannot filter by the key {key!r}, which has both kinds of quotes"
            )
        path = self.value(f"$[{quote}{key}{quote}]")
        return f"json_get(metadata, {path})"


def _rows(pages: Iterable[Iterable[Message]]) -> list[Message]:
    try:
        return [row for page in pages for row in page]
    except NotFound:
        return []
