"""Declarations of columns and collections."""

import re
import typing
from collections.abc import Mapping, Sequence
from datetime import datetime
from types import NoneType, UnionType
from typing import Any, Literal, TypedDict

from .._names import check_keywords, listed
from .._warning import warn
from .._wheel import column_name
from ..errors import InvalidArgument
from ..types import Element, Message, Metric, Names, Replication, TextColumns, Tier
from .languages import language_name
from .values import CONVERTERS, MISFITS, is_many, is_mapping, shown

_TYPES: dict[object, str] = {
    bool: "bool",
    int: "int64",
    float: "float64",
    str: "string",
    datetime: "timestamp",
    dict: "json",
}
# The types of numpy, pandas, polars and Arrow that have another name here.
_FRAME_TYPES = {
    "uint8": "int16",
    "uint16": "int32",
    "uint32": "int64",
    "uint64": "int64",
    **dict.fromkeys(["float", "float16", "halffloat"], "float32"),
    **dict.fromkeys(["double", "decimal", "decimal128"], "float64"),
    "boolean": "bool",
    **dict.fromkeys(["str", "object", "category", "categorical", "large_string"], "string"),
    **dict.fromkeys(["datetime64", "datetime", "date", "date32"], "timestamp"),
    "struct": "json",
}
_VALUE_FIELDS: dict[object, str] = {bool: "bool_value", int: "int_value", float: "double_value"}


class _Record:
    """Compares and prints its attributes. `dataclasses` would add a third to the import's time."""

    def __eq__(self, other: object) -> bool:
        return type(other) is type(self) and vars(other) == vars(self)

    def __repr__(self) -> str:
        fields = ", ".join(f"{name}={value!r}" for name, value in vars(self).items())
        return f"{type(self).__name__}({fields})"


class ServerModel(_Record):
    """A model in the server's configuration, which embeds the texts of writes and searches.

    source: the column of `str` with the texts, or several. As `embed` of `create`, it may be left to be found.
    query_prefix, row_prefix: what is put before the texts, if not as the configuration says.
    """

    def __init__(
        self,
        name: str,
        source: Names | None = None,
        *,
        query_prefix: str | None = None,
        row_prefix: str | None = None,
    ) -> None:
        self.name = name
        self.source = source
        self.query_prefix = query_prefix
        self.row_prefix = row_prefix


class Vector(_Record):
    """A vector column. `index` is a kind like "hnsw", or parameters like {"kind": "hnsw", "m": 32}.

    With {"dimensions": 256}, the index has only the first dimensions.
    With `any_metric`, a later declaration may give it another metric.
    With `embed`, the server makes the vectors, and `dimension` may be None. In `apply`, None keeps
    the column's model, and False takes it away.
    """

    def __init__(
        self,
        dimension: int | None,
        metric: Metric,
        *,
        element: Element = "f32",
        nullable: bool = False,
        index: str | Mapping[str, object] | None = None,
        any_metric: bool = False,
        embed: ServerModel | Literal[False] | None = None,
    ) -> None:
        self.dimension = dimension
        self.metric: Metric = metric
        self.element: Element = element
        self.nullable = nullable
        self.index = index
        self.any_metric = any_metric
        self.embed = embed


class MultiVector(_Record):
    """A column with a list of vectors in each row, which is scored by MaxSim."""

    def __init__(
        self,
        dimension: int,
        metric: Literal["ip", "cosine"],
        *,
        element: Literal["f32", "f16"] = "f32",
        nullable: bool = False,
    ) -> None:
        self.dimension = dimension
        self.metric = metric
        self.element = element
        self.nullable = nullable


class SparseVector(_Record):
    """A column of sparse vectors, which are scored by the inner product."""

    def __init__(self, *, element: Literal["f32", "f16"] = "f32", nullable: bool = False) -> None:
        self.element = element
        self.nullable = nullable


class TextIndex(_Record):
    """An index of the words in columns of `str` or `list[str]`.

    Only `k1`, `b`, `stop_words` and `synonyms` can change.

    columns: one name, several, or weights from 1 to 16 like {"title": 2, "body": 1}.
    language: the language whose stems are taken, like "english" or "en". None does not stem.
    split: "code" also cuts `camelCase`, and keeps `snake_case` whole beside its parts.
        "products" finds `MT-1023` by its parts and as a whole.
    accents: whether letters lose the marks that people leave out.
    symbols: signs that count as letters, like "+#".
    stop_words: words that make no hit alone: a language's name for its usual ones, or a list.
    synonyms: lists of words or phrases that find each other, and one-way entries like
        {"nyc": ["new york"]}. For these three, None keeps what the index has.
    positions: whether phrases can be searched.
    k1, b: how much the repeats of a word and the length of a row count in BM25.
    """

    def __init__(
        self,
        columns: TextColumns,
        *,
        language: str | None = None,
        split: Literal["words", "code", "products"] = "words",
        accents: Literal["fold", "keep"] = "fold",
        positions: bool = True,
        k1: float = 1.2,
        b: float = 0.75,
        symbols: str | None = None,
        stop_words: Names | None = None,
        synonyms: Sequence[Sequence[str] | Mapping[str, Names]] | None = None,
    ) -> None:
        self.columns = columns
        self.language = language
        self.split = split
        self.accents = accents
        self.positions = positions
        self.k1 = k1
        self.b = b
        self.symbols = symbols
        self.stop_words = stop_words
        self.synonyms = synonyms


class Column(_Record):
    """A scalar column.

    `type` is a Python type like `str`, `int | None` or `list[str]`, or a name like "int16".
    With `far`, its values go to the store with the vectors of a far collection, and no filter can
    name it. That is fixed when the column is made.
    """

    def __init__(
        self,
        type: object,
        *,
        nullable: bool = False,
        default: object = None,
        index: str | None = None,
        far: bool | None = None,
    ) -> None:
        self.type = type
        self.nullable = nullable
        self.default = default
        self.index = index
        self.far = far


VECTOR_KINDS = (Vector, SparseVector, MultiVector)


class Declaration(TypedDict, total=False):
    """The keyword arguments of `create` and `apply`."""

    vector: Vector | SparseVector | MultiVector
    columns: Mapping[str, object]
    id: type[int] | type[str]
    default_vector: str
    texts: Mapping[str, TextIndex | TextColumns] | TextIndex | Names
    default_text: str
    ttl: str
    segments: Mapping[str, int]
    shard_key: str
    shards: int
    auto_split: bool
    split_above_bytes: int
    replication: Replication
    sync_wait_ms: int
    sync_strict: bool
    replicas: int
    readers: int
    tier: Tier
    far_above_bytes: int


def collection_message(name: str, declared: Declaration, *, needs_vectors: bool = True) -> Message:
    check_keywords(declared, Declaration.__annotations__)
    given = dict(declared.get("columns", {}))
    # The types of a frame's columns include those of its ids and vectors.
    own_ids = frame_type(given.get("id"))
    for name_of_frame in ("id", "vector") if "vector" in declared else ("id",):
        if _is_of_frames(given.get(name_of_frame)):
            del given[name_of_frame]
    columns = [(allowed_name(key), of) for key, of in given.items()]
    if "vector" in declared:
        columns.insert(0, ("vector", declared["vector"]))
    vectors = [vector_message(key, of) for key, of in columns if isinstance(of, Vector)]
    sparse = [sparse_column_message(key, of) for key, of in columns if isinstance(of, SparseVector)]
    multi = [multi_column_message(key, of) for key, of in columns if isinstance(of, MultiVector)]
    scalars = [(key, of) for key, of in columns if not isinstance(of, VECTOR_KINDS)]
    texts = _texts_message(declared.get("texts"), declared.get("default_text"))
    if needs_vectors and not (vectors or sparse or multi or (texts and texts["indexes"])):
        raise InvalidArgument(
            'a collection needs vectors: vector=vicinal.Vector(384, "cosine"), '
            'or a text index: texts="body"'
        )
    if declared.get("shards") == 0:
        raise InvalidArgument("`shards` cannot be 0; a collection has at least one")
    if declared.get("replicas") == 0:
        raise InvalidArgument("`replicas` cannot be 0; give 1, 3, 5 or 7")
    scalar_columns = [scalar_message(key, of) for key, of in scalars]
    for column, (_, of) in zip(scalar_columns, scalars, strict=True):
        # The type of a frame's column does not say whether it has nulls.
        if _is_of_frames(of) and column["name"] == column_name(declared.get("shard_key") or ""):
            column["nullable"] = False
    id_type = declared.get("id", str if own_ids == "string" else int)
    return {
        "name": name,
        "id_type": _TYPES.get(id_type, id_type),
        "vectors": vectors,
        "columns": scalar_columns,
        "sparse": {"columns": sparse} if sparse else None,
        "multi": {"columns": multi} if multi else None,
        "texts": texts,
        "default_vector": declared.get("default_vector"),
        "ttl": {"column": declared["ttl"]} if "ttl" in declared else None,
        "segments": dict(declared.get("segments", {})) or None,
        "shards": declared.get("shards"),
        "replicas": declared.get("replicas"),
        "readers": declared.get("readers"),
        "tier": declared.get("tier"),
        "far_above_bytes": declared.get("far_above_bytes"),
        "scaling": _scaling_message(declared),
    }


def _scaling_message(declared: Declaration) -> Message | None:
    names = ("auto_split", "split_above_bytes", "replication", "sync_wait_ms", "sync_strict")
    scaling: Message = {name: declared.get(name) for name in names if name in declared}
    for name in ("split_above_bytes", "sync_wait_ms"):
        if scaling.get(name) == 0:
            raise InvalidArgument(f"`{name}` cannot be 0; leave it out for the default")
    if key := declared.get("shard_key"):
        scaling["shard_key"] = column_name(str(key))
    return scaling or None


def allowed_name(wanted: str) -> str:
    """Returns the name that a column gets, and warns if it is another."""
    name = column_name(str(wanted)) if wanted != "" else wanted
    if name != wanted:
        warn(f"column {wanted!r} is called `{name}` in the collection")
    return name


def _is_of_frames(of: object) -> bool:
    return type(of).__module__.partition(".")[0] in ("numpy", "pandas", "polars", "pyarrow")


def frame_type(of: object) -> str | None:
    """Returns our name for a type of numpy, pandas, polars or Arrow, if we have one."""
    name = re.split(r"[\[(<]", str(of).lower())[0] if _is_of_frames(of) else None
    return name if name in CONVERTERS else _FRAME_TYPES.get(name or "")


def vector_message(name: str, vector: Vector) -> Message:
    index = {"kind": vector.index} if isinstance(vector.index, str) else vector.index
    return {
        "name": name,
        "dimension": vector.dimension,
        "metric": _metric(vector.metric),
        "element": vector.element,
        "nullable": vector.nullable or None,
        "any_metric": vector.any_metric or None,
        "index": dict(index) if index else None,
        "embed": _embed_message(name, vector.embed),
    }


def _metric(name: str) -> str:
    return "inner_product" if name.lower() == "ip" else name


def _embed_message(column: str, model: object) -> Message | None:
    if model is None or model is False:
        return None if model is None else {}
    if not isinstance(model, ServerModel) or not (model.name and model.source):
        raise InvalidArgument(
            f'`embed` of column `{column}` is like vicinal.ServerModel("mini", "body"); '
            "a function that runs here is given to `create` or `collection`"
        )
    prefixes = {"query_prefix": model.query_prefix, "row_prefix": model.row_prefix}
    first, *others = map(column_name, listed(model.source))
    return {"model": model.name, "from": first, "also_from": others, **prefixes}


def multi_column_message(name: str, column: MultiVector) -> Message:
    return vars(column) | {"name": name, "metric": _metric(column.metric)}


def sparse_column_message(name: str, column: SparseVector) -> Message:
    return {"name": name, "element": column.element, "nullable": column.nullable}


def _texts_message(given: object, default: str | None) -> Message | None:
    if given is None:
        return None
    named = given if is_mapping(given) else {"text": given}
    return {"indexes": [text_message(*pair) for pair in named.items()], "default_text": default}


def text_message(name: str, declared: Any) -> Message:
    index = declared if isinstance(declared, TextIndex) else TextIndex(declared)
    given: Any = [index.columns] if isinstance(index.columns, str) else index.columns
    weights = dict.fromkeys(given, 1) if is_many(given) else given
    if not is_mapping(weights):
        raise InvalidArgument(
            f"text index `{name}` cannot be {shown(given)}; "
            'give its columns, as in vicinal.TextIndex({"title": 2, "body": 1})'
        )
    if 0 in weights.values():
        raise InvalidArgument(f"a weight in text index `{name}` cannot be 0; give 1 to 16")
    columns = [{"name": column_name(str(key)), "weight": it} for key, it in weights.items()]
    language = language_name(index.language)
    lists = {"stop_words": _stop_words(index.stop_words), "synonyms": _synonyms(index.synonyms)}
    return vars(index) | {"name": name, "columns": columns, "language": language} | lists


def _stop_words(given: Names | None) -> Message | None:
    if isinstance(given, str):
        return {"language": language_name(given), "words": []}
    return None if given is None else {"language": "", "words": list(given)}


def _synonyms(given: Any) -> Message | None:
    if given is None:
        return None
    entries: list[Message] = []
    for entry in given if is_many(given) else [given]:
        if is_mapping(entry):
            entries += [{"words": [word], "also": listed(also)} for word, also in entry.items()]
        elif is_many(entry):
            entries.append({"words": list(entry), "also": []})
        else:
            raise InvalidArgument(f'synonyms are like [["tv", "television"]], not {shown(given)}')
    return {"entries": entries}


def scalar_message(name: str, declared: object) -> Message:
    if isinstance(declared, TextIndex):
        raise InvalidArgument(
            f"`{name}` is a text index, not a column; give it to `texts` or `add_text_index`"
        )
    if declared is SparseVector:
        raise InvalidArgument(f"column `{name}` needs `SparseVector()`, with the parentheses")
    column = declared if isinstance(declared, Column) else Column(declared)
    of: Any = column.type
    nullable, is_array = column.nullable, False
    if typing.get_origin(of) in (UnionType, typing.Union):
        others = [part for part in typing.get_args(of) if part is not NoneType]
        if len(others) == 1:
            of, nullable = others[0], True
    if typing.get_origin(of) is list:
        of, is_array = typing.get_args(of)[0], True
    elif isinstance(of, str) and of.startswith("array<") and of.endswith(">"):
        of, is_array = of[len("array<") : -1], True
    kind = _TYPES.get(typing.get_origin(of) or of, getattr(of, "__name__", str(of)).lower())
    if kind not in CONVERTERS and (own := frame_type(of)):
        kind, nullable = own, True
    if kind not in CONVERTERS:
        raise InvalidArgument(
            f"column `{name}` cannot have the type {column.type!r}; choose from bool, int, float, "
            f"str, datetime, dict, list[...] or the names {', '.join(CONVERTERS)}"
        )
    message: Message = {"name": name, "type": kind, "nullable": nullable, "is_array": is_array}
    default = _default(column.default, message)
    return message | {"index": column.index, "default_value": default, "far": column.far}


def _default(default: object, column: Message) -> Message | None:
    def single(given: object) -> Message:
        value = CONVERTERS[column["type"]](given)
        return {_VALUE_FIELDS.get(value.__class__, "string_value"): value}

    try:
        if column["is_array"] and is_many(default):
            return {"list_value": {"values": [single(item) for item in default]}}
        return None if default is None else single(default)
    except MISFITS as error:
        name = column["name"]
        raise InvalidArgument(
            f"the default of `{name}` cannot be {shown(default)}: {error}"
        ) from None
