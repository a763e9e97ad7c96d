"""Lists that a proxy or the server may find too long for one request."""

import math
import sys
from collections.abc import Awaitable, Callable, Sequence
from typing import Protocol, Self, TypeVar

from ..errors import Error, is_too_large


class _Items(Protocol):
    def __getitem__(self, part: slice, /) -> Self: ...


L = TypeVar("L", bound=_Items)
T = TypeVar("T")


class Parts:
    """Sends lists in parts, which become half as large whenever one is refused for its size."""

    def __init__(self, items_max: int = sys.maxsize) -> None:
        self._items_max, self._size_max = items_max, math.inf

    async def send(
        self, items: L, sizes: Sequence[int], send: Callable[[L], Awaitable[T]]
    ) -> list[T]:
        """Returns the answers in order. `sizes` has a size above 0 for each item, in any unit."""
        answers: list[T] = []
        start, is_in_doubt = 0, False
        while start < len(sizes):
            end = self._end(sizes, start)
            try:
                answers.append(await send(items[start:end]))
                start = end
            except Error as error:
                is_in_doubt |= error.may_be_applied
                error.may_be_applied = is_in_doubt
                if end - start == 1 or not is_too_large(error):
                    raise
                self._size_max = sum(sizes[start:end]) / 2
        return answers

    def _end(self, sizes: Sequence[int], start: int) -> int:
        last = min(len(sizes), start + self._items_max)
        if self._size_max == math.inf:
            return last
        end, size = start + 1, sizes[start]
        while end < last and (size := size + sizes[end]) <= self._size_max:
            end += 1
        return end


def id_sizes(ids: Sequence[object]) -> list[int]:
    return [8 + len(it) if isinstance(it, str) else 8 for it in ids]
