"""The tenants of a collection with a shard key, and whether a server has them."""

import contextlib

from .._data.encoding import key_message
from .._data.schema import Schema
from .._data.values import from_message
from ..errors import InvalidArgument, NotFound, PermissionDenied, Unimplemented
from ..types import Consistency, Count, Key, Message, Tenant
from .copies import counted, weakest
from .handles import CollectionHandle, Remote, remote_of

_PAGE_TENANTS = 16_384
_TOO_OLD = "the server is too old for shard keys, splits and modes of replication; upgrade it"


async def list_tenants(
    self: CollectionHandle, *, consistency: Consistency | None = None
) -> list[Tenant]:
    """Returns all tenants that have rows, in the order of their keys."""
    request: Message = {"limit": _PAGE_TENANTS, "options": {"consistency": consistency}}
    found: list[Tenant] = []
    while True:
        answer = await remote_of(self).call("Rows/ListTenants", request)
        page = answer["tenants"]
        found += [
            Tenant(from_message(of["key"], None), of["rows"], of["bytes"], of["shard"])
            for of in page
        ]
        if not answer["has_more"]:
            return found
        request["after"] = page[-1]["key"]


async def drop_tenant(self: CollectionHandle, key: Key) -> Count:
    """Deletes all rows of a tenant at once. Returns how many there were."""
    remote = remote_of(self)

    async def attempt(schema: Schema) -> Count:
        answer = await remote.call("Rows/DropTenant", {"key": key_message(key, schema)})
        return counted(answer["deleted"], weakest(None, answer), answer["positions"])

    return await remote.with_schema(attempt)


def is_scaled(spec: Message) -> bool:
    """Whether a server that ignores `scaling` would behave differently."""
    scaling: Message = spec["scaling"] or {}
    is_quorum = str(scaling.get("replication") or "quorum").lower() == "quorum"
    return bool(scaling.get("shard_key") or scaling.get("auto_split") or not is_quorum)


async def check_server(remote: Remote) -> None:
    """Refuses a server that would ignore `scaling` in a declaration."""
    try:
        # The limit is refused, so nothing is read.
        with contextlib.suppress(InvalidArgument, NotFound, PermissionDenied):
            await remote.call("Rows/ListTenants", {"limit": 2**32 - 1})
    except Unimplemented:
        raise Unimplemented(_TOO_OLD) from None


async def check_kept(remote: Remote, wanted: Schema) -> None:
    """During a cluster's upgrade, an older node than the checked one may take the declaration."""
    if wanted.shard_key and not (await remote.fresh_schema()).shard_key:
        name = wanted.spec["name"]
        raise Unimplemented(f"`{name}` was declared without its shard key: {_TOO_OLD}")
