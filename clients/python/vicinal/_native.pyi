from collections.abc import Callable
from typing import Any, Generic, Self, TypeVar, final

from ._cutting import Cutting

__all__ = [
    "VERSION",
    "Bell",
    "Call",
    "Connection",
    "KeyLine",
    "Stream",
    "chunks",
    "column_name",
    "connect",
]

_T_co = TypeVar("_T_co", covariant=True)

VERSION: str

@final
class Bell:
    def __new__(cls) -> Self: ...
    def fileno(self) -> int: ...
    def collect(self) -> list[int]: ...

@final
class Call(Generic[_T_co]):
    def start(self, bell: Bell | None = None, token: int = 0) -> None: ...
    def wait(self) -> _T_co: ...
    def cancel(self) -> None: ...

@final
class Connection:
    def left_out(self) -> list[str]: ...
    def call(
        self, method: str, request: dict[str, Any], traceparent: str | None = None
    ) -> Call[Any]: ...

@final
class KeyLine:
    def __new__(cls) -> Self: ...
    def fileno(self) -> int: ...
    def give(self, key: str) -> None: ...
    def fail(self, reason: str) -> None: ...

@final
class Stream:
    def next(self) -> Call[dict[str, Any] | None]: ...

def chunks(
    name: str, title: str, text: str, cutting: Cutting, count: Callable[[str], int] | None
) -> list[tuple[str, str, str, int]]: ...
def column_name(wanted: str) -> str: ...
def connect(settings: object, keys: KeyLine | None = None) -> Call[Connection]: ...
