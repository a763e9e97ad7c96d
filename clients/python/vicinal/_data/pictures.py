"""The answer to a request for a map."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .._lazy import np
from ..types import Message
from .decoding import Decoded
from .rows import Rows
from .schema import Schema

if TYPE_CHECKING:
    from numpy.typing import NDArray


class Picture(Rows):
    """A sample of rows as points in a plane. Near vectors have near points.

    The coordinates are in the columns `x` and `y`. If the colours have one of these names, that
    coordinate is in `_x` or `_y`.
    """

    def __init__(self, answer: Message, schema: Schema) -> None:
        columns = [answer["colours"]] if answer["colours"] else []
        super().__init__({"ids": answer["ids"], "columns": columns}, answer, schema)

    @property
    def points(self) -> NDArray[np.float32]:
        """The x and y of each row, from -1 to 1."""
        return np.frombuffer(self._answer["points"], np.float32).reshape(-1, 2)

    @property
    def query_points(self) -> NDArray[np.float32]:
        """With `with_queries`, the x and y of each recent query."""
        return np.frombuffer(self._answer["query_points"], np.float32).reshape(-1, 2)

    @property
    def query_rows(self) -> NDArray[np.int64]:
        """For each query, the index of its nearest drawn row."""
        return np.array(self._answer["query_rows"], np.int64)

    @property
    def passing_rows(self) -> int:
        """The rows that pass the filter and have a vector, drawn or not."""
        return int(self._answer["passing_rows"])

    def _leading_columns(self) -> dict[str, Decoded]:
        taken = [of["name"] for of in self._batch["columns"]]
        leading = super()._leading_columns()
        for name, values in zip("xy", self.points.T, strict=True):
            leading[f"_{name}" if name in taken else name] = Decoded(values.copy())
        return leading
