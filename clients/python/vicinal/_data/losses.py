"""Tells another folder of the same name from a later state of the stored one.

Where a folder lies says nothing, since checkouts move. So it goes by what an import would delete.
`vicinal import` has the same rule.
"""

from typing import NamedTuple


class Losses(NamedTuple):
    """What an import would do to a folder's stored files. A list has the rows of each file."""

    stored: list[int]
    gone: list[int]
    """Also those that are empty now."""
    rewritten: list[int]
    """Those that are there, but keep none of their chunks."""
    new_files: int

    def most_rows(self) -> int | None:
        """The rows that would go, if they are most of the stored ones."""
        # An ordinary edit of a small file keeps none of its chunks.
        lost_files = len(self.gone) + len(self.rewritten)
        is_small_edit = lost_files == 1 or (lost_files == 2 and not self.new_files)
        rows = sum(self.gone) + (0 if is_small_edit else sum(self.rewritten))
        return rows if 2 * rows > sum(self.stored) else None
