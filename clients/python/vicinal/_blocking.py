"""The blocking client."""

import functools
import os
import sys
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator, Sequence
from typing import Any, ParamSpec, Self, TypeVar, Unpack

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
from ._channel import Channel
from ._data.declaration import Declaration, ServerModel
from ._data.embedder import embedder
from ._data.rows import Pages
from ._settings import resolve
from .errors import InvalidArgument
from .types import ConnectOptions, Embed, Metric, Names, Progress

P = ParamSpec("P")
T = TypeVar("T")


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs an operation on a blocking channel, where it ends in its first step."""
    try:
        coroutine.send(None)
    except StopIteration as stop:
        result: T = stop.value
        return result
    raise AssertionError("a blocking channel never suspends")


def _blocking(operation: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, T]:
    @functools.wraps(operation)
    def method(*args: P.args, **kwargs: P.kwargs) -> T:
        return run(operation(*args, **kwargs))

    return method


def _iterating(operation: Callable[P, AsyncGenerator[T, None]]) -> Callable[P, Pages[T]]:
    @functools.wraps(operation)
    def method(*args: P.args, **kwargs: P.kwargs) -> Pages[T]:
        return Pages(_stepped(operation(*args, **kwargs)))

    return method


def _stepped(pages: AsyncGenerator[T, None]) -> Generator[T, None, None]:
    # A running asyncio loop would adopt the generator, and close it when the loop ends.
    hooks = sys.get_asyncgen_hooks()
    sys.set_asyncgen_hooks(None, None)
    step = pages.asend(None)
    sys.set_asyncgen_hooks(*hooks)
    try:
        while True:
            yield run(step)
            step = pages.asend(None)
    except StopAsyncIteration:
        return
    finally:
        run(pages.aclose())


class Collection(CollectionHandle):
    """A collection. Threads can share it, and it can be passed to other processes."""

    describe = _blocking(catalogue.describe)
    add_column = _blocking(catalogue.add_column)
    drop_column = _blocking(catalogue.drop_column)
    add_text_index = _blocking(texts.add_text_index)
    drop_text_index = _blocking(texts.drop_text_index)
    flush = _blocking(catalogue.flush)
    warm = _blocking(store.warm)

    changes = _iterating(feed.changes)
    undo = _blocking(past.undo)
    clone = _blocking(past.clone)
    erase = _blocking(past.erase)
    verify = _blocking(past.verify)

    insert = _blocking(writing.insert)
    upsert = _blocking(writing.upsert)
    update = _blocking(writing.update)
    replace = _blocking(replacing.replace)
    import_folder = _blocking(folders.import_folder)
    modify = _blocking(writing.modify)
    update_where = _blocking(writing.update_where)
    delete = _blocking(writing.delete)
    embed = _blocking(models.embed)
    drop_tenant = _blocking(drop_tenant)
    tenants = _blocking(list_tenants)

    get = _blocking(reading.get)
    count = _blocking(reading.count)
    scroll = _iterating(reading.scroll)
    export = _iterating(reading.export)
    aggregate = _blocking(reading.aggregate)
    map = _blocking(reading.map)
    to_pandas = _blocking(reading.to_pandas)
    to_polars = _blocking(reading.to_polars)
    to_arrow = _blocking(reading.to_arrow)

    search = _blocking(searching.search)
    search_batch = _blocking(searching.search_batch)
    search_pages = _iterating(searching.search_pages)
    explain = _blocking(searching.explain)
    analyze = _blocking(texts.analyze)

    def __len__(self) -> int:
        return self.count()


class Database(DatabaseHandle):
    """A connection to a database of a server. `db["words"]` is one of its collections."""

    def create(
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
    ) -> Collection:
        """Creates a collection, from a declaration or from its first rows.

        data, ids, progress: rows to insert, as in `Collection.insert`. They show the columns that
            are not declared. Without ids, they are numbered from 0. A `Folder` is imported as by
            `Collection.import_folder`, into columns such as path, heading, text and page.
        metric: the metric of the vectors in `data`, by default "l2", and with `embed` "cosine".
        embed: what turns texts into vectors, for writes and searches: a function from a list of
            texts to their vectors, the name or folder of an ONNX model, an object like those of
            LangChain, or a `ServerModel`. Only the last does not run in this process.
        embed_from: the column of the texts, or several. By default `text`, the only one of strings,
            or the only one in a text index.
        embed_into: the column of the vectors. By default the default one, or a new one `vector`.
        exist_ok: open the collection if it exists with the declared columns and text indexes.
        vector: a `Vector` for the column named "vector".
        columns: a type, a `Column`, a `Vector`, a `SparseVector` or a `MultiVector` for each other.
        texts: a `TextIndex` for each name. One index alone, or its columns, is named "text".
        default_text: the text index of searches that name none, by default the first.
        id: `int` (the default) or `str`.
        default_vector: the vector column of searches that name none.
        ttl: a timestamp column that says when each row expires.
        segments: when to seal a segment, by `max_rows`, `max_bytes` and `max_interval_s`.
        shard_key: the column of `str` or `int` that names each row's tenant. It cannot be changed.
        shards: how many shards the rows are spread over. A higher number in `apply` splits them.
        auto_split, split_above_bytes: whether a shard splits by itself, and from which size.
        replication: a write is acknowledged by most copies ("quorum"), all ("sync") or one ("async").
        sync_wait_ms, sync_strict: how long "sync" waits for the last copies, and whether it fails then.
        replicas: the voting copies of each shard in a cluster: 1, 3, 5 or 7. By default at most 3.
        readers: further copies that only answer reads.
        tier: "near" keeps sealed vectors on the disk, "far" in the server's store.
        far_above_bytes: a shard of a far collection stays near until its vectors have this size.
        """
        collection = Collection(self._channel, name, embedder(embed, embed_from, embed_into))
        run(
            creating.create(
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
        )
        return collection

    def collection(
        self,
        name: str,
        *,
        embed: Embed | None = None,
        embed_from: Names | None = None,
        embed_into: str | None = None,
    ) -> Collection:
        """Returns a collection by name or alias, without asking whether it exists.

        embed, embed_from, embed_into: as in `create`. The server does not keep them.
        """
        if isinstance(embed, ServerModel):
            raise InvalidArgument("a `ServerModel` is part of the declaration; leave out `embed`")
        return Collection(self._channel, name, embedder(embed, embed_from, embed_into))

    def __getitem__(self, name: str) -> Collection:
        """The same as `collection`."""
        return Collection(self._channel, name)

    def __contains__(self, name: str) -> bool:
        return name in self.list() or name in self.aliases()

    apply = _blocking(catalogue.apply)
    list = _blocking(catalogue.list_collections)
    drop = _blocking(catalogue.drop)
    undrop = _blocking(past.undrop)
    history = _blocking(past.history)
    standby = _blocking(past.standby)
    rename = _blocking(catalogue.rename)
    aliases = _blocking(catalogue.aliases)
    set_alias = _blocking(catalogue.set_alias)
    drop_alias = _blocking(catalogue.drop_alias)
    models = _blocking(models.list_models)
    databases = _blocking(catalogue.databases)
    create_database = _blocking(catalogue.create_database)
    drop_database = _blocking(catalogue.drop_database)

    create_snapshot = _blocking(backups.create_snapshot)
    snapshots = _blocking(backups.snapshots)
    restore_snapshot = _blocking(backups.restore_snapshot)
    restore_tenant = _blocking(backups.restore_tenant)
    verify_snapshot = _blocking(backups.verify_snapshot)
    delete_snapshot = _blocking(backups.delete_snapshot)

    verify_store = _blocking(store.verify_store)
    claim_store = _blocking(store.claim_store)

    windows = _blocking(monitoring.windows)
    slow = _blocking(monitoring.slow)
    findings = _blocking(monitoring.findings)

    def close(self) -> None:
        """Closes the connection."""
        self._channel.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def connect(
    address: str | Sequence[str] | None = None, **options: Unpack[ConnectOptions]
) -> Database:
    """Connects to `host:port` or `https://host:port`, by default VICINAL_ADDRESS or 127.0.0.1:7878.

    The portable wheel takes the HTTP port instead, by default 7879.

    key, or user and password: the credentials. The key may be a function that gives the current one.
    ca, certificate, certificate_key: PEM files or texts for TLS.
    allow_plaintext: send credentials to another machine even without TLS.
    database: the database, by default "default".
    timeout: seconds for each attempt, by default 30. None is no limit.
    retries: how often to repeat a call while the server is unavailable, by default 5.
    compress: compress long requests and answers by zstd. It pays for texts on a slow network.
    connections: how many connections to each address take the calls in turn, by default 1.
    keep_alive: seconds of silence after which a connection sends a ping, by default 20. None is never.
    multiplex: whether small calls share one gRPC stream, by default True.

    For a cluster, give a list of addresses, or separate them by commas.

    consistency: how fresh reads are: "strong" (the default), "session", "bounded" or "eventual".
    balance: how reads choose a replica: "least", "round_robin" or "hash".
    hedge_percent: how many of 100 searches may go to a second replica when they are slow.
    discover: also use the addresses that nodes advertise. It is the default with several addresses.
    """
    channel = Channel(resolve(address, options, os.environ))
    run(channel.connection())
    return Database(channel)
