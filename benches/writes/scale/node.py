"""A server whose CPU time and memory are read from outside."""

import json
import os
import random
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

Report = dict[str, Any]

# Merges begin twenty seconds after the last write. A server that rests longer has none left.
QUIET_SECONDS = 22
# Learning from earlier queries goes on for minutes, in bursts that stay below this.
BUSY_CORES = 0.4


@contextmanager
def limited(limit: int | None) -> Iterator[list[str]]:
    """Yields the words that run a program in a new control group with this much memory."""
    lines = Path("/proc/self/cgroup").read_text().splitlines()
    own = next((line.split(":")[2] for line in lines if ":memory:" in line), None)
    if limit is None:
        yield []
    elif own is None:
        yield ["systemd-run", "--scope", "-q", "-p", f"MemoryMax={limit}", "-p", "MemorySwapMax=0"]
    else:
        group = Path(f"/sys/fs/cgroup/memory{own}/vicinal-{os.getpid()}")
        group.mkdir()
        try:
            (group / "memory.limit_in_bytes").write_text(str(limit))
            yield ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(group)]
        finally:
            group.rmdir()


class Node:
    """`line` starts the server, and `client` is the program that talks to it."""

    def __init__(self, line: list[str], client: str, folder: Path, more: dict[str, str]) -> None:
        self.line, self.client, self.folder = line, client, folder
        port = random.randrange(20_000, 30_000, 2)
        self.settings = {k: v for k, v in os.environ.items() if not k.startswith("VICINAL_")}
        self.settings |= more | {
            "VICINAL_ADDRESS": f"127.0.0.1:{port}",
            "VICINAL_SERVER__ADDRESS": f"127.0.0.1:{port}",
            "VICINAL_HTTP__ADDRESS": f"127.0.0.1:{port + 1}",
            "VICINAL_STORAGE__DIRECTORY": str(folder / "data"),
        }
        self.start()

    def start(self) -> float:
        """Returns the seconds until the server answers."""
        began, line = time.monotonic(), [self.client, "stats"]
        with self.folder.with_suffix(".log").open("ab") as log:
            self.process = subprocess.Popen(self.line, env=self.settings, stdout=log, stderr=log)
        while subprocess.run(line, env=self.settings, capture_output=True, check=False).returncode:
            if self.process.poll() is not None:
                raise SystemExit(f"the server did not start: see {self.folder}.log")
            time.sleep(0.1)
        return time.monotonic() - began

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()

    def run(self, *words: object) -> Report:
        line = [self.client, *map(str, words), "--json"]
        report: Report = json.loads(subprocess.check_output(line, env=self.settings))
        return report

    def cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def megabytes(self, field: str) -> float:
        lines = Path(f"/proc/{self.process.pid}/status").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith(field)) * 1024 / 1e6

    def until_idle(self, *words: object) -> tuple[float, float]:
        """Runs a command that writes. Returns the seconds and CPU seconds until the server rests."""
        began, before = time.monotonic(), self.cpu_seconds()
        self.run(*words)
        busy_at, cpu = time.monotonic(), self.cpu_seconds()
        while time.monotonic() < busy_at + QUIET_SECONDS:
            time.sleep(1)
            cpu, last = self.cpu_seconds(), cpu
            busy_at = time.monotonic() if cpu - last > BUSY_CORES else busy_at
        return busy_at - began, cpu - before
