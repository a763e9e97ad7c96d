"""Servers and data for the checks of benches/storage/tiers.sh and benches/storage/deletes.sh."""

import json
import os
import random
import shutil
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any, Literal

import numpy as np
import vicinal
from numpy.typing import NDArray

PROGRAM = os.environ["VICINAL"]
DATASETS = Path(os.environ.get("VICINAL_DATASETS", ""))
STARTED: list["subprocess.Popen[bytes]"] = []
MB = 1_000_000

Floats = NDArray[np.float32]


def say(text: str) -> None:
    print(f"tiers: {text}", file=sys.stderr, flush=True)


def row(check: str, result: str) -> None:
    print(f"| {check} | {result} |", flush=True)


def wordnet(part: str) -> Floats:
    vectors: Floats = np.load(DATASETS / f"wordnet384.{part}.f16.npy").astype(np.float32)
    return vectors


def until(what: str, holds: Callable[[], bool], seconds: float = 300) -> None:
    end = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > end:
            sys.exit(f"tiers: waited {seconds:.0f} s in vain until {what}")
        time.sleep(0.05)


def disk_bytes(folder: Path) -> int:
    """Returns the blocks that the files take. Files may go while they are counted."""
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            try:
                total += os.stat(f"{parent}/{name}").st_blocks * 512
            except FileNotFoundError:
                continue
    return total


class Node:
    """A server with its directory. Settings are written like `tiering__l1_bytes`."""

    def __init__(self, folder: Path, store: dict[str, str], **settings: object) -> None:
        port = random.randrange(20_000, 30_000, 3)
        self.address, self.http, self.peer = (f"127.0.0.1:{port + at}" for at in range(3))
        self.folder, self.log = folder, folder.with_suffix(".log")
        own = {"VICINAL_", "AWS_"}
        self.plain = {k: v for k, v in os.environ.items() if not k.startswith(tuple(own))}
        self.plain |= {"VICINAL_ADDRESS": self.address, "VICINAL_STORAGE__DIRECTORY": str(folder)}
        self.plain |= {"VICINAL_SERVER__ADDRESS": self.address, "VICINAL_HTTP__ADDRESS": self.http}
        self.plain["VICINAL_SNAPSHOTS__STORE"] = str(folder.parent / "snapshots")
        self.store, self.settings = store, settings

    def start(self, *flags: str, **settings: object) -> vicinal.Database:
        given = {f"VICINAL_{k.upper()}": str(v) for k, v in (self.settings | settings).items()}
        with self.log.open("ab") as log:
            line, environment = [PROGRAM, "serve", *flags], self.plain | self.store | given
            self.process = subprocess.Popen(line, env=environment, stdout=log, stderr=log)
        STARTED.append(self.process)
        until("the server is ready", self._is_ready, 60)
        return vicinal.connect(self.address)

    def _is_ready(self) -> bool:
        if self.process.poll() is not None:
            sys.exit(f"tiers: the server did not start: {self.log.read_text()[-800:]}")
        line = [PROGRAM, "health", "--http", self.http]
        return (
            subprocess.run(line, env=self.plain, capture_output=True, check=False).returncode == 0
        )

    def stop(self, *, forget_l2: bool = False) -> None:
        self.process.terminate()
        self.process.wait()
        if forget_l2:
            shutil.rmtree(self.folder / "cache")

    def run(self, *words: object) -> str:
        line = [PROGRAM, *map(str, words)]
        return subprocess.run(
            line, env=self.plain, stdout=subprocess.PIPE, check=True
        ).stdout.decode()

    def json(self, *words: object) -> dict[str, Any]:
        answer: dict[str, Any] = json.loads(self.run(*words, "--json"))
        return answer

    def metric(self, name: str) -> float:
        """Returns the sum of the samples whose lines begin so."""
        with urllib.request.urlopen(f"http://{self.http}/metrics") as answer:
            lines = answer.read().decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(name))

    def heap_bytes(self) -> int:
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return 1024 * int(status.split("RssAnon:")[1].split()[0])


def create(
    db: vicinal.Database, name: str, tier: Literal["near", "far"], index: str = "flat"
) -> vicinal.Collection:
    columns = {"text": vicinal.Column(str, far=True), "number": int, "topic": int}
    vector = vicinal.Vector(384, "cosine", index=index)
    return db.create(name, vector=vector, columns=columns, tier=tier)


def insert(collection: vicinal.Collection, vectors: Floats, first: int = 0) -> None:
    """Inserts rows with a text. `number` is unrelated to the vector, and `topic` follows it."""
    ids = np.arange(first, first + len(vectors))
    texts = [f"the text of row {at}, which only answers need" * (1 + at % 3) for at in ids]
    topics = np.argmax(vectors[:, :20], axis=1)
    collection.insert(
        {"id": ids, "vector": vectors, "text": texts, "number": ids % 1000, "topic": topics}
    )


def load(
    db: vicinal.Database, name: str, tier: Literal["near", "far"], index: str = "flat"
) -> vicinal.Collection:
    """Puts wordnet384 into one segment."""
    say(f"loading {name}")
    collection = create(db, name, tier, index)
    insert(collection, wordnet("base"))
    collection.flush(wait_indexed=True)
    return collection
