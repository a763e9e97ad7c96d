"""The feed of changes."""

import base64
from collections.abc import AsyncGenerator
from dataclasses import dataclass, field

from .._data.encoding import key_message
from .._data.rows import Rows
from .._data.schema import Schema
from .._data.values import filter_message
from .._names import listed
from ..errors import InvalidArgument
from ..types import Key, Message, Moment, Names, Parameters
from .handles import CollectionHandle, remote_of
from .past import moment_fields


@dataclass(frozen=True)
class Change:
    """What one write did, or a part of that."""

    rows: Rows
    is_deleted: bool
    """Whether the rows are gone, or no longer pass. They then have only ids and shard keys."""
    position: Message
    time_us: int


@dataclass(frozen=True)
class ChangePage:
    """A page of the feed. Save its cursor after you have dealt with its changes."""

    changes: list[Change]
    cursor: str
    is_caught_up: bool
    spec: Message | None
    """The declaration, when a feed begins without a cursor and when the columns have changed."""
    added_columns: list[str]
    erasures: list[Message] = field(default_factory=list[Message])
    """Those since the page before, each with its `time_us`. The deletes of their rows have come."""


async def changes(
    self: CollectionHandle,
    cursor: str | bytes | None = None,
    *,
    since: Moment | None = None,
    follow: bool = False,
    filter: str | None = None,
    parameters: Parameters | None = None,
    key: Key | None = None,
    columns: Names = (),
) -> AsyncGenerator[ChangePage, None]:
    """Yields pages of what was written and deleted after a cursor, a moment, or now.

    follow: wait for more, instead of ending when it has caught up. Pages may be empty.
    columns: those of written rows, by default all.
    """
    remote, request = remote_of(self), moment_fields("since", since)
    try:
        if isinstance(cursor, str):
            cursor = cursor.strip()
            cursor = base64.b64decode(cursor + "=" * (-len(cursor) % 4), b"-_", validate=True)
        if cursor == b"":
            raise ValueError
    except ValueError:
        raise InvalidArgument("the cursor is not that of a page, an export or a snapshot") from None
    schema = await remote.fresh_schema()
    fixed: Message = {"filter": filter_message(filter, parameters), "columns": listed(columns)}
    fixed["key"] = None if key is None else key_message(key, schema)
    wait_ms = int(min(remote.channel.settings.timeout or 30, 30) * 500) if follow else 0
    request["cursor"] = cursor
    while True:
        page = await remote.call("History/Changes", fixed | request)
        spec = page["declaration"]["spec"] if page.get("declaration") else None
        schema = Schema(spec) if spec else schema
        found, text = [_change(of, schema) for of in page["changes"]], cursor_text(page["cursor"])
        erasures = page.get("erasures", [])
        yield ChangePage(found, text, page["is_caught_up"], spec, page["added_columns"], erasures)
        if page["is_caught_up"] and not follow:
            return
        request = {"cursor": page["cursor"], "wait_ms": wait_ms}


def cursor_text(cursor: bytes) -> str:
    return base64.urlsafe_b64encode(cursor).decode().rstrip("=")


def _change(message: Message, schema: Schema) -> Change:
    batch: Message = message.get("written") or message["deleted"] | {"columns": []}
    rows = Rows(batch, {"missing_rows": []}, schema)
    return Change(rows, not message.get("written"), message["position"], message["time_us"])
