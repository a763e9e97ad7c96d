"""A real server on loopback, with its disk and its store of snapshots."""

import json
import os
import re
import shutil
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# The longest wait for a process, generous enough for a busy machine.
PATIENCE_S = 120

SETTINGS = {
    "SERVER__ADDRESS": "127.0.0.1:0",
    "HTTP__ADDRESS": "127.0.0.1:0",
    "SERVER__WORKER_THREADS": "2",
    "STORAGE__LOG_FILE_BYTES": "1048576",
    "STORAGE__DISK_RESERVE_BYTES": "0",
    "SEARCH__THREADS": "1",
    "SEARCH__PIN_THREADS": "false",
    "SEARCH__PROFILE_MACHINE": "false",
}

# The text of each row, by its id. No text is written twice, so it stands for one acknowledged write.
Rows = dict[int, str]


class Fault(Exception):
    """The program has claimed something false, lost a row, or refused what the manual allows."""


def require(is_true: bool, otherwise: str) -> None:
    if not is_true:
        raise Fault(otherwise)


@dataclass
class Outcome:
    is_success: bool
    printed: str
    notes: str

    def documents(self) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.printed.splitlines()]


class Site:
    def __init__(self, program: Path, home: Path, transcript: list[str]) -> None:
        self.program = program
        self.home = home
        self.transcript = transcript
        self.data = home / "data"
        self.store = home / "store"
        self.old_copy = home / "old-copy"
        # The state of the sync that writes to this site.
        self.state = home / "sync.json"
        self.address = ""
        self.server: subprocess.Popen[bytes] | None = None
        home.mkdir()

    def start(self) -> None:
        settings = {**SETTINGS, "STORAGE__DIRECTORY": str(self.data), "SNAPSHOTS__STORE": str(self.store)}
        log = self.home / "server.log"
        with log.open("wb") as file:
            self.server = subprocess.Popen(
                [self.program, "serve"], env=environment(settings), stdin=subprocess.DEVNULL, stdout=file, stderr=file
            )
        deadline = time.monotonic() + PATIENCE_S
        while not (found := re.search(r" serves (\S+) \(gRPC\)", log.read_text())):
            require(self.server.poll() is None and time.monotonic() < deadline, f"no start: {log.read_text()}")
            time.sleep(0.01)
        self.address = found[1]

    def kill(self) -> None:
        if self.server:
            self.server.kill()
            self.server.wait()

    def copy_directory(self) -> None:
        self.transcript.append(f"{self.home.name}: it is killed, and its directory is copied")
        self.kill()
        if self.old_copy.exists():
            shutil.rmtree(self.old_copy)
        shutil.copytree(self.data, self.old_copy)
        self.start()

    def replace_directory(self, by: Path | None) -> None:
        self.transcript.append(f"{self.home.name}: it starts from {'the old copy' if by else 'an empty disk'}")
        self.kill()
        shutil.rmtree(self.data)
        if by:
            shutil.copytree(by, self.data)
        self.start()

    def spawn(self, *words: str) -> "subprocess.Popen[str]":
        self.transcript.append(f"{self.home.name}$ vicinal {' '.join(words)}")
        return subprocess.Popen(
            [str(self.program), *words],
            env=environment({"ADDRESS": self.address}),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def attempt(self, *words: str) -> Outcome:
        with self.spawn(*words) as process:
            try:
                printed, notes = process.communicate(timeout=PATIENCE_S)
            except subprocess.TimeoutExpired:
                process.kill()
                raise Fault(f"`{words[0]}` does not end") from None
        self.transcript.extend(f"    {line}" for line in notes.splitlines())
        require(process.returncode in (0, 1), f"`{words[0]}` ends with the code {process.returncode}")
        return Outcome(process.returncode == 0, printed, notes)

    def run(self, *words: str) -> Outcome:
        outcome = self.attempt(*words)
        require(outcome.is_success, f"`{words[0]}` fails")
        return outcome

    def look(self, *words: str) -> list[dict[str, Any]]:
        """Runs a command of the drill's own checks, which stays in the transcript only if it fails."""
        before = len(self.transcript)
        documents = self.run(*words).documents()
        del self.transcript[before:]
        return documents

    def collections(self) -> dict[str, int]:
        return {of["collection"]: of["collection_id"] for of in self.look("list", "--json")}

    def role(self) -> dict[str, Any]:
        """Empty if it never was a standby."""
        roles: list[dict[str, Any]] = self.look("standby", "status", "--json")[0]["roles"]
        return roles[0] if roles else {}

    def rows(self, name: str) -> Rows:
        return {row["id"]: row["body"] for row in self.look("export", "-c", name, "-", "--format", "jsonl")}

    def rows_if_there(self, name: str) -> Rows | None:
        return self.rows(name) if name in self.collections() else None

    def files_with(self, text: str) -> list[Path]:
        found = []
        for top in (self.data, self.store):
            for folder, _, names in os.walk(top):
                for path in (Path(folder, name) for name in names):
                    try:
                        if text.encode() in path.read_bytes():
                            found.append(path)
                    except FileNotFoundError:
                        # The running server has just removed it.
                        continue
        return found


def environment(settings: dict[str, str]) -> dict[str, str]:
    """Has none of the user's own settings."""
    others = {name: value for name, value in os.environ.items() if not name.startswith("VICINAL_")}
    return others | {f"VICINAL_{name}": value for name, value in settings.items()}
