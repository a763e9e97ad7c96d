"""The store of far collections, and the caches in front of it."""

from ..types import Message
from .handles import CollectionHandle, DatabaseHandle, channel_of, remote_of


async def warm(self: CollectionHandle) -> list[Message]:
    """Loads a far collection into the caches of its nodes, as far as they have room.

    It returns the bytes of each node, or its `failure`. It has no time limit.
    """
    remote = remote_of(self)
    channel = remote.channel.for_long_call(retries=0)
    return list((await channel.call("Store/WarmCollection", remote.fields))["nodes"])


async def verify_store(self: DatabaseHandle, collection: str | None = None) -> list[Message]:
    """Reads the packs of one far collection, or of all in all databases. Returns the damaged ones."""
    channel = channel_of(self).for_long_call(retries=0)
    request = {"database": channel.settings.database, "collection": collection}
    return list((await channel.call("Store/VerifyStore", request))["damaged"])


async def claim_store(self: DatabaseHandle) -> int:
    """Makes the store this cluster's, and returns the number of the claim.

    Sweeps then remove all packs that this cluster does not name, also those of another cluster.
    """
    answer = await channel_of(self).for_long_call(retries=0).call("Store/ClaimStore", {})
    return int(answer["owner_number"])
