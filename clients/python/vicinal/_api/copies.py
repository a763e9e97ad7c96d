"""The copies of a write that takes any number of requests."""

from ..types import Copies, Count, Message, Written


class _Written(Written):
    """Unlike the tuple itself, it can have further attributes."""


def weakest(known: Copies | None, answer: Message) -> Copies | None:
    """Adds the copies of an answer to those of the answers before it."""
    if not (told := answer["copies"]):
        return known
    new = Copies(told["synced"], told["voters"], told["pending"])
    fewer = new if known is None or new.synced < known.synced else known
    return fewer._replace(pending=new.pending or (known is not None and known.pending))


def counted(rows: int, copies: Copies | None, positions: list[Message]) -> Count:
    count = Count(rows)
    count.copies, count.positions = copies, positions
    return count


def with_copies(
    counts: Written, row_count: int, copies: Copies | None, positions: list[Message]
) -> Written:
    written = _Written(*counts)
    pending = row_count - counts.inserted - counts.updated - len(counts.skipped)
    vars(written).update(_copies=copies, _pending=pending if copies and copies.pending else 0)
    vars(written)["_positions"] = positions
    return written
