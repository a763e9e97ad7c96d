"""The state of database and collection handles."""

from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

from .._channel import Channel
from .._data.embedder import Embedder
from .._data.schema import Schema
from ..errors import Error, InvalidArgument
from ..types import Message

T = TypeVar("T")


class Remote:
    """A collection on a server, and its last known schema."""

    def __init__(self, channel: Channel, name: str, embedder: Embedder | None = None) -> None:
        self.channel, self.embedder = channel, embedder
        self.fields: Message = {"database": channel.settings.database, "collection": name}
        self._schema: Schema | None = None

    def call(self, method: str, request: Message) -> Awaitable[Any]:
        return self.channel.call(method, self.fields | request)

    async def fresh_schema(self) -> Schema:
        self._schema = Schema((await self.call("Collections/DescribeCollection", {}))["spec"])
        return self._schema

    async def schema(self) -> Schema:
        return self._schema or await self.fresh_schema()

    async def with_schema(self, attempt: Callable[[Schema], Awaitable[T]]) -> T:
        """Runs a request, and runs it again if it was refused and the schema has changed."""
        known = self._schema
        if known is None:
            return await attempt(await self.fresh_schema())
        try:
            return await attempt(known)
        except InvalidArgument as error:
            refusal = error
        try:
            fresh = await self.fresh_schema()
            if fresh.spec != known.spec:
                return await attempt(fresh)
        except Error as error:
            error.may_be_applied |= refusal.may_be_applied
            raise
        raise refusal


class DatabaseHandle:
    """The part that `Database` and `AsyncDatabase` share."""

    # Without this, Python would iterate for ever over db[0], db[1] and so on.
    __iter__ = None

    def __init__(self, channel: Channel) -> None:
        self._channel = channel

    @property
    def address(self) -> str:
        """The server's address."""
        return self._channel.settings.address

    def __repr__(self) -> str:
        return f"<{type(self).__name__} at {self.address}>"


class CollectionHandle:
    """The part that `Collection` and `AsyncCollection` share."""

    def __init__(self, channel: Channel, name: str, embedder: Embedder | None = None) -> None:
        self._remote = Remote(channel, name, embedder)

    @property
    def name(self) -> str:
        """The collection's name or alias."""
        return str(self._remote.fields["collection"])

    def __bool__(self) -> bool:
        """True also without rows, so that `if collection:` asks whether there is a handle."""
        return True

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r} at {self._remote.channel.settings.address}>"


# The operations of this package become methods of the handles, so they may see inside them.


def channel_of(database: DatabaseHandle) -> Channel:
    return database._channel  # pyright: ignore[reportPrivateUsage]


def remote_of(collection: CollectionHandle) -> Remote:
    return collection._remote  # pyright: ignore[reportPrivateUsage]
