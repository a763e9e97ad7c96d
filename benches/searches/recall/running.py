"""A server on a data directory, asked over HTTP."""

import http.client
import json
import os
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

Json = dict[str, Any]

COLLECTION = "rows"
# A server that only keeps watch over its recall stays below this.
BUSY_CORES = 0.05
# Longer than the pauses of learning.
QUIET_SECONDS = 2
# An unoptimised program builds an index of a million rows in less.
WAIT_SECONDS_MAX = 3_600


class Running:
    def __init__(self, process: "subprocess.Popen[bytes]", log: Path) -> None:
        self.process = process
        self.log = log
        for _ in self.polls("start"):
            if addresses := re.search(r"serves (\S+) \(gRPC\) and (\S+) \(HTTP\)", log.read_text()):
                self.address = addresses[1]
                self.connection = http.client.HTTPConnection(addresses[2], timeout=WAIT_SECONDS_MAX)
                break

    def polls(self, purpose: str) -> Iterator[None]:
        deadline = time.monotonic() + WAIT_SECONDS_MAX
        while self.process.poll() is None and time.monotonic() < deadline:
            yield
            time.sleep(0.05)
        raise SystemExit(f"the server did not {purpose}: see {self.log}")

    def call(self, method: str, verb: str = "", body: Json | None = None) -> Json:
        path = f"/v1/collections/{COLLECTION}/{verb}".rstrip("/")
        text = None if body is None else json.dumps(body).encode()
        self.connection.request(method, path, text, {"content-type": "application/json"})
        response = self.connection.getresponse()
        if response.status >= 300:
            raise SystemExit(f"{method} {path}: {response.read().decode()}; see {self.log}")
        answer: Json = json.load(response)
        return answer

    def command(self, program: str, *words: object) -> Json:
        # The server closes idle connections. The next call opens a new one.
        self.connection.close()
        line = [program, *map(str, words), "-A", self.address, "-c", COLLECTION, "--json"]
        done = subprocess.run(line, env=environment(), capture_output=True, text=True, check=False)
        if done.returncode:
            raise SystemExit(f"{' '.join(line)}: {done.stderr}")
        report: Json = json.loads(done.stdout)
        return report

    def cpu_seconds(self) -> float:
        fields = status(Path(f"/proc/{self.process.pid}"))
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def wants_a_core(self) -> bool:
        try:
            return any(
                status(task)[0] == "R" for task in Path(f"/proc/{self.process.pid}/task").iterdir()
            )
        except (FileNotFoundError, ProcessLookupError):
            # A thread has just ended.
            return True

    def rest(self, quiet_seconds: float = QUIET_SECONDS) -> None:
        """Waits for the background work. On a busy machine that may get no CPU time for a while."""
        self.connection.close()
        since = time.monotonic()
        cpu_before = self.cpu_seconds()
        wants: list[bool] = []
        quiet = 0
        for _ in self.polls("come to rest"):
            wants.append(self.wants_a_core())
            if time.monotonic() < since + 1:
                continue
            is_busy = self.cpu_seconds() - cpu_before > BUSY_CORES or sum(wants) > len(wants) / 2
            quiet = 0 if is_busy else quiet + 1
            if quiet >= quiet_seconds:
                return
            since = time.monotonic()
            cpu_before = self.cpu_seconds()
            wants.clear()


@contextmanager
def serve(program: str, folder: Path, settings: dict[str, str], log: Path) -> Iterator[Running]:
    """Stops the server in good order afterwards, so that it stores what it has learned."""
    settings = settings | {
        "server.address": "127.0.0.1:0",
        "http.address": "127.0.0.1:0",
        "storage.directory": str(folder),
    }
    named = {f"VICINAL_{key.replace('.', '__').upper()}": text for key, text in settings.items()}
    with log.open("wb") as output:
        process = subprocess.Popen(
            [program, "serve"], env=environment() | named, stdout=output, stderr=output
        )
    try:
        server = Running(process, log)
        with closing(server.connection):
            yield server
        process.terminate()
        if process.wait(WAIT_SECONDS_MAX):
            raise SystemExit(f"the server ended with {process.returncode}: see {log}")
        log.unlink()
    finally:
        process.kill()
        process.wait()


def environment() -> dict[str, str]:
    return {key: text for key, text in os.environ.items() if not key.startswith("VICINAL_")}


def status(task: Path) -> list[str]:
    """The fields of a process or a thread, from its state on."""
    return (task / "stat").read_text().rsplit(")", 1)[1].split()
