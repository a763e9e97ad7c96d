"""Taking back writes and drops, clones, erasure and checks."""

import re
from collections.abc import Sequence
from datetime import timedelta

from .._data.encoding import checked_ids, ids_message, key_message
from .._data.frames import column_values
from .._data.values import filter_message, is_many, to_microseconds
from .._warning import warn
from ..errors import InvalidArgument
from ..types import Count, Key, Message, Moment, Parameters, Written
from .handles import CollectionHandle, DatabaseHandle, Remote, channel_of, remote_of

_SPAN = r"(\d+(?:\.\d+)?) *([smhd]|(?:sec|second|min|minute|hour|day)s?)(?: ago)?"
_UNITS_S = {"s": 1, "m": 60, "h": 3_600, "d": 86_400}


async def history(self: DatabaseHandle, name: str = "") -> Message:
    """Returns the `drops`, and the `collections` with their reach and their large `writes`."""
    return dict(await Remote(channel_of(self), name).call("History/DescribeHistory", {}))


async def standby(self: DatabaseHandle) -> list[Message]:
    """Returns the server's roles as a standby, with `source`, `is_whole`, `lag_us` and `promoted_us`."""
    return list((await channel_of(self).call("Standby/DescribeStandby", {}))["roles"])


async def undo(
    self: CollectionHandle,
    write: Written | Count | Message | None = None,
    *,
    since: Moment | None = None,
    filter: str | None = None,
    parameters: Parameters | None = None,
    key: Key | None = None,
    dry_run: bool = False,
) -> Message:
    """Takes back one write, or all `since` a moment. Counts `restored`, `removed` and `skipped`.

    write: what a write or an undo returned, or one of the `writes` of `Database.history`.
    """
    positions: Sequence[Message] | None = (
        write.get("positions") if isinstance(write, dict) else getattr(write, "positions", None)
    )
    if (write is None) == (since is None) or (since is None and positions is None):
        raise InvalidArgument('give either a result that has `positions`, or since="20min"')
    if since is None and not positions:
        return {"restored": 0, "removed": 0, "skipped": 0, "positions": [], "began_us": 0}
    remote, request = remote_of(self), moment_fields("since", since)
    request.update(positions=positions, filter=filter_message(filter, parameters), dry_run=dry_run)
    answer = await _call(remote, "Undo", request, key)
    if remote.channel.settings.consistency == "session":
        # The undo had a connection of its own. A strong read brings this one's session up to it.
        await remote.call("Rows/Count", {"options": {"consistency": "strong"}})
    return answer


async def clone(self: CollectionHandle, into: str, *, at: Moment | None = None) -> Message:
    """Makes the writable copy `into`, of now or of a moment. Returns its `collection` and `rows`."""
    return await _call(remote_of(self), "CloneCollection", {"into": into, **moment_fields("at", at)})


async def undrop(
    self: DatabaseHandle, name: str, *, id: int = 0, into: str = "", at: Moment | None = None
) -> Message:
    """Brings back the latest drop of a name, or that with this `id`. That of a column needs `into`."""
    request: Message = {"dropped": True, "drop_id": id, "into": into, **moment_fields("at", at)}
    return await _call(Remote(channel_of(self), name), "CloneCollection", request)


async def erase(
    self: CollectionHandle, *, key: Key | None = None, ids: object = None, dropped: bool = False
) -> Message:
    """Removes deleted rows and drops for good. Returns the `snapshots` and `clones` that may have them.

    key: only this tenant's rows have to go. ids: only these rows.
    dropped: only the dropped collections of this name.
    """
    remote = remote_of(self)
    request: Message = {"dropped": dropped}
    if ids is not None:
        # A release that lacks this call would ignore the ids, and erase all deleted rows.
        await remote.channel.call("Standby/DescribeStandby", {})
        schema = await remote.fresh_schema()
        given = column_values("ids", ids if is_many(ids) else [ids])
        request["ids"] = ids_message(checked_ids(given, schema), schema)
    return await _call(remote, "Erase", request, key)


async def verify(self: CollectionHandle) -> list[Message]:
    """Has every replica check its files and graphs. Returns those that have `problems`."""
    answer = await _call(remote_of(self), "VerifyCollection", {})
    return [replica for replica in answer["replicas"] if replica["problems"]]


async def _call(remote: Remote, method: str, request: Message, key: Key | None = None) -> Message:
    """These calls carry no request id, so they are sent once. They have no time limit."""
    if key is not None:
        request["key"] = key_message(key, await remote.fresh_schema())
    channel = remote.channel.for_long_call(retries=0)
    answer: Message = await channel.call(f"History/{method}", remote.fields | request)
    for text in answer.get("warnings", []):
        warn(text)
    return answer


def moment_fields(name: str, given: Moment | None) -> Message:
    try:
        if isinstance(given, str) and (span := re.fullmatch(_SPAN, given.strip().lower())):
            given = timedelta(seconds=float(span[1]) * _UNITS_S[span[2][0]])
        if isinstance(given, timedelta):
            return {"ago_us": given // timedelta(microseconds=1)}
        # Seconds, whether since 1970 or before now, would name a moment before all writes.
        if isinstance(given, int | float) and given < 10**14:
            raise ValueError
        return {} if given is None else {f"{name}_us": to_microseconds(given)}
    except (TypeError, ValueError, OverflowError):
        ways = 'a timedelta, a datetime, or a text like "20min" or "2027-01-05 10:30"'
        raise InvalidArgument(f"{name}={given!r} is no moment; give {ways}") from None
