"""One thread of each process does all work on the network, on an event loop of its own.

A forked child neither uses nor closes the connections of its parent.
"""

import asyncio
import contextlib
import os
import threading
import weakref
from collections.abc import Callable, Coroutine
from concurrent import futures
from typing import Any, Generic, TypeVar

T = TypeVar("T")

# On Windows, Ctrl-C does not end the wait for a lock.
_SIGNAL_PAUSE_S = 0.1

# By process. The loop of a parent stays, since closing it would disturb the parent's sockets.
_loops: dict[int, futures.Future[asyncio.AbstractEventLoop]] = {}


class Call(Generic[T]):
    """A `vicinal._calls.Call` on the connections of one loop."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, work: Callable[[], Coroutine[Any, Any, T]]
    ) -> None:
        self._loop, self._work = loop, work
        self._future: futures.Future[T] | None = None

    def start(self) -> None:
        self._started()

    def start_on_loop(self, loop: asyncio.AbstractEventLoop) -> asyncio.Future[None]:
        done: asyncio.Future[None] = loop.create_future()

        def wake() -> None:
            if not done.cancelled():
                done.set_result(None)

        def ring(_: object) -> None:
            # The caller's loop may be closed by now.
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(wake)

        self._started().add_done_callback(ring)
        return done

    def wait(self) -> T:
        try:
            while not self._started().done():
                with contextlib.suppress(TimeoutError):
                    self._started().exception(_SIGNAL_PAUSE_S)
            return self._started().result()
        finally:
            self.cancel()

    def cancel(self) -> None:
        future, self._future = self._future, None
        if future and self._loop is own_loop():
            future.cancel()

    def _started(self) -> futures.Future[T]:
        if self._loop is not own_loop():
            raise RuntimeError(
                "this call began before the process forked; make it again in the child"
            )
        if self._future is None:
            self._future = asyncio.run_coroutine_threadsafe(self._work(), self._loop)
        return self._future


def own_loop() -> asyncio.AbstractEventLoop:
    """Returns the loop of this process. It takes no lock that a fork could leave locked."""
    process = os.getpid()
    if process not in _loops:
        made = futures.Future[asyncio.AbstractEventLoop]()

        def fail(error: Exception) -> None:
            del _loops[process]
            made.set_exception(error)

        def run() -> None:
            try:
                # On Windows, a loop that the main thread makes would take over its signals.
                made.set_result(asyncio.new_event_loop())
            except OSError as error:
                return fail(error)
            made.result().run_forever()

        if _loops.setdefault(process, made) is made:
            try:
                threading.Thread(target=run, name="vicinal", daemon=True).start()
            except RuntimeError as error:
                fail(error)
            return made.result()
    return _loops[process].result()


def close_with(owner: object, close: Callable[[], None]) -> None:
    """Has the loop call `close` when the owner is gone."""
    loop, process = own_loop(), os.getpid()

    def ask() -> None:
        if os.getpid() == process:
            loop.call_soon_threadsafe(close)

    weakref.finalize(owner, ask).atexit = False


async def on_thread(work: Callable[[], T]) -> T:
    """Unlike `asyncio.to_thread`, it works after the main thread's end, and holds up no exit."""
    result = futures.Future[T]()
    result.set_running_or_notify_cancel()

    def run() -> None:
        try:
            result.set_result(work())
        except Exception as error:  # noqa: BLE001 - the task that waits gets it
            result.set_exception(error)

    threading.Thread(target=run, name="vicinal-wait", daemon=True).start()
    return await asyncio.wrap_future(result)
