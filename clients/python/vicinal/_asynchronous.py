"""The asyncio client."""

import os
from collections.abc import Generator, Sequence
from typing import Any, NoReturn, Self, Unpack

from ._api import (
    backups,
    catalogue,
    creating,
    feed,
    folders,
    models,
    monitoring,
    past,
    reading,
    replacing,
    searching,
    store,
    texts,
    writing,
)
from ._api.embedded_columns import Embedding
from ._api.handles import CollectionHandle, DatabaseHandle
from ._api.tenants import drop_tenant, list_tenants
from ._channel import AsyncChannel
from ._data.declaration import Declaration, ServerModel
from ._data.embedder import embedder
from ._settings import resolve
from .errors import InvalidArgument
from .types import ConnectOptions, Embed, Metric, Names, Progress


class AsyncCollection(CollectionHandle):
    """A `Collection` whose methods are awaited. Pages are read with `async for`."""

    describe = catalogue.describe
    add_column = catalogue.add_column
    drop_column = catalogue.drop_column
    add_text_index = texts.add_text_index
    drop_text_index = texts.drop_text_index
    flush = catalogue.flush
    warm = store.warm

    changes = feed.changes
    undo = past.undo
    clone = past.clone
    erase = past.erase
    verify = past.verify

    insert = writing.insert
    upsert = writing.upsert
    update = writing.update
    replace = replacing.replace
    import_folder = folders.import_folder
    modify = writing.modify
    update_where = writing.update_where
    delete = writing.delete
    embed = models.embed
    drop_tenant = drop_tenant
    tenants = list_tenants

    get = reading.get
    count = reading.count
    scroll = reading.scroll
    export = reading.export
    aggregate = reading.aggregate
    map = reading.map
    to_pandas = reading.to_pandas
    to_polars = reading.to_polars
    to_arrow = reading.to_arrow

    search = searching.search
    search_batch = searching.search_batch
    search_pages = searching.search_pages
    explain = searching.explain
    analyze = texts.analyze

    def __len__(self) -> NoReturn:
        raise TypeError("`len` cannot wait for the server; use `await collection.count()`")


class AsyncDatabase(DatabaseHandle):
    """A `Database` whose methods are awaited. It is not tied to one event loop."""

    async def create(
        self,
        name: str,
        data: object = None,
        *,
        ids: object = None,
        metric: Metric | None = None,
        exist_ok: bool = False,
        progress: Progress = None,
        embed: Embed | ServerModel | None = None,
        embed_from: Names | None = None,
        embed_into: str | None = None,
        **declared: Unpack[Declaration],
    ) -> AsyncCollection:
        """Creates a collection. See `Database.create`."""
        import asyncio

        # An ONNX model may have to be downloaded.
        own = (
            None
            if embed is None and not (embed_from or embed_into)
            else await asyncio.to_thread(embedder, embed, embed_from, embed_into)
        )
        collection = AsyncCollection(self._channel, name, own)
        await creating.create(
            self,
            collection,
            data,
            declared,
            ids=ids,
            metric=metric,
            exist_ok=exist_ok,
            progress=progress,
            embedding=Embedding(embed, embed_from, embed_into),
        )
        return collection

    def collection(
        self,
        name: str,
        *,
        embed: Embed | None = None,
        embed_from: Names | None = None,
        embed_into: str | None = None,
    ) -> AsyncCollection:
        """Returns a collection by name or alias, without asking whether it exists.

        embed, embed_from, embed_into: as in `create`. The server does not keep them.
        """
        if isinstance(embed, ServerModel):
            raise InvalidArgument("a `ServerModel` is part of the declaration; leave out `embed`")
        return AsyncCollection(self._channel, name, embedder(embed, embed_from, embed_into))

    def __getitem__(self, name: str) -> AsyncCollection:
        """The same as `collection`."""
        return AsyncCollection(self._channel, name)

    def __contains__(self, name: str) -> NoReturn:
        raise TypeError(
            f"`in` cannot wait for the server; use `{name!r} in await connection.list()`"
        )

    apply = catalogue.apply
    list = catalogue.list_collections
    drop = catalogue.drop
    undrop = past.undrop
    history = past.history
    standby = past.standby
    rename = catalogue.rename
    aliases = catalogue.aliases
    set_alias = catalogue.set_alias
    drop_alias = catalogue.drop_alias
    models = models.list_models
    databases = catalogue.databases
    create_database = catalogue.create_database
    drop_database = catalogue.drop_database

    create_snapshot = backups.create_snapshot
    snapshots = backups.snapshots
    restore_snapshot = backups.restore_snapshot
    restore_tenant = backups.restore_tenant
    verify_snapshot = backups.verify_snapshot
    delete_snapshot = backups.delete_snapshot

    verify_store = store.verify_store
    claim_store = store.claim_store

    windows = monitoring.windows
    slow = monitoring.slow
    findings = monitoring.findings

    async def close(self) -> None:
        """Closes the connection."""
        self._channel.close()

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        await self._channel.connection()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def connect_async(
    address: str | Sequence[str] | None = None, **options: Unpack[ConnectOptions]
) -> AsyncDatabase:
    """Like `connect`, for asyncio. It connects on `await`, on `async with`, or at first use."""
    return AsyncDatabase(AsyncChannel(resolve(address, options, os.environ)))
