"""Clients that each know one node, and the checks of what they see."""

import random
import threading
import time

from nodes import Node, Refused

# The ids of one client. Each write takes several, so that it meets most shards.
IDS = 1_000_000
BATCH_ROWS = 6

# A row needs more than one packet.
PADDING = "x" * 2_000


class Client(threading.Thread):
    """Inserts new rows, raises a counter, and reads the counters of all clients."""

    def __init__(self, node: Node, everybody: "list[Client]", seed: int) -> None:
        super().__init__(daemon=True)
        self.node, self.everybody, self.random = node, everybody, random.Random(seed)
        self.first = node.number * IDS
        self.acknowledged = 0
        self.began_at = 0.0
        self.finding: AssertionError | None = None
        self.is_stopped = False

    def rows(self, count: int) -> list[dict[str, object]]:
        """The rows of a write. The first is the counter."""
        ids = [0, *range(count * BATCH_ROWS, (count + 1) * BATCH_ROWS)]
        return [
            {"id": self.first + at, "vector": [at % 7, 1], "count": count, "text": PADDING}
            for at in ids
        ]

    def run(self) -> None:
        try:
            while not self.is_stopped:
                time.sleep(0.1)
                try:
                    self.write()
                    self.read(self.random.choice(self.everybody))
                except Refused:
                    continue
        except AssertionError as finding:
            self.finding = finding

    def write(self) -> None:
        """A late attempt must not take the counter back."""
        count, began = self.acknowledged + 1, time.monotonic()
        condition = {"condition": "count < {count}", "parameters": {"count": count}}
        self.node.ask("upsert", {"rows": self.rows(count), **condition})
        self.acknowledged, self.began_at = count, began

    def read(self, writer: "Client") -> None:
        """A strong read has every write that was acknowledged before it."""
        least = writer.acknowledged
        request = {"ids": [writer.first], "columns": ["count"], "consistency": "strong"}
        rows = self.node.ask("get", request)["rows"]
        seen = int(rows[0]["count"]) if rows else 0
        most = writer.acknowledged + 1
        assert least <= seen <= most, f"node {self.node.number} reads {seen}, not {least} to {most}"

    def check_rows(self, node: Node) -> None:
        """A node has each acknowledged row once, and no row that was never sent."""
        first, last = self.first + BATCH_ROWS, self.first + (self.acknowledged + 1) * BATCH_ROWS
        for ids, expected in [
            (f"id >= {first} and id < {last}", last - first),
            (f"id >= {last + BATCH_ROWS} and id < {self.first + IDS}", 0),
        ]:
            count = int(node.ask("count", {"filter": ids, "consistency": "strong"})["count"])
            assert count == expected, f"node {node.number} has {count} of {expected} with {ids}"
