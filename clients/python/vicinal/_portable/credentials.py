"""The header `authorization`, and TLS."""

import asyncio
import base64
import ssl
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import certifi

from .._settings import Settings
from ..errors import InvalidArgument
from .runtime import on_thread

_FETCH_TIMEOUT_S = 30


class Credentials:
    """A password, a key, or the latest key of the caller's function."""

    def __init__(self, settings: Settings) -> None:
        self._fetch = settings.key if callable(settings.key) else None
        self._fetching = asyncio.Lock()
        self.can_change = self._fetch is not None
        self.header = ""
        if settings.user is not None:
            pair = f"{settings.user}:{settings.password}".encode()
            self.header = f"Basic {base64.b64encode(pair).decode()}"
        elif settings.key is not None and not self.can_change:
            self.header = _bearer(settings.key)

    async def replace(self, old: str) -> bool:
        """Says whether there is another header. Requests that fail together ask the function once."""
        if fetch := self._fetch:
            try:
                async with asyncio.timeout(_FETCH_TIMEOUT_S), self._fetching:
                    if self.header == old:
                        self.header = _bearer(await on_thread(lambda: _fetched(fetch)))
            except TimeoutError:
                reason = f"that takes more than {_FETCH_TIMEOUT_S} s"
                raise InvalidArgument(f"the key cannot be fetched: {reason}") from None
        return self.header != old

    async def refresh(self) -> str | None:
        """Returns why there is no new key. The old one may still be good, so the server decides."""
        try:
            await self.replace(self.header)
        except InvalidArgument as error:
            return str(error)
        return None


def tls_context(settings: Settings) -> ssl.SSLContext:
    """Trusts only the given authority, or else those of the system."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        if settings.ca:
            context.load_verify_locations(cadata=settings.ca.encode("ascii", "ignore").decode())
            context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        else:
            context.load_default_certs()
            # Python cannot read the keychain of macOS, and Windows fetches most roots on demand.
            if sys.platform != "linux":
                context.load_verify_locations(certifi.where())
        if settings.certificate:
            # `ssl` reads a key only from a file. The folder is private to this user.
            with tempfile.TemporaryDirectory() as folder:
                chain, key = Path(folder, "chain"), Path(folder, "key")
                chain.write_bytes(settings.certificate.encode())
                key.write_bytes((settings.certificate_key or settings.certificate).encode())
                context.load_cert_chain(chain, key, password="")
    except ssl.SSLError as error:
        raise InvalidArgument(
            f"TLS cannot be set up: {error}; the authority, the certificate and its key must be "
            "PEM, without a passphrase"
        ) from None
    return context


def _fetched(fetch: Callable[[], object]) -> object:
    try:
        return fetch()
    except Exception as error:
        reason = f"{type(error).__name__}: {error}"
        raise InvalidArgument(f"the key cannot be fetched: {reason}") from error


def _bearer(key: object) -> str:
    if not isinstance(key, str):
        raise InvalidArgument(f"the key must be a str, not {type(key).__name__}")
    header = f"Bearer {key.strip()}".strip()
    if not (header.isascii() and header.isprintable()):
        raise InvalidArgument("the key has several lines or a foreign character; copy it again")
    return header
