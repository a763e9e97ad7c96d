"""The connection behind a database handle, and the two ways to wait on it."""

from __future__ import annotations

import os
import time
from collections.abc import Awaitable, Generator
from typing import Any, Generic, Self, TypeVar

from ._calls import Call, Connection
from ._settings import Settings
from ._trace import current_traceparent
from ._warning import warn
from ._wheel import connect, start_on_loop
from .errors import InvalidArgument
from .types import Message

T = TypeVar("T")


class Channel:
    """A connection whose coroutines block, and so finish without an event loop."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self._connection: Connection | None = None
        self._process = 0
        self._is_closed = False
        self.is_probed = False
        self.feature_level = 0
        """Whether the server has shown that it knows typos and prefixes."""

    def __reduce__(self) -> tuple[type[Self], tuple[Settings]]:
        return type(self), (self.settings,)

    async def finish(self, call: Call[T]) -> T:
        """Makes a call and returns its result."""
        return call.wait()

    def start(self, call: Call[T]) -> Started[T]:
        """Starts a call in the background."""
        call.start()
        return Started(call, None)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)  # noqa: ASYNC251

    async def connection(self) -> Connection:
        """Returns the connection. A new process makes its own."""
        if self._is_closed:
            raise InvalidArgument("the connection was closed; connect again")
        if self._connection is None or self._process != os.getpid():
            self._connection = await self.finish(connect(self.settings))
            self._process = os.getpid()
            for address in self._connection.left_out():
                reason = "it belongs to another cluster than the other addresses"
                warn(f"{address} is left out: {reason}", RuntimeWarning)
        return self._connection

    async def call(self, method: str, request: Message) -> Any:
        """Calls a method, such as `Rows/Count`."""
        connection = await self.connection()
        return await self.finish(connection.call(method, request, current_traceparent()))

    def for_long_call(self, *, retries: int | None = None) -> Self:
        """Returns a separate channel without a time limit.

        A stream that is not read fills the connection's window, which would stall other calls.
        """
        retries = self.settings.retries if retries is None else retries
        settings = self.settings._replace(timeout=None, retries=retries, connections=1)
        if settings.consistency == "session":
            # The new connection does not know this one's positions.
            settings = settings._replace(consistency="strong")
        channel = type(self)(settings)
        channel._is_closed = self._is_closed
        return channel

    def close(self) -> None:
        self._is_closed, self._connection = True, None


class AsyncChannel(Channel):
    """A connection whose coroutines suspend on the running asyncio loop."""

    async def finish(self, call: Call[T]) -> T:
        return await self.start(call)

    async def sleep(self, seconds: float) -> None:
        import asyncio

        await asyncio.sleep(seconds)

    def start(self, call: Call[T]) -> Started[T]:
        import asyncio

        return Started(call, start_on_loop(call, asyncio.get_running_loop()))


class Started(Generic[T]):
    """A call in the background. Awaiting it gives the result."""

    def __init__(self, call: Call[T], done: Awaitable[None] | None) -> None:
        self._call, self._done = call, done

    def __await__(self) -> Generator[Any, None, T]:
        try:
            if self._done is not None:
                yield from self._done.__await__()
            return self._call.wait()
        finally:
            self.cancel()

    def cancel(self) -> None:
        self._call.cancel()
