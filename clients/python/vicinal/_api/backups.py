"""Snapshots. A store is a folder of the server or an s3:// URL, by default `snapshots.store`."""

import os
from typing import Any

from .._names import listed
from .._progress import Meter
from .._warning import warn
from ..errors import Internal
from ..types import FilePath, Key, Message, Names, Progress, Snapshot
from .handles import DatabaseHandle, channel_of


async def create_snapshot(
    self: DatabaseHandle,
    collections: Names = (),
    *,
    store: FilePath = "",
    label: str = "",
    all_databases: bool = False,
    progress: Progress = None,
) -> Snapshot:
    """Takes a snapshot of some collections, of all in this database, or of `all_databases`."""
    request: Message = {
        "store": os.fspath(store),
        "database": "*" if all_databases else channel_of(self).settings.database,
        "collections": listed(collections),
        "label": label,
    }
    snapshot: Snapshot = await _follow(self, "CreateSnapshot", request, progress)
    return snapshot


async def snapshots(self: DatabaseHandle, *, store: FilePath = "") -> list[Snapshot]:
    """Lists the snapshots of a store, oldest first."""
    answer = await channel_of(self).call("Snapshots/ListSnapshots", {"store": os.fspath(store)})
    return list(answer["snapshots"])


async def restore_snapshot(
    self: DatabaseHandle,
    snapshot: str,
    *,
    store: FilePath = "",
    collection: str | None = None,
    into: str | None = None,
    aliases: bool = False,
    everything: bool = False,
    access: bool = False,
    progress: Progress = None,
) -> list[str]:
    """Restores all collections of a snapshot or one, and returns their names. `into` renames it.

    snapshot: an id, or "latest". access: also users, keys and roles. everything: each collection
    returns to its own database, with its aliases, unless it is restored already. "latest" without a
    collection implies it.
    """
    everything = everything or (snapshot == "latest" and not collection)
    request: Message = {
        "store": os.fspath(store),
        "snapshot": snapshot,
        "collection": collection,
        "into_database": "" if everything else channel_of(self).settings.database,
        "into_collection": into,
        "aliases": aliases,
        "everything": everything,
        "access": access,
    }
    restored = await _follow(self, "RestoreSnapshot", request, progress)
    if (everything or access) and not restored["snapshot"]:
        raise Internal("the server has restored only collections; upgrade it")
    if users := restored.get("access"):
        for name in users["left_out"]:
            warn(f"left out {name}, which would replace this server's admin")
    return [found["collection"] for found in restored["collections"]]


async def restore_tenant(
    self: DatabaseHandle,
    snapshot: str,
    collection: str,
    key: Key,
    *,
    store: FilePath = "",
    into: str | None = None,
    progress: Progress = None,
) -> Message:
    """Upserts a tenant's rows from a snapshot. Returns their number as `rows`."""
    database = channel_of(self).settings.database or "default"
    request: Message = {
        "store": os.fspath(store),
        "snapshot": snapshot,
        "collection": collection if "/" in collection else f"{database}/{collection}",
        "key": str(key),
        "into_database": database,
        "into_collection": into,
    }
    return dict(await _follow(self, "RestoreTenant", request, progress))


async def verify_snapshot(
    self: DatabaseHandle, snapshot: str, *, store: FilePath = "", progress: Progress = None
) -> list[Message]:
    """Reads every file of a snapshot, and returns the damaged ones."""
    request = {"store": os.fspath(store), "snapshot": snapshot}
    return list((await _follow(self, "VerifySnapshot", request, progress))["damaged"])


async def delete_snapshot(self: DatabaseHandle, snapshot: str, *, store: FilePath = "") -> None:
    """Removes a snapshot, and the files that no other one needs."""
    request = {"store": os.fspath(store), "snapshot": snapshot}
    await channel_of(self).for_long_call(retries=0).call("Snapshots/DeleteSnapshot", request)


async def _follow(
    database: DatabaseHandle, method: str, request: Message, progress: Progress
) -> Any:
    """Reads answers until one has a result beside its progress."""
    # These calls carry no request id, so they must not be repeated.
    channel = channel_of(database).for_long_call(retries=0)
    stream = await channel.call(f"Snapshots/{method}", request)
    try:
        with Meter(progress, "snapshot", "bytes") as meter:
            while answer := await channel.finish(stream.next()):
                if step := answer.pop("progress"):
                    meter.show(step["bytes"], step["bytes_total"] or None)
                for result in answer.values():
                    if result is not None:
                        for text in result.get("warnings", []):
                            warn(text)
                        return result
    finally:
        # A traceback would keep the stream, and the server's work, alive.
        del stream
    raise Internal("the server ended the call before it was done")
