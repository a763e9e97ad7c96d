"""The settings that the chunkers of both wheels take."""

from typing import NamedTuple


class Cutting(NamedTuple):
    """The fields of the Rust client's `Chunker`."""

    tokens: int
    overlap: int
    is_markdown: bool = True
    has_table_heads: bool = True
    has_pages: bool = False
