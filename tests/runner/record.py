"""What earlier runs have left in the folder of the build: each program's cost and last pass."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path

from runner.outcome import Outcome


@dataclass(frozen=True)
class Entry:
    """The last run of a program."""

    # The digest of its inputs if it passed, and else empty.
    passed_with: str
    passed_count: int
    seconds: float
    cpu_seconds: float


class Record:
    """The entries by program. Each is saved at once, so an interrupted run keeps what it has done."""

    def __init__(self, folder: Path) -> None:
        self.path = folder / "test-programs.json"
        try:
            stored = json.loads(self.path.read_text())
            self.entries = {name: Entry(**entry) for name, entry in stored.items()}
        except (FileNotFoundError, ValueError, TypeError):
            # Without a record that can be read, every program counts as changed.
            self.entries = {}

    def has_passed(self, name: str, digest: str) -> bool:
        return name in self.entries and self.entries[name].passed_with == digest

    def note(self, outcome: Outcome, digest: str) -> None:
        self.entries[outcome.program.name] = Entry(
            passed_with=digest if outcome.code == 0 else "",
            passed_count=outcome.passed_count,
            seconds=round(outcome.seconds, 1),
            cpu_seconds=round(outcome.cpu_seconds, 1),
        )
        stored = {name: asdict(entry) for name, entry in sorted(self.entries.items())}
        draft = self.path.with_suffix(".new")
        draft.write_text(json.dumps(stored, indent=1) + "\n")
        draft.replace(self.path)
