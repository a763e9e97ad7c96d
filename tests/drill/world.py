"""Two sites, an application that writes to one of them, and what it may expect."""

import random
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from sites import Rows, Site, require

NAME = "c"
TENANTS = 3
DECLARATION = f"""collection: {NAME}
columns: [{{name: org, type: string}}, {{name: body, type: string}}]
vectors: [{{name: vector, dimension: 2, metric: l2}}]
shard_key: org
shards: 2
"""


@dataclass
class Backup:
    site: Site
    rows: Rows


def tenant_of(row_id: int) -> str:
    return f"t{row_id % TENANTS}"


class World:
    def __init__(self, program: Path, folder: Path, seed: int) -> None:
        self.random = random.Random(seed)
        self.folder = folder
        self.transcript: list[str] = []
        self.primary = Site(program, folder / "east", self.transcript)
        self.standby = Site(program, folder / "west", self.transcript)
        # Otherwise the sync keeps its cursors in a file.
        self.has_role = seed % 3 > 0
        # The primary's rows have not changed since.
        self.changed_us = 0
        # What the application's collection must hold on the primary.
        self.rows: Rows = {}
        # The acknowledged texts that neither the application nor a disaster has removed.
        self.owed: set[str] = set()
        # By the snapshot's id, the oldest first.
        self.backups: dict[str, Backup] = {}
        # How often each kind of claim was checked.
        self.checked: Counter[str] = Counter()

    def connect(self) -> None:
        """The application makes its collection if that is missing, and works with what it finds."""
        file = self.folder / "declaration.yaml"
        file.write_text(DECLARATION)
        if not self.primary.attempt("apply", "-f", str(file)).is_success:
            # Its old directory may be that of a standby.
            self.primary.run("standby", "promote", "--force")
            self.primary.run("apply", "-f", str(file))
        self.changed_us = time.time_ns() // 1000
        self.rows = self.primary.rows(NAME)

    def upsert(self, ids: list[int]) -> None:
        new = {row_id: f"x{self.random.getrandbits(80):020x}" for row_id in ids}
        file = self.folder / "rows.csv"
        lines = (f"{row_id},{tenant_of(row_id)},{text},[{row_id} 1]\n" for row_id, text in new.items())
        file.write_text("id,org,body,vector\n" + "".join(lines))
        self.primary.run("import", "-c", NAME, str(file), "--upsert")
        self.forget(ids)
        self.rows.update(new)
        self.owed.update(new.values())

    def delete(self, ids: range) -> None:
        self.primary.run("delete", "-c", NAME, "--filter", f"id >= {ids.start} and id < {ids.stop}")
        self.forget(list(ids))

    def forget(self, ids: list[int]) -> None:
        self.changed_us = time.time_ns() // 1000
        self.owed -= {self.rows.pop(row_id) for row_id in ids if row_id in self.rows}

    def claim(self, what: str, is_true: bool) -> None:
        require(is_true, f"it is not true that {what}")
        self.checked[what] += 1

    def lost(self) -> set[str]:
        """The owed texts that no collection of either site has. Snapshots and the past do not count."""
        lost = self.owed - set(self.rows.values())
        for site in (self.standby, self.primary):
            for name in site.collections() if lost else ():
                if lost:
                    lost -= set(site.rows(name).values())
        return lost

    def write_off(self) -> None:
        """Takes stock after a disaster, before anybody acts on it."""
        self.connect()
        self.owed -= self.lost()

    def check(self) -> None:
        self.claim("the primary has exactly the application's rows", self.primary.rows(NAME) == self.rows)
        self.claim("every row that survived is in some collection", not self.lost())
