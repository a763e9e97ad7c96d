"""Collections, their columns, their aliases and their databases."""

from typing import Any, Unpack

from .._data.declaration import (
    Declaration,
    MultiVector,
    SparseVector,
    Vector,
    allowed_name,
    collection_message,
    multi_column_message,
    scalar_message,
    sparse_column_message,
    vector_message,
)
from .._data.schema import Schema
from .._warning import warn
from ..errors import AlreadyExists, InvalidArgument, NotFound
from ..types import Applied, Description, Message
from . import models, tenants, texts
from .handles import CollectionHandle, DatabaseHandle, Remote, channel_of, remote_of
from .levels import check_level


async def create(self: DatabaseHandle, name: str, declared: Declaration) -> None:
    if declared.get("default_text") and declared.get("texts") is None:
        raise InvalidArgument("`default_text` names one of `texts`, which are not given")
    try:
        await _declare(self, "CreateCollection", {"spec": collection_message(name, declared)})
    except AlreadyExists as error:
        if str(error).startswith("collection "):
            advice = "give `exist_ok=True` to open it, or change it with `apply`"
            error.args = (f"{str(error).partition(';')[0]}; {advice}",)
        raise


async def apply(
    self: DatabaseHandle,
    name: str,
    *,
    dry_run: bool = False,
    drop_columns: bool = False,
    **declared: Unpack[Declaration],
) -> Applied:
    """Creates a collection, or changes it to match. It takes the arguments of `create`.

    Without `texts`, the text indexes stay as they are. `texts={}` drops them.
    """
    spec = collection_message(name, declared, needs_vectors=False)
    if spec["texts"] is None and (default := declared.get("default_text")):
        found = await Remote(channel_of(self), name).fresh_schema()
        spec["texts"] = {"indexes": list(found.texts.values()), "default_text": default}
    for kind in ("sparse", "multi") if drop_columns else ():
        spec[kind] = spec[kind] or {"columns": []}
    request: Message = {"spec": spec, "dry_run": dry_run, "drop_columns": drop_columns}
    applied: Applied = await _declare(self, "ApplyCollection", request)
    return applied


async def list_collections(self: DatabaseHandle) -> list[str]:
    """Returns the names of the collections."""
    return [found["name"] for found in (await _call(self, "ListCollections", {}))["collections"]]


async def drop(self: DatabaseHandle, name: str, *, missing_ok: bool = False) -> None:
    """Drops a collection with its rows and aliases. `undrop` brings it back."""
    try:
        if lost := (await _call(self, "DropCollection", {"collection": name}))["not_kept"]:
            warn(lost)
    except NotFound:
        if not missing_ok:
            raise


async def rename(
    self: DatabaseHandle, name: str, new_name: str, *, database: str | None = None
) -> None:
    """Gives a collection another name. Its aliases follow.

    With `database` it moves there, and that is made if it is missing.
    """
    request = {"collection": name, "new_name": new_name, "new_database": database or ""}
    await _call(self, "RenameCollection", request)


async def databases(self: DatabaseHandle) -> list[str]:
    """Returns the names of the server's databases in which you may read something."""
    answer = await channel_of(self).call("Collections/ListDatabases", {})
    return [found["name"] for found in answer["databases"]]


async def create_database(self: DatabaseHandle, name: str, *, exist_ok: bool = False) -> None:
    """Creates a database without collections. A database is also made by its first collection."""
    try:
        await channel_of(self).call("Collections/CreateDatabase", {"database": name})
    except AlreadyExists:
        if not exist_ok:
            raise


async def drop_database(self: DatabaseHandle, name: str, *, missing_ok: bool = False) -> None:
    """Drops a database that has no collections."""
    try:
        await channel_of(self).call("Collections/DropDatabase", {"database": name})
    except NotFound:
        if not missing_ok:
            raise


async def aliases(self: DatabaseHandle) -> dict[str, str]:
    """Returns the collection of each alias."""
    answer = await _call(self, "ListAliases", {})
    return {found["alias"]: found["collection"] for found in answer["aliases"]}


async def set_alias(self: DatabaseHandle, alias: str, collection: str) -> str | None:
    """Points an alias at a collection, and returns the one that it pointed at before."""
    answer = await _call(self, "SetAlias", {"alias": alias, "collection": collection})
    return answer["previous"] or None


async def drop_alias(self: DatabaseHandle, alias: str) -> None:
    """Removes an alias. Its collection stays."""
    await _call(self, "DropAlias", {"alias": alias})


async def describe(self: CollectionHandle) -> Description:
    """Returns the declaration, the number of rows, the shards, and the segments and indexes."""
    description: Description = await remote_of(self).call("Collections/DescribeCollection", {})
    return description


async def add_column(self: CollectionHandle, name: str, column: object) -> None:
    """Adds a column of vectors, a `Column` or a type. Rows get its default, or null."""
    remote, name, is_later = remote_of(self), allowed_name(name), isinstance(column, MultiVector)
    if isinstance(column, Vector):
        request = {"vector": vector_message(name, column) | {"nullable": True}}
        is_later = models.is_later(request["vector"])
        if _has_sources(request["vector"]):
            await check_level(remote)
    elif isinstance(column, MultiVector):
        request = {"multi": multi_column_message(name, column) | {"nullable": True}}
    elif isinstance(column, SparseVector):
        await texts.check_server(remote)
        request = {"sparse": sparse_column_message(name, column) | {"nullable": True}}
    else:
        request = {"column": scalar_message(name, column)}
    if is_later:
        await models.check_server(remote)
    await remote.call("Collections/AddColumn", request)
    if is_later:
        await models.check_kept(remote, {name})


async def drop_column(self: CollectionHandle, name: str) -> None:
    """Drops a column and its values. `Database.undrop` brings them back in a copy."""
    answer = await remote_of(self).call("Collections/DropColumn", {"column": name})
    if answer["not_kept"]:
        warn(answer["not_kept"])


async def flush(self: CollectionHandle, *, wait_indexed: bool = False) -> None:
    """Seals the growing segments, and can wait until all have their index.

    Writes are durable and searchable without it. It has no time limit.
    """
    remote = remote_of(self)
    await remote.channel.for_long_call().call(
        "Rows/Flush", remote.fields | {"wait_indexed": wait_indexed}
    )


def _has_sources(vector: Message) -> bool:
    return bool(vector["embed"] and vector["embed"]["also_from"])


async def _declare(database: DatabaseHandle, method: str, request: Message) -> Any:
    """Sends a declaration, and makes sure that the server leaves nothing of it out."""
    wanted = Schema(request["spec"])
    remote = Remote(channel_of(database), wanted.spec["name"])
    has_words, is_scaled = bool(wanted.texts or wanted.sparse), tenants.is_scaled(wanted.spec)
    if any(map(texts.has_later_settings, wanted.texts.values())) or any(
        map(_has_sources, wanted.vectors.values())
    ):
        await check_level(remote)
    if later := models.later_columns(wanted):
        await models.check_server(remote)
    elif is_scaled or has_words:
        await (tenants.check_server if is_scaled else texts.check_server)(remote)
    answer = await _call(database, method, request)
    if not request.get("dry_run"):
        await tenants.check_kept(remote, wanted)
        if has_words:
            await texts.check_kept(remote, wanted)
        if later:
            await models.check_kept(remote, later)
    return answer


async def _call(database: DatabaseHandle, method: str, request: Message) -> Any:
    channel = channel_of(database)
    return await channel.call(
        f"Collections/{method}", request | {"database": channel.settings.database}
    )
