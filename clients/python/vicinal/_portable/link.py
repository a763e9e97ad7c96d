"""The connections to one address."""

import asyncio
import contextlib
import ipaddress
import math
import socket
import ssl
from collections.abc import AsyncGenerator
from typing import NamedTuple
from urllib.parse import urlsplit

from .._settings import Settings
from ..errors import InvalidArgument
from ..types import Message
from .credentials import tls_context
from .failures import Failure
from .runtime import on_thread
from .wire import Wire

CONNECT_TIMEOUT_S = 5.0

# The server is told the timeout, and has this long to say why it was missed.
_GRACE_S = 0.25

# Calls under way, for each of the option `connections`. macOS allows a process 256 files.
_CALLS_MAX = 32

# Load balancers often drop a connection after an idle minute, and need not say so.
_IDLE_S = 50

# The most that Linux takes.
_KEEP_ALIVE_S_MAX = 32_767

_HEALTH_TIMEOUT_S = 0.8


class Request(NamedTuple):
    method: str
    body: bytes
    headers: dict[str, str]
    """Those that are empty are not sent."""
    timeout: float | None


class Link:
    """A pool of connections. Only the loop's thread uses it, once it is made."""

    def __init__(self, address: str, settings: Settings) -> None:
        self.address, self._settings = address, settings
        has_tls, self._host, self._port = _parts(address, bool(settings.ca or settings.certificate))
        has_secret = settings.key is not None or settings.user is not None
        if has_secret and not (has_tls or settings.allow_plaintext or _is_loopback(self._host)):
            raise InvalidArgument(
                f"credentials are not sent to {self._host} without TLS; connect to https://, or "
                "give allow_plaintext=True on a network you trust"
            )
        self._tls = tls_context(settings) if has_tls else None
        self._authority = f"[{self._host}]" if ":" in self._host else self._host
        self._authority += f":{self._port}"
        self._places = asyncio.Semaphore(_CALLS_MAX * settings.connections)
        self._idle: dict[Wire, asyncio.TimerHandle] = {}
        self._health: asyncio.Task[bool] | None = None
        self._is_closed = False

    async def connect(self) -> None:
        self._release(await self._open())

    def close(self) -> None:
        """Calls that are under way go on."""
        self._is_closed = True
        for wire in list(self._idle):
            self._drop(wire)

    async def call(self, request: Request) -> Message:
        # A feed waits for changes, and must not keep the writes from being sent.
        place = contextlib.nullcontext() if request.method == "History/Changes" else self._places
        async with self._within(request.timeout), place:
            wire = await self._take()
            try:
                await self._send(wire, request, self._settings.compress)
                return await wire.answer()
            finally:
                self._release(wire)

    async def stream(self, request: Request) -> Wire:
        """Returns the connection of a stream that has begun. The caller closes it."""
        async with self._within(request.timeout):
            wire = await self._take()
            try:
                await self._send(wire, request, takes_gzip=False)
                if wire.status != 200:
                    await wire.answer()
            except BaseException:
                wire.close()
                raise
            return wire

    async def is_ready(self) -> bool:
        """Whether the node answers and knows a leader. Calls that wait together ask once."""
        if self._health is None or self._health.done():
            self._health = asyncio.create_task(self._ask_health())
        return await asyncio.shield(self._health)

    async def _ask_health(self) -> bool:
        try:
            async with self._within(_HEALTH_TIMEOUT_S):
                with contextlib.closing(await self._open()) as wire:
                    await wire.send("/readyz?writes", {"host": self._authority}, b"")
                    return wire.status < 500
        except Failure:
            return False

    @contextlib.asynccontextmanager
    async def _within(self, seconds: float | None) -> AsyncGenerator[None, None]:
        try:
            async with asyncio.timeout(seconds and seconds + _GRACE_S):
                yield
        except TimeoutError:
            text = f"no answer from {self.address} in time; allow a longer timeout or ask for less"
            raise Failure("deadline_exceeded", text, may_be_applied=True) from None

    async def _send(self, wire: Wire, request: Request, takes_gzip: bool) -> None:
        headers = {name: text for name, text in request.headers.items() if text}
        headers |= {"host": self._authority, "content-type": "application/json"}
        headers["accept-encoding"] = "gzip" if takes_gzip else "identity"
        if request.timeout:
            headers["connect-timeout-ms"] = str(math.ceil(request.timeout * 1000))
        await wire.send(f"/vicinal.v1.{request.method}", headers, request.body)

    async def _take(self) -> Wire:
        while self._idle:
            wire, timer = self._idle.popitem()
            timer.cancel()
            if wire.is_free():
                return wire
            wire.close()
        return await self._open()

    def _release(self, wire: Wire) -> None:
        if wire.is_free() and not self._is_closed:
            self._idle[wire] = asyncio.get_running_loop().call_later(_IDLE_S, self._drop, wire)
        else:
            wire.close()

    def _drop(self, wire: Wire) -> None:
        self._idle.pop(wire).cancel()
        wire.close()

    async def _open(self) -> Wire:
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                *others, last = await _resolve(self._host)
                for ip in others:
                    try:
                        async with asyncio.timeout(CONNECT_TIMEOUT_S / (len(others) + 1)):
                            return await self._open_at(ip)
                    except OSError as error:
                        if isinstance(error, ssl.SSLError):
                            raise
                return await self._open_at(last)
        except OSError as error:
            text = f"cannot reach the server at {self.address}: {_reason(error)}"
            raise Failure("unavailable", text) from None

    async def _open_at(self, ip: str) -> Wire:
        transport, wire = await asyncio.get_running_loop().create_connection(
            lambda: Wire(f"https://{self._authority}" if self._tls else self.address),
            ip,
            self._port,
            ssl=self._tls,
            server_hostname=self._host if self._tls else None,
        )
        if (seconds := self._settings.keep_alive) and not transport.is_closing():
            own = transport.get_extra_info("socket")
            pause = min(math.ceil(seconds), _KEEP_ALIVE_S_MAX)
            # macOS has the second name for the first. An older Windows refuses some of them.
            options = {"KEEPIDLE": pause, "KEEPALIVE": pause, "KEEPINTVL": 5, "KEEPCNT": 4}
            with contextlib.suppress(OSError):
                own.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
                for name, value in options.items():
                    if option := getattr(socket, f"TCP_{name}", None):
                        own.setsockopt(socket.IPPROTO_TCP, option, value)
        return wire


def _parts(address: str, needs_tls: bool) -> tuple[bool, str, int]:
    """Returns whether an address has TLS, its host and its port."""
    if "@" in address:
        raise InvalidArgument("an address holds no credentials; give `key` or `user`")
    try:
        url = urlsplit(address if "://" in address else f"//{address}")
        if url.scheme not in ("", "http", "https"):
            raise ValueError(f"`{url.scheme}://` is not spoken here")
        if url.scheme == "http" and needs_tls:
            raise ValueError("an authority or a certificate needs `https://`")
        if not url.hostname or " " in url.hostname or not url.hostname.isprintable():
            raise ValueError("it names no host")
        if url.port is None:
            raise ValueError("it names no port")
        return needs_tls or url.scheme == "https", url.hostname.encode("idna").decode(), url.port
    except ValueError as error:
        raise InvalidArgument(
            f"`{address}` is not an address: {error}; write host:port, for example 127.0.0.1:7879"
        ) from None


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"


async def _resolve(host: str) -> list[str]:
    with contextlib.suppress(ValueError):
        return [str(ipaddress.ip_address(host))]
    found = await on_thread(lambda: socket.getaddrinfo(host, None, type=socket.SOCK_STREAM))
    # A server listens on IPv4 by default, and Windows takes two seconds to give up on ::1.
    return sorted(dict.fromkeys(str(it[4][0]) for it in found), key=lambda ip: ":" in ip)


def _reason(error: OSError) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"{error}; name its authority in `ca`, and use a name that its certificate lists"
    if isinstance(error, ssl.SSLError):
        return f"{error}; check that the server has TLS"
    said = "the connection was refused" if isinstance(error, ConnectionRefusedError) else str(error)
    return f"{said or 'no answer'}; check that it runs (`vicinal serve`) and its HTTP address"
