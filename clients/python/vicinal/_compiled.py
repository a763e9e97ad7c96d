"""Joins the compiled module to asyncio, and to a function that gives keys."""

from __future__ import annotations

import itertools
import os
import threading
import weakref
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any

from . import _native
from ._calls import Call, Connection
from ._native import Bell, KeyLine

if TYPE_CHECKING:
    import asyncio

    from ._settings import Settings


def connect(settings: Settings) -> Call[Connection]:
    if not callable(settings.key):
        return _native.connect(settings)
    line = KeyLine()
    call = _native.connect(settings._replace(key=None), line)
    threading.Thread(
        target=_give_keys, args=(line, settings.key), name="vicinal-key", daemon=True
    ).start()
    return call


def start_on_loop(call: Any, loop: asyncio.AbstractEventLoop) -> Awaitable[None]:
    """Starts a call of this transport. After the result is awaited, `wait` does not block."""
    listener = _listeners.get(loop)
    if listener is None:
        listener = _listeners[loop] = _Listener(loop)
    done: asyncio.Future[None] = loop.create_future()
    listener.start(call, done)
    return done


class _Listener:
    """Wakes the tasks of one loop when their calls are done."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._bell = Bell()
        self._tokens = itertools.count()
        self._waiting: dict[int, asyncio.Future[None]] = {}
        loop.add_reader(self._bell.fileno(), self._wake)

    def start(self, call: _native.Call[object], done: asyncio.Future[None]) -> None:
        token = next(self._tokens)
        self._waiting[token] = done
        call.start(self._bell, token)

    def _wake(self) -> None:
        for token in self._bell.collect():
            done = self._waiting.pop(token)
            if not done.cancelled():
                done.set_result(None)


def _give_keys(line: KeyLine, fetch: Callable[[], object]) -> None:
    """Calls the function whenever the connection asks, until the connection is gone."""
    while os.read(line.fileno(), 1):
        try:
            key = fetch()
            if isinstance(key, str):
                line.give(key)
            else:
                line.fail(f"the function must return a str, not {type(key).__name__}")
        except Exception as error:  # noqa: BLE001 - the call that waits for the key reports it
            line.fail(f"{type(error).__name__}: {error}")


# A loop holds its listener as a reader, so the entry goes away when the loop is closed.
_listeners: weakref.WeakValueDictionary[object, _Listener] = weakref.WeakValueDictionary()
