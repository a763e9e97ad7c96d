"""Takes some rows out of a column that is already encoded, since its source may have changed."""

from __future__ import annotations

from .._lazy import np
from ..types import Message


def cut_column(column: Message, rows: slice, row_count: int) -> Message:
    """Returns a range of the `row_count` rows in a message of `encode_column`."""
    part: Message = {"name": column["name"], "nulls": None}
    if column["nulls"] is not None:
        nulls = np.unpackbits(column["nulls"], bitorder="little")[rows]
        part["nulls"] = np.packbits(nulls, bitorder="little") if nulls.any() else None
    [field] = column.keys() - part.keys()
    given: Message = column[field]
    if field == "vectors":
        return part | {field: given | _vectors(given, rows, row_count)}
    if field == "arrays":
        [kind], items = given.keys() - {"lengths"}, _items(given["lengths"], rows)
        values = {"values": given[kind]["values"][items]}
        return part | {field: {"lengths": given["lengths"][rows], kind: values}}
    return part | {field: {"values": given["values"][rows]}}


def cut_ids(ids: Message, rows: slice) -> Message:
    return {field: {"values": it["values"][rows]} for field, it in ids.items()}


def detach(column: Message) -> None:
    """Copies the vectors of a column's message if they are a view of the caller's array."""
    vectors: Message = column.get("vectors", {})
    if "packed" in vectors:
        vectors["packed"] = bytes(vectors["packed"])


def _vectors(vectors: Message, rows: slice, row_count: int) -> Message:
    if sparse := vectors.get("sparse"):
        items = _items(sparse["lengths"], rows)
        entries = {name: sparse[name][items] for name in ("indexes", "values")}
        return {"sparse": {"lengths": sparse["lengths"][rows], **entries}}
    if multi := vectors.get("multi"):
        counts = multi["counts"]
        packed = _packed(multi["packed"], _items(counts, rows), sum(counts))
        return {"multi": {"counts": counts[rows], "packed": packed}}
    return {"packed": _packed(vectors["packed"], rows, row_count)}


def _items(lengths: list[int], rows: slice) -> slice:
    """Where the items of some rows lie among those of all rows."""
    return slice(sum(lengths[: rows.start]), sum(lengths[: rows.stop]))


def _packed(packed: bytes, vectors: slice, vector_count: int) -> bytes:
    vector_bytes = len(packed) // max(1, vector_count)
    return packed[vectors.start * vector_bytes : vectors.stop * vector_bytes]
