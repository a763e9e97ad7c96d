"""When a call is repeated, and after what delay. The figures are those of the Rust client."""

import asyncio
import random
import time
from collections.abc import Awaitable, Callable
from typing import TypeVar

from .._settings import Settings
from ..errors import InvalidArgument
from .credentials import Credentials
from .failures import Failure
from .link import Link, Request
from .nodes import Nodes

T = TypeVar("T")

_FIRST_WAIT_S = 0.1
_WAIT_S_MAX = 2.0

# An overloaded server gets so many retries, and then one for so many answered calls.
_RETRIES_IN_A_ROW = 100
_CALLS_PER_RETRY = 10


class Retries:
    def __init__(self, settings: Settings, nodes: Nodes, credentials: Credentials) -> None:
        self._retries, self._timeout = settings.retries, settings.timeout
        self._nodes, self._credentials = nodes, credentials
        self._owed_calls = 0

    async def run(
        self, request: Request, send: Callable[[Link, Request], Awaitable[T]], *, is_write: bool
    ) -> T:
        """Makes attempts until one counts. The error of a write says if one may have been applied."""
        doubt_count = 0

        async def attempt(link: Link, cluster: str) -> T:
            nonlocal doubt_count
            own = {"authorization": self._credentials.header, "vicinal-cluster": cluster}
            doubt_count += 1
            try:
                return await send(link, request._replace(headers=request.headers | own))
            except Failure as failure:
                doubt_count -= not failure.may_be_applied
                raise

        try:
            return await self._repeat(attempt)
        except Failure as failure:
            failure.may_be_applied = doubt_count > 0
            if is_write and doubt_count:
                failure.add_doubt()
            raise failure.error() from None

    async def _repeat(self, attempt: Callable[[Link, str], Awaitable[T]]) -> T:
        retry, began, may_renew = 0, time.monotonic(), True
        while True:
            header = self._credentials.header
            try:
                answer = await self._nodes.round(attempt)
            except Failure as failure:
                if may_renew and failure.code == "unauthenticated":
                    may_renew = False
                    if await self._has_new_key(header, failure):
                        continue
                if (wait := self._wait(retry, failure, time.monotonic() - began)) is None:
                    raise
                await asyncio.sleep(wait)
                retry += 1
            else:
                self._owed_calls = max(self._owed_calls - 1, 0)
                return answer

    async def _has_new_key(self, refused: str, failure: Failure) -> bool:
        try:
            return await self._credentials.replace(refused)
        except InvalidArgument as error:
            failure.text += f"; {error}"
            return False

    def _wait(self, retry: int, failure: Failure, spent_s: float) -> float | None:
        """The seconds before the next attempt, or None if the failure is final."""
        hint = failure.retry_after
        # The server has tried its model as often as is of use.
        may_pass = failure.code == "unavailable" and failure.reason != "MODEL_FAILED"
        if retry >= self._retries or hint is None and not may_pass:
            return None
        # The caller's own random numbers must not depend on retries.
        jitter = random.SystemRandom().random()
        step = min(_FIRST_WAIT_S * 2.0 ** min(retry, 32), _WAIT_S_MAX)
        wait = max(step * (0.5 + jitter / 2), (hint or 0) * (1 + jitter / 4))
        # A node of a cluster has waited for a leader itself before it refuses.
        has_waited = failure.is_refusal and len(self._nodes.links) > 1
        if self._timeout and spent_s + wait > self._timeout and (hint is not None or has_waited):
            return None
        if failure.reason == "OVERLOADED" and failure.code == "resource_exhausted":
            if self._owed_calls + _CALLS_PER_RETRY > _RETRIES_IN_A_ROW * _CALLS_PER_RETRY:
                return None
            self._owed_calls += _CALLS_PER_RETRY
        return wait
