"""A connection: it gives writes their ids, and reads their consistency and their session."""

import functools
import os
import re
from typing import Any, Self

from .._settings import Settings
from ..errors import InvalidArgument
from ..types import Message
from . import api
from .credentials import Credentials
from .failures import Failure
from .link import Link, Request
from .messages import decode, encode
from .nodes import Nodes
from .retries import Retries
from .runtime import Call, close_with, own_loop
from .streams import Answers, Stream

# The positions that a request may carry. The reads of a longer session are strong.
_SHARDS_MAX = 1024

# Later versions than 00 may add fields.
_TRACEPARENT = re.compile(
    r"(?!ff|00.{54})[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}(-[!-~]*)?"
)


class Connection:
    """A `vicinal._calls.Connection`. Dropping it closes its sockets."""

    def __init__(self, settings: Settings) -> None:
        # The address of a local server keeps it running, so only a copy is held.
        self._settings = settings = settings._replace(address=str(settings.address))
        self._loop = own_loop()
        self._nodes, self._credentials = Nodes(settings), Credentials(settings)
        self._retries = Retries(settings, self._nodes, self._credentials)
        self._session: dict[int, int] = {}
        """The latest position of each shard. Only the loop's thread changes it."""
        close_with(self, self._nodes.close)

    async def open(self) -> Self:
        """Makes one attempt, so that a wrong address shows at once."""
        await self._credentials.replace(self._credentials.header)
        try:
            await self._nodes.connect(self._credentials.header)
        except Failure as failure:
            raise failure.error() from None
        return self

    def left_out(self) -> list[str]:
        return self._nodes.left_out()

    def call(self, method: str, request: Message, traceparent: str | None = None) -> Call[Any]:
        if traceparent is not None and not _TRACEPARENT.fullmatch(traceparent.strip()):
            raise InvalidArgument(
                f"{traceparent!r} is no traceparent; one looks like "
                "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
            )
        kind = api.method(method)
        if kind.takes("WriteOptions"):
            options: Message = request.get("options") or {}
            request = request | {"options": options | {"request_id": os.urandom(16)}}
        elif kind.takes("ReadOptions"):
            request = self._as_read(request)
        elif method == "Search/Explain":
            request = request | {"search": self._as_read(request["search"])}
        headers = {"traceparent": (traceparent or "").strip()}
        sent = Request(method, encode(kind.request, request), headers, self._settings.timeout)
        work = self._stream if kind.is_stream else self._answer
        return Call(self._loop, functools.partial(work, kind, sent))

    def _as_read(self, request: Message) -> Message:
        options: Message = dict(request.get("options") or {})
        for name in ("consistency", "balance"):
            if options.get(name) is None:
                options[name] = getattr(self._settings, name)
        if str(options["consistency"]).lower() == "session":
            session = self._session.copy()
            if len(session) > _SHARDS_MAX:
                options["consistency"] = "strong"
            else:
                own = [{"shard": shard, "index": index} for shard, index in session.items()]
                options["session"] = [*(options.get("session") or ()), *own]
        return request | {"options": options}

    async def _answer(self, kind: api.Method, request: Request) -> Message:
        is_write = request.method.startswith("Rows/") and kind.takes("WriteOptions")
        answer = decode(kind.answer, await self._retries.run(request, Link.call, is_write=is_write))
        for position in answer.get("read_at") or answer.get("positions") or ():
            if len(self._session) <= _SHARDS_MAX:
                shard = position["shard"]
                self._session[shard] = max(position["index"], self._session.get(shard, 0))
        return answer

    async def _stream(self, kind: api.Method, request: Request) -> Stream:
        async def begin(link: Link, request: Request) -> Stream:
            answers = Answers(await link.stream(request), kind.answer)
            if request.method == "Rows/Export" and self._credentials.can_change:
                answers.keep_renewing(link, self._credentials)
            return Stream(answers)

        await self._credentials.refresh()
        return await self._retries.run(request, begin, is_write=False)


def connect(settings: Settings) -> Call[Connection]:
    return Call(own_loop(), Connection(settings).open)
