"""A Vicinal server with one set, and rounds of searches against it."""

import json
import os
import random
import shutil
import subprocess
import time
import urllib.request
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from files import Case, Files

Report = dict[str, Any]
# The field of a report that has the cost of a search.
CPU = "server_cpu_us_per_query"

# Merges begin some time after the last write. A server that rests for this long has none left.
QUIET_SECONDS = 35


def cpu_of(process: int) -> float:
    return stat_seconds(process, 11) + system_seconds(process)


def system_seconds(process: int) -> float:
    """The part of a process's CPU time that the operating system's kernel took."""
    return stat_seconds(process, 12)


def stat_seconds(process: int, field: int) -> float:
    fields = Path(f"/proc/{process}/stat").read_text().rsplit(")", 1)[1].split()
    return int(fields[field]) / os.sysconf("SC_CLK_TCK")


def answering_seconds(thread: Path) -> float:
    try:
        answers = (thread / "comm").read_text().startswith(("serve", "search"))
        return int((thread / "schedstat").read_text().split()[0]) / 1e9 if answers else 0
    except (FileNotFoundError, ProcessLookupError):
        # The threads of a merge end with it.
        return 0


@dataclass(frozen=True)
class Load:
    """The cost of an import."""

    # Until all rows are indexed.
    seconds: float
    # The CPU time of the server and the command in those seconds, as a share of all cores.
    busy: float
    # The server's, until it is idle.
    cpu_seconds: float


class Server:
    """`client` is the program that sends the searches. It is the same for all servers."""

    def __init__(self, program: str, client: str, files: Files, name: str) -> None:
        self.program, self.client, self.files = program, client, files
        self.folder, port = files.folder / name, random.randrange(20_000, 30_000, 2)
        self.http_address = f"127.0.0.1:{port + 1}"
        self.settings = {k: v for k, v in os.environ.items() if not k.startswith("VICINAL_")}
        self.settings |= {
            "VICINAL_ADDRESS": f"127.0.0.1:{port}",
            "VICINAL_SERVER__ADDRESS": f"127.0.0.1:{port}",
            "VICINAL_HTTP__ADDRESS": self.http_address,
            "VICINAL_STORAGE__DIRECTORY": str(self.folder),
        }
        shutil.rmtree(self.folder, ignore_errors=True)
        self.start()

    def start(self) -> None:
        with self.folder.with_suffix(".log").open("ab") as log:
            line = [self.program, "serve"]
            self.process = subprocess.Popen(line, env=self.settings, stdout=log, stderr=log)
        while not self.is_ready():
            if self.process.poll() is not None:
                raise SystemExit(f"{self.program} did not start: see {self.folder}.log")
            time.sleep(0.1)

    def is_ready(self) -> bool:
        try:
            urllib.request.urlopen(f"http://{self.http_address}/readyz").close()
        except OSError:
            return False
        return True

    def restart(self) -> None:
        self.process.terminate()
        self.process.wait()
        self.start()

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.folder)

    def run(self, program: str, *words: object) -> Report:
        line = [program, *map(str, words), "--json"]
        done = subprocess.run(line, env=self.settings, stdout=subprocess.PIPE, check=True)
        report: Report = json.loads(done.stdout)
        return report

    def import_words(self, state: str) -> list[str]:
        rows = self.files.folder / state
        words = ["import", "-c", "rows", "--metric", self.files.metric, "--type", "meta=json"]
        return [*words, "--columns", f"{rows}.parquet", f"{rows}.npy"]

    def load(self, words: Sequence[object]) -> Load:
        def cpu_seconds() -> float:
            times = os.times()
            return cpu_of(self.process.pid) + times.children_user + times.children_system

        before = cpu_seconds()
        began = time.monotonic()
        self.run(self.program, *words, "--wait-indexed")
        seconds = time.monotonic() - began
        busy = (cpu_seconds() - before) / seconds / len(os.sched_getaffinity(0))
        return Load(seconds, busy, self.cpu_seconds_when_idle())

    def cpu_seconds_when_idle(self) -> float:
        cpu_us, quiet = self.cpu_us(), 0
        while quiet < QUIET_SECONDS:
            time.sleep(1)
            cpu_us, before = self.cpu_us(), cpu_us
            quiet = quiet + 1 if cpu_us - before < 100_000 else 0
        return cpu_us / 1e6

    def cpu_us(self) -> int:
        return int(self.run(self.program, "stats")["cpu_us"])

    def upkeep_seconds(self) -> float:
        """The server's CPU time outside the threads that answer requests, which never end."""
        process = self.process.pid
        threads = Path(f"/proc/{process}/task").iterdir()
        return cpu_of(process) - sum(map(answering_seconds, threads))

    def metric(self, name: str) -> float:
        """Returns 0 if the program has none of that name."""
        with urllib.request.urlopen(f"http://{self.http_address}/metrics") as page:
            lines = [line.split() for line in page.read().decode().splitlines()]
        return sum(float(line[1]) for line in lines if line[:1] == [name])

    def megabytes(self, field: str) -> float:
        """Returns a field of the process's status."""
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split(f"{field}:")[1].split()[0]) * 1024 / 1e6

    def start_writing(self) -> "subprocess.Popen[bytes]":
        """Writes the growing rows at 1,000 a second, in batches of 100."""
        words = [*self.import_words("growing"), "--rate", "1000", "--batch-rows", "100"]
        return subprocess.Popen(
            [self.program, *words], env=self.settings, stdout=subprocess.DEVNULL
        )

    def search(self, case: Case, seconds: float, use: str, state: str | None = None) -> Report:
        """Searches with 8 clients. With a state of the rows, the report has the recall."""
        return self.whole(case, self.attempt(case, seconds, use, state))

    def slow_search(self, case: Case, seconds: float) -> Report:
        """Searches with one client if the server refuses the load of eight."""
        report = self.attempt(case, seconds, "queries", None)
        if list(report["errors"]) == ["ResourceExhausted"]:
            report = self.attempt(case, seconds, "queries", None, "--clients", "1")
        return self.whole(case, report)

    def whole(self, case: Case, report: Report) -> Report:
        if report["errors"]:
            raise SystemExit(f"{case.name}: searches of {self.program} failed: {report['errors']}")
        return report

    def attempt(
        self, case: Case, seconds: float, use: str, state: str | None, *more: str
    ) -> Report:
        folder: Path = self.files.folder
        words: list[object] = ["bench", "load", "-c", "rows", "--query", folder / f"{use}.npy"]
        words += ["-k", case.k, "--min-recall", case.min_recall, "--seconds", seconds]
        if case.kind.text:
            words += ["--filter", case.kind.text, "--values", self.files.values(case.kind, use)]
        if case.columns:
            words += ["--columns", ",".join(case.columns)]
        if state:
            words += ["--truth", self.files.truth(case.kind, state)]
        return self.run(self.client, *words, *more)
