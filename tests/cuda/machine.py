"""A machine with the stand-in for a driver, and servers on it."""

import json
import os
import re
import shutil
import struct
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import grpc

PROGRAM, DRIVER, NVRTC = (os.environ[name] for name in ["PROGRAM", "DRIVER", "NVRTC"])
PATIENCE_S = 60
MESSAGES, SERVICES = grpc.protos_and_services("vicinal/v1/search.proto")

Vector = list[float]
# The ids and the scores of each query.
Answers = list[tuple[list[int], list[float]]]


def until(what: str, is_done: Callable[[], object]) -> None:
    latest = time.monotonic() + PATIENCE_S
    while not is_done():
        assert time.monotonic() < latest, f"{what} did not come about"
        time.sleep(0.02)


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


class Machine:
    """A folder with a data directory and the driver's files. `variables` go to every command."""

    def __init__(self, folder: Path, kernels: Path, **variables: str) -> None:
        self.folder, self.data = folder, folder / "data"
        self.variables = {
            "LD_LIBRARY_PATH": f"{DRIVER}:{NVRTC}",
            "STAND_IN_FOLDER": str(folder),
            "VICINAL_STORAGE__DIRECTORY": str(self.data),
            "VICINAL_STORAGE__DISK_RESERVE_BYTES": "0",
            "VICINAL_SERVER__ADDRESS": "127.0.0.1:0",
            "VICINAL_HTTP__ADDRESS": "127.0.0.1:0",
            "VICINAL_SEARCH__PIN_THREADS": "false",
            "VICINAL_GPU__ENABLED": "required",
            "VICINAL_GPU__KERNEL_DIRECTORY": str(kernels),
        } | variables

    def run(self, *arguments: str) -> str:
        command = [PROGRAM, *arguments]
        done = subprocess.run(
            command, env=self.variables, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, f"vicinal {arguments}: {done.stderr}"
        return done.stdout

    def slow_down(self) -> None:
        """Records a CPU that takes 0.1 s to compare two vectors, so that any device is faster."""
        figures = json.loads(self.run("calibrate", "--data-dir", str(self.data), "--json"))
        for kernel in figures["profile"]["kernels"]:
            # The time for each dimension also prices codes. They must stay cheaper than vectors.
            kernel["time"] = {"base_nanos": 1e8, "unit_nanos": 1e5}
        # Those of a machine at rest, which is not measured again.
        figures["spread"], figures["profile"]["hand_off_nanos"] = 0.0, 15_000.0
        body = json.dumps(figures).encode()
        head = f"vicinal machine 1 crc32c {crc32c(body):08x}\n"
        (self.data / "MACHINE").write_bytes(head.encode() + body)

    def copy_data(self, other: "Machine") -> None:
        shutil.copytree(other.data, self.data)

    def gpus(self) -> Any:
        """What `vicinal machine` says."""
        return json.loads(self.run("machine", "--data-dir", str(self.data), "--json"))

    def calls(self, kind: str) -> list[list[str]]:
        """The driver's notes of one kind, as words."""
        path = self.folder / "calls"
        lines = [line.split() for line in path.read_text().splitlines()] if path.exists() else []
        return [words[1:] for words in lines if words[:1] == [kind]]

    def log(self) -> str:
        return (self.folder / "log").read_text()

    @contextmanager
    def process(self) -> Iterator["subprocess.Popen[bytes]"]:
        """A server process, once it serves or has ended."""
        with (self.folder / "log").open("w") as log:
            process = subprocess.Popen([PROGRAM, "serve"], env=self.variables, stderr=log)
        try:
            until("a start", lambda: "(HTTP)" in self.log() or process.poll() is not None)
            yield process
        except BaseException as error:
            error.add_note(self.log())
            raise
        finally:
            process.kill()
            process.wait()

    @contextmanager
    def server(self) -> Iterator["Server"]:
        with self.process() as process:
            found = re.search(r"serves (\S+) \(gRPC\) and (\S+) \(HTTP\)", self.log())
            assert found, "the server did not start"
            with grpc.insecure_channel(found[1], [("grpc.enable_http_proxy", 0)]) as channel:
                yield Server(self, found[1], found[2], SERVICES.SearchStub(channel))
            process.terminate()
            assert process.wait(PATIENCE_S) == 0
            assert not self.calls("broken"), self.calls("broken")

    def refusal(self) -> str:
        """The error of a server that must not start."""
        with self.process() as process:
            assert process.poll() == 1, "the server started"
        return self.log().partition("error: ")[2]


class Server:
    def __init__(self, machine: Machine, address: str, http: str, searches: Any) -> None:
        self.machine, self.address, self.http, self.searches = machine, address, http, searches

    def run(self, *arguments: str) -> str:
        return self.machine.run(*arguments, "--address", self.address)

    def figure(self, name: str) -> float:
        """The sum of the samples of `vicinal_gpu_NAME`."""
        connection = HTTPConnection(self.http)
        connection.request("GET", "/metrics")
        text = connection.getresponse().read().decode()
        connection.close()
        samples = re.findall(rf"^vicinal_gpu_{name}(?:{{.*}})? (\S+)$", text, re.MULTILINE)
        return sum(map(float, samples))

    def search(self, collection: str, queries: list[Vector], **more: Any) -> Answers:
        """One batch; exact and for ten rows unless `more` says otherwise."""
        vectors = {"floats": {"values": [value for query in queries for value in query]}}
        fields = {"k": 10, "params": {"exact": True}} | more
        request = MESSAGES.SearchBatchRequest(collection=collection, vectors=vectors, **fields)
        results = self.searches.SearchBatch(request, timeout=PATIENCE_S).results
        return [(list(hits.ids.ints.values), list(hits.scores)) for hits in results]

    def on_device(
        self, collection: str, queries: list[Vector], counter: str = "queries_total", **more: Any
    ) -> Answers:
        """Repeats a search until a device has answered it, and the CPU has searched nothing."""
        answers: Answers = []

        def is_answered() -> bool:
            names = [counter, "returned_queries_total", "unproven_queries_total"]
            before = [self.figure(name) for name in names]
            answers[:] = self.search(collection, queries, **more)
            grown = [self.figure(name) - old for name, old in zip(names, before, strict=True)]
            assert self.figure("failures_total") == 0, "the device failed"
            return grown == [len(queries), 0, 0]

        until(f"an answer of the device in {collection}", is_answered)
        return answers


def write_rows(path: Path, rows: list[Vector]) -> str:
    """Writes an .fbin file."""
    values = [value for row in rows for value in row]
    path.write_bytes(struct.pack(f"<II{len(values)}f", len(rows), len(rows[0]), *values))
    return str(path)
