"""The answers of a streaming call. An export goes on with each new key of its client."""

import asyncio
import json

from ..types import Message
from .credentials import Credentials
from .failures import Failure
from .link import Link, Request
from .messages import decode
from .runtime import Call, close_with
from .wire import Wire

# A server accepts a token for 30 s after its end, so even one that is replaced only then is in time.
_RENEWAL_PAUSE_S = 2
_RENEWAL_TIMEOUT_S = 10


class Answers:
    """The side of a stream that the loop holds."""

    def __init__(self, wire: Wire, message: str) -> None:
        self._wire, self._message = wire, message
        self._renewals: asyncio.Task[None] | None = None
        self._why_not_renewed: str | None = None

    def keep_renewing(self, link: Link, credentials: Credentials) -> None:
        self._renewals = asyncio.create_task(self._renew(link, credentials))

    async def next(self) -> Message | None:
        try:
            line = await self._wire.line()
        except Failure as failure:
            self.close()
            if failure.code == "unauthenticated" and self._why_not_renewed:
                failure.text += f"; the renewal failed: {self._why_not_renewed}"
            raise failure.error() from None
        return None if line is None else decode(self._message, line)

    def close(self) -> None:
        self._wire.close()
        if self._renewals:
            self._renewals.cancel()

    async def _renew(self, link: Link, credentials: Credentials) -> None:
        body = json.dumps({"request_id": self._wire.headers.get("x-request-id")}).encode()
        # Another request may have brought a new key while the export began, so the first is sent.
        answered = None
        while True:
            await asyncio.sleep(_RENEWAL_PAUSE_S)
            unfetched = await credentials.refresh()
            headers = {"authorization": credentials.header}
            if headers == answered:
                self._why_not_renewed = unfetched or self._why_not_renewed
                continue
            try:
                await link.call(Request("Access/RenewExport", body, headers, _RENEWAL_TIMEOUT_S))
                answered, self._why_not_renewed = headers, unfetched
            except Failure as failure:
                self._why_not_renewed = failure.text
                if failure.code in ("unauthenticated", "permission_denied", "not_found"):
                    answered = headers


class Stream:
    """The caller's side. Dropping it ends the call."""

    def __init__(self, answers: Answers) -> None:
        self._loop, self._answers = asyncio.get_running_loop(), answers
        close_with(self, answers.close)

    def next(self) -> Call[Message | None]:
        """Returns a call whose result is the next answer, or None after the last."""
        return Call(self._loop, self._answers.next)
