"""Real servers for the tests, each with a temporary directory and free ports."""

import json
import os
import re
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

FOLDER = Path(__file__).resolve().parent
TREE = FOLDER.parent.parent
PROGRAM = Path(os.environ["VICINAL_PROGRAM"])
PATIENCE_S = 120
# Settings for another server are left out, and no proxy is asked for loopback.
ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if not name.startswith(("VICINAL_", "AWS_")) and not name.lower().endswith("_proxy")
}
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))

SETTINGS = {
    "server.address": "127.0.0.1:0",
    "http.address": "127.0.0.1:0",
    "storage.disk_reserve_bytes": "1048576",
    "storage.log_file_bytes": "1048576",
    "search.profile_machine": "false",
}


@dataclass(frozen=True)
class Server:
    grpc: str
    http: str
    folder: Path
    process: subprocess.Popen[bytes]

    def log(self) -> str:
        return (self.folder / "log").read_text(errors="replace")

    def send(self, path: str, body: object, key: str | None = None, method: str = "POST") -> Any:
        headers = {"content-type": "application/json"}
        if key:
            headers["authorization"] = f"Bearer {key}"
        url, data = f"http://{self.http}{path}", json.dumps(body).encode()
        request = urllib.request.Request(url, data, headers, method=method)
        with HTTP.open(request, timeout=PATIENCE_S) as answer:
            return json.load(answer)


@contextmanager
def serving(settings: Mapping[str, str] | None = None) -> Iterator[Server]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        variables = {
            "VICINAL_" + key.upper().replace(".", "__"): value
            for key, value in {**SETTINGS, **(settings or {})}.items()
        }
        with (folder / "log").open("w") as log:
            process = subprocess.Popen(
                [PROGRAM, "serve"], cwd=folder, env=ENVIRONMENT | variables, stdout=log, stderr=log
            )
        try:
            grpc, http = _addresses(process, folder / "log")
            yield Server(grpc, http, folder, process)
        finally:
            process.kill()
            process.wait()


def _addresses(process: subprocess.Popen[bytes], log: Path) -> tuple[str, str]:
    end = time.monotonic() + PATIENCE_S
    while process.poll() is None and time.monotonic() < end:
        if found := re.search(r" serves (\S+) \(gRPC\) and (\S+) \(HTTP\)", log.read_text()):
            return found[1], found[2]
        time.sleep(0.02)
    raise RuntimeError(f"the server did not start:\n{log.read_text()}")


def node(program: str, *arguments: str, given: object = None) -> Any:
    """Runs one of the compiled TypeScript programs, which read and print JSON."""
    done = subprocess.run(
        ["node", FOLDER / "build" / program, *arguments],
        input=json.dumps(given),
        env=ENVIRONMENT,
        stdout=subprocess.PIPE,
        text=True,
        timeout=PATIENCE_S,
        check=True,
    )
    return json.loads(done.stdout)
