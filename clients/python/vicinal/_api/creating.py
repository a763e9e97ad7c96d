"""Creates a collection or opens it, also from its first rows."""

from collections.abc import Iterable

from .._data.declaration import Declaration, collection_message
from .._data.documents import Folder
from .._data.embedder import is_blank
from .._data.frames import index_of
from .._data.inference import Plan
from .._data.schema import Schema
from .._data.tables import UNNAMED, Source, Table, has_bare_texts, renamed
from .._names import check_keywords
from .._warning import warn
from ..errors import AlreadyExists, InvalidArgument, NotFound
from ..types import Message, Metric, Progress
from . import catalogue, folders, texts
from .embedded_columns import Embedding, has_server_model
from .handles import CollectionHandle, DatabaseHandle, Remote, remote_of
from .loading import Load


async def create(
    self: DatabaseHandle,
    collection: CollectionHandle,
    data: object,
    declared: Declaration,
    *,
    ids: object,
    metric: Metric | None,
    exist_ok: bool,
    progress: Progress,
    embedding: Embedding,
) -> None:
    check_keywords(declared, Declaration.__annotations__)
    remote, name, embeds = remote_of(collection), collection.name, embedding.embed is not None

    async def declare(whole: Declaration, sample: Iterable[Table]) -> None:
        # A function is not paid to show the dimension of a collection that exists.
        if embeds and not (exist_ok and remote.embedder and await _exists(remote)):
            whole = await embedding.with_vectors(remote, whole, sample, metric)
        if found := await _create(self, remote, whole, declared if exist_ok else None):
            vectors = collection_message(name, whole, needs_vectors=False)["vectors"]
            wanted = [it for it in vectors if metric or it["embed"]]
            _check_columns(name, wanted, found.vectors, ("metric",) if metric else ())

    if isinstance(data, Folder):
        whole = folders.declaration(data, declared, is_full=True)
        # A collection that exists may be a basic one.
        declared = folders.declaration(data, declared, is_full=False)
        embedding = folders.embedding(embedding)
        remote.embedder = remote.embedder and remote.embedder.or_from(embedding.sources)
        await declare(whole, ())
        await folders.import_folder(collection, data, progress=progress)
        return None
    if data is None:
        if ids is not None or (metric is not None and not embeds):
            raise InvalidArgument("`ids` and `metric` go with data; a `Vector` has its own metric")
        return await declare(embedding.with_texts(declared) if embeds else declared, ())
    source = Source(data, ids, has_positions=True)
    load = Load(remote, "Rows/Insert", {}, source)
    is_embedded = embeds or has_server_model(declared)

    def named(table: Table) -> Table:
        if (
            is_embedded
            and UNNAMED in table
            and (has_bare_texts(table) or all(map(is_blank, table[UNNAMED])))
        ):
            return renamed(table, UNNAMED, embedding.bare_column(declared))
        return dict(table)

    sample = await source.look_ahead()
    plan = Plan(list(map(named, sample)), index_of(data), metric, declared, is_embedded=is_embedded)
    whole = embedding.with_texts(plan.declaration) if embeds and not sample else plan.declaration
    await declare(whole, (plan.convert(named(table)) for table in sample))
    try:
        written = await load.run(progress, lambda table: plan.convert(named(table)))
    except Exception as error:
        # An empty collection would be in the way of the corrected call.
        is_mistake = isinstance(error, InvalidArgument) or load.has_failed_to_embed
        if is_mistake and not exist_ok and (await remote.call("Rows/Count", {}))["rows"] == 0:
            await catalogue.drop(self, name)
        raise
    if written.skipped:
        warn(
            f"{len(written.skipped):,} rows were left out, since `{name}` has their ids, "
            f"such as {written.skipped[0]!r}; `upsert` replaces rows"
        )


async def _exists(remote: Remote) -> bool:
    try:
        await remote.fresh_schema()
    except NotFound:
        return False
    return True


async def _create(
    self: DatabaseHandle, remote: Remote, whole: Declaration, stated: Declaration | None
) -> Schema | None:
    """With `stated`, a collection may exist if it agrees with that part. Its schema is returned."""
    name = remote.fields["collection"]
    if stated is None:
        await catalogue.create(self, name, whole)
        return None
    try:
        found = await remote.fresh_schema()
    except NotFound:
        try:
            await catalogue.create(self, name, whole)
            return None
        except AlreadyExists:
            found = await remote.fresh_schema()
    wanted = collection_message(name, stated, needs_vectors=False)
    _check_columns(name, wanted["vectors"], found.vectors, ("dimension", "metric", "element"))
    _check_columns(name, wanted["columns"], found.scalars, ("type", "is_array"))
    searched = Schema(wanted)
    _check_columns(name, list(searched.sparse.values()), found.sparse, ("element",))
    _check_columns(
        name, list(searched.multi.values()), found.multi, ("dimension", "metric", "element")
    )
    for index in searched.texts.values():
        if difference := texts.difference(index, found):
            raise AlreadyExists(f"collection `{name}` exists {difference}; {_WAYS_OUT}")
    if stated.get("default_text") not in (None, found.default_text):
        raise AlreadyExists(f"collection `{name}` exists with another `default_text`; {_WAYS_OUT}")
    if searched.shard_key not in (None, found.shard_key):
        has = (
            f"with the shard key `{found.shard_key}`" if found.shard_key else "without a shard key"
        )
        raise AlreadyExists(f"collection `{name}` exists {has}; drop it, or choose another name")
    if "id" in stated and wanted["id_type"] != found.id_type:
        raise AlreadyExists(f"collection `{name}` exists with {found.id_type} ids; {_WAYS_OUT}")
    return found


_WAYS_OUT = "change it with `apply`, drop it, or choose another name"


def _model(column: Message) -> str:
    embed = column.get("embed")
    if not embed:
        return "no model"
    return f"the model `{embed['model']}` for `{'`, `'.join([embed['from'], *embed['also_from']])}`"


def _check_columns(
    name: str, wanted: list[Message], found: dict[str, Message], keys: tuple[str, ...]
) -> None:
    def differs(own: Message, column: Message, key: str) -> bool:
        if key == "dimension" and not column[key]:
            return False
        return str(own.get(key) or False).lower() != str(column.get(key) or False).lower()

    for column in wanted:
        own = found.get(column["name"])
        if own is None:
            difference = f"without the column `{column['name']}`"
        elif column.get("embed") and _model(own) != _model(column):
            difference = f"with {_model(own)} in `{own['name']}`, not {_model(column)}"
        elif key := next((it for it in keys if differs(own, column, it)), None):
            difference = f"with {key} {own.get(key)} in `{own['name']}`, not {column[key]}"
        else:
            continue
        raise AlreadyExists(f"collection `{name}` exists {difference}; {_WAYS_OUT}")
