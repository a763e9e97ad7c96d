"""A server with a hundred rows, and a search and a write for it.

Requests are as small as they come, so the fixed cost of a request shows as much as it can.
"""

import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import NamedTuple

import numpy as np
import vicinal

VECTORS = np.random.default_rng(1).random((100, 128), np.float32)
SETTINGS = {
    "VICINAL_SERVER__ADDRESS": "127.0.0.1:0",
    "VICINAL_HTTP__ADDRESS": "127.0.0.1:0",
    "VICINAL_SEARCH__PROFILE_MACHINE": "false",
}


class Server(NamedTuple):
    process: int
    address: str
    requests: dict[str, Callable[[], object]]


def cpu_ns(process: int) -> int:
    threads = Path(f"/proc/{process}/task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads)


@contextmanager
def serve(command: Sequence[str]) -> Generator[Server]:
    environment = {name: text for name, text in os.environ.items() if "VICINAL_" not in name}
    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w") as out:
        log, line = Path(out.name), [*command, "serve"]
        with subprocess.Popen(line, cwd=folder, env=environment | SETTINGS, stderr=out) as process:
            try:
                while not (found := re.search(r"serves (\S+) \(gRPC\)", log.read_text())):
                    if process.poll() is not None:
                        sys.exit(f"the server did not start: {log.read_text()}")
                    time.sleep(0.02)
                with vicinal.connect(found[1]) as db:
                    yield Server(process.pid, found[1], requests(db))
            finally:
                process.terminate()


def requests(db: vicinal.Database) -> dict[str, Callable[[], object]]:
    # An index would add work in the background, at moments that differ from run to run.
    column = vicinal.Vector(128, "l2", index="flat")
    searched, written = (db.create(name, vector=column) for name in ["searched", "written"])
    searched.insert(VECTORS, ids=range(len(VECTORS)))
    ids = count(step=2)
    return {
        "a search of 100 rows": lambda: searched.search(VECTORS[0]),
        "an insert of 2 rows": lambda: written.insert(VECTORS[:2], ids=[at := next(ids), at + 1]),
    }
