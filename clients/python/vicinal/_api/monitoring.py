"""What the nodes have seen: windows, slow requests and findings."""

from ..types import Message
from .handles import DatabaseHandle, channel_of


async def windows(
    self: DatabaseHandle,
    span_s: int = 10,
    *,
    step_s: int | None = None,
    end_unix_s: int | None = None,
    node: int | None = None,
) -> Message:
    """Returns rates, latencies and resources: the `total`, and the windows of all `nodes`.

    It needs an admin. Nodes that do not answer are listed in `silent`.

    span_s: the seconds to cover, up to a day. A second that has not ended is not shown yet.
    step_s: the seconds of each window. By default there is one window.
    end_unix_s: the end of the span in seconds since 1970, by default now.
    node: the only node to ask.
    """
    request = {"span_s": span_s, "step_s": step_s, "end_unix_s": end_unix_s, "node_id": node}
    return dict(await channel_of(self).call("Admin/Windows", request))


async def slow(
    self: DatabaseHandle, limit: int | None = None, *, node: int | None = None
) -> Message:
    """Returns the last slow requests as `entries`, newest first, and the `silent` nodes.

    It needs an admin. By default it asks all nodes, and returns up to 1,000 entries.
    """
    return dict(await channel_of(self).call("Admin/Slow", {"limit": limit, "node_id": node}))


async def findings(self: DatabaseHandle, span_s: int = 60, *, node: int | None = None) -> Message:
    """Returns the `findings` of `vicinal doctor`, the most urgent first, and the `silent` nodes.

    It judges the requests of the last `span_s` seconds, at most 600. It needs an admin. By default
    it asks all nodes.
    """
    request = {"span_s": span_s, "node_id": node}
    return dict(await channel_of(self).call("Admin/Findings", request))
