"""What the compiled module does, in Python and over the HTTP port.

It keeps the rules of the Rust client for retries, sessions and keys. It does not route: the node
that gets a request does. Nothing here may need POSIX.
"""

from __future__ import annotations

from collections.abc import Awaitable
from typing import TYPE_CHECKING, Any

from .._calls import Call, Connection

if TYPE_CHECKING:
    import asyncio

    from .._settings import Settings


def connect(settings: Settings) -> Call[Connection]:
    # asyncio and ssl would slow down the import of the package.
    from . import connection

    return connection.connect(settings)


def start_on_loop(call: Any, loop: asyncio.AbstractEventLoop) -> Awaitable[None]:
    """Starts a call of this transport. After the result is awaited, `wait` does not block."""
    done: Awaitable[None] = call.start_on_loop(loop)
    return done
