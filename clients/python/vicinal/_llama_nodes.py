"""The stored form of LlamaIndex's nodes."""

import json
from collections.abc import Iterator
from typing import Any

from llama_index.core.schema import BaseNode, MetadataMode, NodeRelationship, TextNode
from llama_index.core.vector_stores import utils

from ._data.values import is_array, is_many, is_mapping, is_null, plain
from ._documents import Entry
from .types import Message

COLUMNS: dict[str, object] = {"document": str | None, "node": dict}
"""The columns beside the text and the metadata."""

_WHOLE_BYTES_MAX = 64 * 1024
"""A longer node refers to the row's text and metadata, which it would hold several times."""


def entry_of(node: BaseNode, vector: list[float] | None) -> Entry:
    relationships = {
        kind: [*map(_cleaned, related)] if isinstance(related, list) else _cleaned(related)
        for kind, related in node.relationships.items()
    }
    node = _cleaned(node).model_copy(update={"relationships": relationships})
    added = utils.node_to_metadata_dict(node, remove_text=isinstance(node, TextNode))
    stored = {key: added.pop(key) for key in ("_node_content", "_node_type")}
    # Filters should see the user's own value of a key that LlamaIndex adds.
    own = node.model_dump(mode="json", include={"metadata"})["metadata"]
    metadata, text = added | own, node.get_content(MetadataMode.NONE)
    if len(json.dumps(stored)) > _WHOLE_BYTES_MAX:
        stored["_lean_content"] = _lean(stored.pop("_node_content"), text, metadata)
    more = {"document": node.ref_doc_id, "node": stored}
    return Entry(node.node_id, text, metadata, vector, more, added.keys() - own)


def node_of(entry: Entry) -> BaseNode:
    stored = entry.more.get("node")
    if stored is None:
        node = TextNode(id_=entry.id, text=entry.text, extra_info=entry.metadata)
        if document := entry.more.get("document"):
            source = TextNode(id_=document).as_related_node_info()
            node.relationships[NodeRelationship.SOURCE] = source
        return node
    if "_lean_content" in stored:
        stored = stored | {"_node_content": _whole(stored["_lean_content"], entry)}
    found = utils.metadata_dict_to_node(stored)  # pyright: ignore[reportUnknownMemberType]
    if isinstance(found, TextNode):
        found.set_content(entry.text)
    return found


def _cleaned(holder: Any) -> Any:
    return holder.model_copy(update={"metadata": _present(holder.metadata)})


def _present(value: Any) -> Any:
    """Replaces the values of numpy and pandas, which LlamaIndex cannot write."""
    if is_mapping(value):
        return {key: _present(part) for key, part in value.items()}
    if is_many(value) and (is_array(value) or isinstance(value, (list, tuple))):
        return list(map(_present, list[Any](value)))
    return None if is_null(value) else plain(value)


def _lean(content: str, text: str, metadata: Message) -> str:
    """The row's text becomes 0. Metadata becomes pairs, without the values that the row has."""
    node, known = json.loads(content), {key: json.dumps(it) for key, it in metadata.items()}
    for holder in _holders(node):
        if "metadata" in holder:
            pairs = holder["metadata"].items()
            holder["metadata"] = [
                [key] if known.get(key) == json.dumps(value) else [key, value]
                for key, value in pairs
            ]
        if holder.get("text") == text:
            holder["text"] = 0
    return json.dumps(node, ensure_ascii=False, separators=(",", ":"))


def _whole(content: str, entry: Entry) -> str:
    node = json.loads(content)
    for holder in _holders(node):
        if "metadata" in holder:
            pairs = holder["metadata"]
            holder["metadata"] = {
                key: own[0] if own else entry.metadata.get(key) for key, *own in pairs
            }
        if holder.get("text") == 0:
            holder["text"] = entry.text
    return json.dumps(node)


def _holders(node: Message) -> Iterator[Message]:
    """The parts of a node that have a text or metadata."""
    yield node
    yield node.get("text_resource") or {}
    for related in node.get("relationships", {}).values():
        yield from related if is_many(related) else [related]
