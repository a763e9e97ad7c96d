"""What the package needs of a transport. Each wheel has its own."""

from typing import Any, Protocol, TypeVar

from .types import Message

T_co = TypeVar("T_co", covariant=True)


class Call(Protocol[T_co]):
    """Work on the network. Nothing is sent before `start` or `wait`."""

    def start(self) -> None:
        """Runs the call in the background."""

    def wait(self) -> T_co:
        """Blocks until the call is done, and returns its result."""
        ...

    def cancel(self) -> None:
        """Gives the call up. A write may still happen."""


class Connection(Protocol):
    """A connection to a server or a cluster. It is made again when it breaks."""

    def left_out(self) -> list[str]:
        """Returns the given addresses that lead to another cluster than the rest."""
        ...

    def call(self, method: str, request: Message, traceparent: str | None = None) -> Call[Any]:
        """Returns a call whose result is the answer, or a stream whose `next` gives such calls."""
        ...
