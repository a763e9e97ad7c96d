"""The types of arguments and answers. Answers have the fields of their gRPC messages."""

import os
from collections.abc import Callable, Mapping, Sequence
from datetime import date, timedelta
from typing import Any, Literal, NamedTuple, Protocol, TypeAlias, TypedDict

Message: TypeAlias = dict[str, Any]
Metric: TypeAlias = Literal["l2", "ip", "cosine", "hamming", "jaccard"]
Element: TypeAlias = Literal["f32", "f16", "bf16", "i8", "u8", "binary"]
Consistency: TypeAlias = Literal["strong", "session", "bounded", "eventual"]
Balance: TypeAlias = Literal["least", "round_robin", "hash"]
Tier: TypeAlias = Literal["near", "far"]
Replication: TypeAlias = Literal["quorum", "sync", "async"]
Key: TypeAlias = int | str
Moment: TypeAlias = timedelta | date | str | int
"""A time before now, also like "20min", or a time: in ISO 8601 or microseconds. No zone is UTC."""
Fusion: TypeAlias = Literal["rrf", "min_max", "dbsf", "arctan"]
Recommending: TypeAlias = Literal["average", "best", "sum"]
FilePath: TypeAlias = str | os.PathLike[str]
Names: TypeAlias = str | Sequence[str]
TextColumns: TypeAlias = Names | Mapping[str, int]
Parameters: TypeAlias = Mapping[str, object]
Progress: TypeAlias = bool | Callable[[int, int | None], object] | None
"""Whether to show a line on stderr, or a function that gets the amount done and the total.

`None` shows the line in terminals and notebooks, after the first second.
"""


class TextModel(Protocol):
    """A model that embeds queries in another way than stored texts, like those of LangChain."""

    def embed_documents(self, texts: list[str], /) -> object: ...

    def embed_query(self, text: str, /) -> object: ...


Embed: TypeAlias = Callable[[list[str]], object] | TextModel | FilePath
"""What embeds texts in the client. A name or a folder stands for a `vicinal.onnx.Model`."""


Reranking: TypeAlias = Callable[[str, list[str]], object] | FilePath
"""A function of a question and texts that gives a score for each, or a model's name.

A path or a name with a slash stands for a `vicinal.onnx.Reranker`. Other names are the server's.
"""


class Facet(NamedTuple):
    """Counts the matches of a search by a column, a path like "meta.color", or "month(created)".

    "min_max(price)" gives the least and the greatest value instead, as a slider needs them.
    """

    column: str
    limit: int = 10
    order: Literal["count", "key"] = "count"
    filter: str | None = None
    """What the user has chosen here. It holds for the hits and the other facets, not for this one."""


class Ranges(NamedTuple):
    """Counts the matches before, between and behind ascending numbers or times."""

    column: str
    bounds: Sequence[object]
    filter: str | None = None
    """As in `Facet`."""


class ConnectOptions(TypedDict, total=False):
    """The keyword arguments of `connect`."""

    database: str
    timeout: float | None
    retries: int
    key: str | Callable[[], str] | None
    user: str | None
    password: str | None
    ca: FilePath | None
    certificate: FilePath | None
    certificate_key: FilePath | None
    allow_plaintext: bool
    consistency: Consistency | None
    balance: Balance | None
    hedge_percent: int | None
    discover: bool | None
    compress: bool
    connections: int
    keep_alive: float | None
    multiplex: bool


class SearchOptions(TypedDict, total=False):
    """The keyword arguments of all searches."""

    columns: Names
    filter: str | None
    parameters: Parameters | None
    vector_column: str | None
    text_index: str | None
    all_words: bool
    syntax: bool
    typos: bool
    prefix: bool
    fuse: Fusion | None
    min_words: int | str | None
    text_weight: float | None
    depth: int | None
    rerank: Reranking | None
    highlight: bool
    snippets: int | None
    total: bool
    facets: Sequence[str | Facet | Ranges]
    count_groups: bool
    order_by: Names
    min_recall: float | None
    effort: int | None
    exact: bool
    radius: float | None
    inner_radius: float | None
    offset: int
    group_by: str | None
    group_size: int
    allow_cached: bool
    partial_ok: bool
    consistency: Consistency | None
    balance: Balance | None


class StageOptions(TypedDict, total=False):
    """The keyword arguments of all stages in `vicinal.query`."""

    name: str | None
    weight: float | None
    depth: int | None
    filter: str | None
    parameters: Parameters | None
    radius: float | None


class FrameOptions(TypedDict, total=False):
    """The keyword arguments of `to_pandas` and its kin."""

    columns: Names
    parameters: Parameters | None
    progress: Progress


class Copies(NamedTuple):
    """How safe a write was when it was acknowledged, in the batch and shard with the fewest copies."""

    synced: int
    """The voting copies that had it on their disks."""
    voters: int
    pending: bool
    """With replication="async": a part was not applied yet, and is missing from the counts."""


class Count(int):
    """The rows that a write changed. If its copies are `pending`, there may be more."""

    copies: Copies | None = None
    """None if nothing was sent, or if the server is too old to tell."""
    positions: Sequence[Message] = ()
    """Its places in the shards' logs, by which `Collection.undo` finds it."""

    def __repr__(self) -> str:
        return f"{int(self)}{' (more are pending)' if self.copies and self.copies.pending else ''}"


class Written(NamedTuple):
    """The outcome of an insert, an upsert or an update."""

    inserted: int
    updated: int
    """Rows that were replaced or changed."""
    skipped: list[int | str]
    """Ids that existed in an insert, were missing in an update, or failed the condition."""

    @property
    def copies(self) -> Copies | None:
        """None if nothing was sent, or if the server is too old to tell."""
        return getattr(self, "_copies", None)

    @property
    def pending(self) -> int:
        """With replication="async": rows that were acknowledged before they could be counted."""
        return getattr(self, "_pending", 0)

    @property
    def positions(self) -> Sequence[Message]:
        """Its places in the shards' logs, by which `Collection.undo` finds it."""
        return getattr(self, "_positions", ())

    def __repr__(self) -> str:
        first, more = self.skipped[:10], len(self.skipped) - 10
        skipped = f"{repr(first)[:-1]}, … {more:,} more]" if more > 0 else repr(first)
        rest = f"skipped={skipped}" + (f", pending={self.pending}" if self.pending else "")
        return f"Written(inserted={self.inserted}, updated={self.updated}, {rest})"


class Replaced(NamedTuple):
    """The outcome of `Collection.replace`."""

    inserted: int
    updated: int
    deleted: int


class Imported(NamedTuple):
    """The files of a folder by what became of them, and the chunks that were written."""

    added: int
    changed: int
    unchanged: int
    deleted: int
    chunks: int


class Tenant(NamedTuple):
    """The rows with one value of the shard key."""

    key: Key
    rows: int
    bytes: int
    """An estimate for its vectors and other values."""
    shard: int


class Refused(NamedTuple):
    """A row whose text a model refused."""

    id: int | str
    key: Key | None
    reason: str


class Embedded(NamedTuple):
    """What `Collection.embed` did with the rows that had no vector."""

    embedded: int
    blank: int
    """Rows whose text is null or blank. They stay without a vector."""
    changed: int
    """Rows that were deleted or got another text meanwhile."""
    refused: list[Refused]


class UpdatedParts(NamedTuple):
    """What `Collection.update_where` with `in_parts` has done so far."""

    updated: int
    positions: list[Message]
    """Its writes, for `Collection.undo`."""
    cursor: bytes
    """Where the next part begins."""


class Applied(TypedDict):
    """The difference between a collection and its new declaration."""

    created: bool
    changes: list[dict[str, str]]
    segments_to_reindex: int


class Description(TypedDict):
    """A collection's declaration and state."""

    spec: Message
    collection_id: int
    rows: int
    segments: list[Message]
    aliases: list[str]
    fully_indexed: bool
    log_bytes: int
    queries: Message | None
    shards: list[Message]
    tiering: Message | None
    texts: Message | None
    sparse: Message | None
    scaling: Message | None
    index_dimensions: list[Message]
    multi: Message | None
    embeddings: list[Message]


class Snapshot(TypedDict):
    """A snapshot in a store."""

    id: str
    label: str
    created_us: int
    server_version: str
    collections: list[Message]
    damage: str
    written_files: int
    written_bytes: int
    scheduled: bool
    access: bool
