"""The given addresses: which cluster they lead to, and which of them gets a request.

One node gets all requests until it fails or hangs. An attempt that hangs goes on beside the next,
and the first answer counts. Each request names its cluster, so that no other takes it.
"""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple, TypeVar

from .._settings import Settings
from .failures import Failure
from .link import CONNECT_TIMEOUT_S, Link, Request

T = TypeVar("T")

# How often a request that waits looks after its node.
_WATCH_PAUSE_S = 0.5

# How long a new connection waits for the other addresses, with and without a majority.
_STRAGGLERS_S = 0.2
_MINORITY_S = 0.8

# These say something about one node. Any other refusal would come from all of them.
_LOCAL_CODES = ("unavailable", "deadline_exceeded", "resource_exhausted")


class _Claim(NamedTuple):
    """A cluster, as one of its nodes describes it."""

    id: str
    has_peers: bool


class Nodes:
    def __init__(self, settings: Settings) -> None:
        self.links = [Link(address.strip(), settings) for address in settings.address.split(",")]
        self._may_repeat = settings.retries > 0
        self._cluster = _Claim("", has_peers=False)
        self._claims: dict[Link, _Claim] = {}
        self._down: set[Link] = set()
        self._tie: str | None = None

    async def connect(self, authorization: str) -> None:
        """One address must answer, and the others get a moment to name their clusters."""
        if len(self.links) == 1:
            return await self.links[0].connect()
        self._down.update(self.links)
        greetings = [asyncio.create_task(self._greet(it, authorization)) for it in self.links]
        try:
            while waiting := [task for task in greetings if not task.done()]:
                done, _ = await asyncio.wait(
                    waiting, timeout=self._patience(), return_when=asyncio.FIRST_COMPLETED
                )
                if not done:
                    break
        finally:
            for task in greetings:
                task.cancel()
        if not self._claims and all(reasons := [task.result() for task in greetings]):
            raise Failure("unavailable", "\n".join(reasons))

    def close(self) -> None:
        for link in self.links:
            link.close()

    def left_out(self) -> list[str]:
        return [link.address for link in self.links if self._is_foreign(link) and not self._tie]

    async def round(self, send: Callable[[Link, str], Awaitable[T]]) -> T:
        """Asks each node at most once. `send` gets the node, and the id of the cluster."""
        if len(self.links) == 1:
            return await send(self.links[0], "")
        if self._tie:
            raise Failure("invalid_argument", self._tie)
        untried = sorted(self.links, key=lambda it: (self._is_foreign(it), it in self._down))
        del untried[len(untried) if self._may_repeat else 1 :]
        attempts: dict[asyncio.Task[T | Failure], Link] = {}
        failure: Failure | None = None
        try:
            while untried or attempts:
                if untried and self._down.issuperset(attempts.values()):
                    link = untried.pop(0)
                    self._down.discard(link)
                    attempts[asyncio.create_task(self._attempt(link, send))] = link
                for task in await self._watch(attempts):
                    link, outcome = attempts.pop(task), task.result()
                    if not isinstance(outcome, Failure):
                        return outcome
                    if outcome.code not in (_LOCAL_CODES if attempts else ["unavailable"]):
                        raise outcome
                    # A node's own words say more than a broken connection.
                    if failure is None or outcome.is_refusal and not self._is_foreign(link):
                        failure = outcome
                # The others may soon have a new leader, so a node that hangs is not waited for.
                is_hopeless = not untried and self._down.issuperset(attempts.values())
                if failure and failure.is_refusal and is_hopeless:
                    break
        finally:
            for task in attempts:
                task.cancel()
        assert failure is not None, "a round ends with an answer or a failure"
        raise failure

    async def _attempt(self, link: Link, send: Callable[[Link, str], Awaitable[T]]) -> T | Failure:
        cluster = self._cluster
        try:
            answer = await send(link, cluster.id)
        except Failure as failure:
            is_silent = failure.code == "deadline_exceeded" and not failure.is_refusal
            if is_silent or failure.code == "unavailable" and not self._is_foreign(link):
                self._put_last(link)
            self._hear(link, failure)
            return failure
        self._down.discard(link)
        if cluster.id:
            self._claims[link] = cluster
        return answer

    async def _watch(self, attempts: dict[asyncio.Task[T], Link]) -> list[asyncio.Task[T]]:
        """Returns the attempts that have ended, or none when a node turns out to hang."""

        async def until_silent(link: Link) -> None:
            await asyncio.sleep(_WATCH_PAUSE_S)
            while await link.is_ready():
                await asyncio.sleep(_WATCH_PAUSE_S)
            self._put_last(link)

        watches = [asyncio.create_task(until_silent(link)) for link in attempts.values()]
        tasks: list[asyncio.Task[Any]] = [*attempts, *watches]
        try:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for watch in watches:
                watch.cancel()
        return [task for task in attempts if task.done()]

    async def _greet(self, link: Link, authorization: str) -> str:
        """Returns why a node cannot be reached, if so."""
        # Over HTTP only refusals name the cluster, so this asks for a field that does not exist.
        body, headers = b'{"which_cluster":true}', {"authorization": authorization}
        try:
            await link.call(Request("Access/WhoAmI", body, headers, CONNECT_TIMEOUT_S))
        except Failure as failure:
            if not failure.is_refusal:
                return failure.text
            if failure.code != "unavailable":
                self._down.discard(link)
            self._hear(link, failure)
        return ""

    def _patience(self) -> float | None:
        if 2 * len(self._members(self._cluster.id)) > len(self.links):
            return _STRAGGLERS_S
        # A server without peers may be a node that has lost its directory.
        return _MINORITY_S if self._cluster.has_peers else None

    def _put_last(self, link: Link) -> None:
        self._down.add(link)
        self.links = sorted(self.links, key=lambda it: it is link)

    def _is_foreign(self, link: Link) -> bool:
        return self._claims.get(link, self._cluster).id != self._cluster.id

    def _members(self, cluster: str) -> list[Link]:
        return [link for link, claim in self._claims.items() if claim.id == cluster]

    def _hear(self, link: Link, failure: Failure) -> None:
        """Chooses the cluster anew. One with peers beats one without, then more addresses fewer."""
        if named := failure.headers.get("vicinal-cluster"):
            self._claims[link] = _Claim(named, failure.headers.get("vicinal-has-peers") == "true")

        def is_up(cluster: str) -> bool:
            return not self._down.issuperset(self._members(cluster))

        def weight(cluster: str) -> tuple[bool, int, bool]:
            has_peers = _Claim(cluster, has_peers=True) in self._claims.values()
            # Of two lone servers, one may stand in for the other.
            return has_peers, len(self._members(cluster)), not has_peers and is_up(cluster)

        # A cluster with peers is never left for a server without.
        own, claims = self._cluster, self._claims.values()
        known = {it.id for it in claims if it.id == own.id or it.has_peers or not own.has_peers}
        best = [it for it in known if weight(it) == max(map(weight, known))]
        self._tie = None
        if len(best) == 1:
            self._cluster = _Claim(best[0], has_peers=weight(best[0])[0])
        elif any(map(is_up, best)):
            addresses = " and ".join(sorted(self._members(it)[0].address for it in best))
            self._tie = (
                f"the servers at {addresses} do not belong to one cluster; "
                "give addresses of one cluster only"
            )
