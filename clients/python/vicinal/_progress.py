"""A progress line on stderr."""

import sys
import time
from typing import Self

from .types import Progress

_SILENT_S = 1.0
_REDRAW_S = 0.2


class Meter:
    """Reports progress in the way that the caller chose."""

    def __init__(self, progress: Progress, label: str, unit: str) -> None:
        self._label, self._unit = label, unit
        self._began = time.monotonic()
        self._due = self._began + (_SILENT_S if progress is None else 0)
        self._progress = _is_watched() if progress is None else progress
        self._line, self._width = "", 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._width:
            self._draw(end="\n")

    def show(self, done: int, total: int | None) -> None:
        if callable(self._progress):
            self._progress(done, total)
        elif self._progress:
            now = time.monotonic()
            amount = f"{done:,}" if total is None else f"{done:,} of {total:,}"
            self._line = f"{self._label}: {amount} {self._unit}, {now - self._began:.1f} s"
            if now >= self._due:
                self._due = now + _REDRAW_S
                self._draw(end="")

    def show_wait(self, seconds: float) -> None:
        if self._progress is True:
            self._draw(end="", more=f"; waiting {max(seconds, 1):.0f} s for the model")

    def _draw(self, end: str, more: str = "") -> None:
        line = (self._line or f"{self._label}: 0 {self._unit}") + more
        self._width = max(self._width, len(line))
        print("\r" + line.ljust(self._width), end=end, file=sys.stderr, flush=True)


def _is_watched() -> bool:
    # Some application servers replace stderr with an object that can only write.
    return "ipykernel" in sys.modules or (hasattr(sys.stderr, "isatty") and sys.stderr.isatty())
