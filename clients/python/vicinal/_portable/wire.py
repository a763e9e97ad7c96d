"""One connection of HTTP/1.1. It carries one request at a time."""

import asyncio
import gzip
import zlib
from collections import deque
from typing import cast

import h11

from ..types import Message
from .failures import Failure, parse

# So much of a stream is taken before it is read. The server holds back the rest.
_UNREAD_BYTES_MAX = 4 << 20

# A server that refuses a longer body closes the connection, and its answer may be lost in that.
# So it is asked first. The batches of a load are shorter, and need not wait.
_UNASKED_BYTES_MAX = 8 << 20
_ASKING_S = 1.0

# A request up to this size is written at once. A server that does not speak HTTP/1.1 closes the
# connection after the first bytes. A second write would then fail, and lose what the server has said.
_JOINED_BYTES_MAX = 64 << 10

_NEEDS_HTTP_PORT = "this wheel needs the HTTP port, by default 7879, and https:// if that has TLS"


class Wire(asyncio.Protocol):
    """Its methods raise `Failure`, and it must be closed then."""

    def __init__(self, address: str) -> None:
        self._address = address
        self._http = h11.Connection(h11.CLIENT)
        self._news = asyncio.Event()
        self._unread: deque[bytes] = deque()
        self._unread_bytes = 0
        self._end: str | None = None
        self._rest = b""
        self.status = 0
        self.headers: dict[str, str] = {}

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self._unread.append(data)
        self._unread_bytes += len(data)
        if self._unread_bytes > _UNREAD_BYTES_MAX:
            self._transport.pause_reading()
        self._news.set()

    def eof_received(self) -> None:
        self.connection_lost(None)

    def connection_lost(self, exc: Exception | None) -> None:
        self._end = str(exc or "") or "the connection was closed"
        self._news.set()

    def close(self) -> None:
        self._transport.abort()

    def is_free(self) -> bool:
        """Whether it can take a request."""
        states = (self._http.our_state, self._http.their_state)
        is_between = states in ((h11.IDLE, h11.IDLE), (h11.DONE, h11.DONE))
        return is_between and not (self._end or self._unread or self._transport.is_closing())

    async def send(self, path: str, headers: dict[str, str], body: bytes) -> None:
        """Sends a request, and reads the status and the headers of its answer."""
        if self._http.our_state is h11.DONE:
            self._http.start_next_cycle()
        lines = [*headers.items(), ("content-length", str(len(body)))]
        asks, event = len(body) > _UNASKED_BYTES_MAX, None
        if asks:
            lines.append(("expect", "100-continue"))
        head = h11.Request(method="POST" if body else "GET", target=path, headers=lines)
        unsent: list[h11.Event] = [head, h11.Data(body), h11.EndOfMessage()]
        if asks:
            self._write([unsent.pop(0)])
            try:
                async with asyncio.timeout(_ASKING_S):
                    event = await self._event()
            except TimeoutError:
                pass  # A proxy need not answer the question.
        if not isinstance(event, h11.Response):
            self._write(unsent)
        while not isinstance(event, h11.Response):
            event = await self._event()
        self.status = event.status_code
        self.headers = {name.decode(): value.decode("latin-1") for name, value in event.headers}

    async def answer(self) -> Message:
        parts: list[bytes] = []
        while part := await self._data():
            parts.append(part)
        body = b"".join(parts)
        if self.headers.get("content-encoding") == "gzip":
            try:
                body = gzip.decompress(body)
            except (OSError, EOFError, zlib.error) as error:
                raise self._broken(str(error)) from None
        return parse(self._address, self.status, self.headers, body)

    async def line(self) -> Message | None:
        """Returns the next answer of a stream, or None after the last."""
        parts = [self._rest]
        while b"\n" not in parts[-1]:
            if part := await self._data():
                parts.append(part)
            elif any(parts):
                raise self._broken("the answer broke off")
            else:
                return None
        parts[-1], _, self._rest = parts[-1].partition(b"\n")
        return parse(self._address, self.status, self.headers, b"".join(parts))

    def _write(self, events: list[h11.Event]) -> None:
        encode = self._http.send_with_data_passthrough
        parts = [data for event in events for data in encode(event) or ()]
        if sum(map(len, parts)) <= _JOINED_BYTES_MAX:
            parts = [b"".join(parts)]
        for data in parts:
            if not self._transport.is_closing():
                self._transport.write(memoryview(data))

    async def _data(self) -> bytes:
        event = await self._event() if self._http.their_state is h11.SEND_BODY else None
        return event.data if isinstance(event, h11.Data) else b""

    async def _event(self) -> object:
        try:
            while (event := self._http.next_event()) is h11.NEED_DATA:
                self._http.receive_data(await self._receive())
        except h11.RemoteProtocolError as error:
            raise self._broken(self._end or str(error)) from None
        return event

    async def _receive(self) -> bytes:
        while not (self._unread or self._end):
            self._news.clear()
            if not self._transport.is_closing():
                self._transport.resume_reading()
            await self._news.wait()
        data = self._unread.popleft() if self._unread else b""
        self._unread_bytes -= len(data)
        # The first frame of HTTP/2 begins so, and an alert of TLS.
        if not self.status and data.startswith((b"\0\0", b"\x15\3")):
            raise Failure(
                "invalid_argument",
                f"{self._address} does not speak HTTP/1.1, and may be the gRPC port; "
                f"{_NEEDS_HTTP_PORT}",
            )
        return data

    def _broken(self, reason: str) -> Failure:
        if not self.status and self._address.startswith("https"):
            reason += " (the server may need another client certificate; its log says why)"
        elif not self.status:
            reason += f" (if that is its gRPC port, {_NEEDS_HTTP_PORT})"
        text = f"cannot reach the server at {self._address}: {reason}"
        return Failure("unavailable", text, may_be_applied=True)
