"""The cost of a search of 100 rows, by part and beside nghttpd. Run by benches/clients/request.sh."""

import argparse
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from statistics import median, quantiles
from timeit import repeat

import numpy as np
import vicinal
from http_rates import field
from request_parts import print_parts, run
from small_server import VECTORS, cpu_ns, serve

SEARCH = "a search of 100 rows"
ROUNDS = 15
CLIENTS = 8
TIMED_REQUESTS = 4_000
CALL = "vicinal.v1.Search/Search"
FLOOR = "nghttpd"
LATENCY_REQUESTS = 1_000

Load = Callable[[], float]
"""Sends the requests of one round, and gives the server's CPU microseconds for each."""


def timed(process: int, send: Callable[[], object]) -> float:
    before = cpu_ns(process)
    send()
    return (cpu_ns(process) - before) / 1e3 / TIMED_REQUESTS


def rust_calls(program: str, address: str, queries: Path) -> float:
    line = [program, "bench", "load", "--address", address, "-c", "searched", "--query", str(queries)]
    report = json.loads(run(*line, "--clients", str(CLIENTS), "--seconds", "0.5", "--json"))
    if report["errors"]:
        sys.exit(f"not all requests succeeded: {report['errors']}")
    return float(report["server_cpu_us_per_query"])


def plain_calls(address: str, body: Path) -> None:
    load = ["h2load", f"-n{TIMED_REQUESTS}", f"-c{CLIENTS}", "-d", str(body)]
    said = run(*load, "-H", "content-type: application/grpc", f"http://{address}/{CALL}")
    # h2load does not read the status of gRPC, but a failed call has no data.
    data = re.search(r"\((\d+)\) data", said)
    if data is None or int(data[1]) < 50 * TIMED_REQUESTS or f"{TIMED_REQUESTS} 2xx" not in said:
        sys.exit(f"not all requests succeeded:\n{said}")


def own_calls(collections: list[vicinal.Collection]) -> None:
    def search(collection: vicinal.Collection) -> None:
        for _ in range(TIMED_REQUESTS // CLIENTS):
            collection.search(VECTORS[0])

    with ThreadPoolExecutor(CLIENTS) as threads:
        list(threads.map(search, collections))


@contextmanager
def floor(folder: Path, pinned: list[str]) -> Generator[tuple[int, str]]:
    """Starts nghttpd with an answer of 200 bytes. Gives its process and its address."""
    (folder / CALL).parent.mkdir()
    (folder / CALL).write_bytes(bytes(200))
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = [*pinned, "nghttpd", "--no-tls", "--address=127.0.0.1", "-d", str(folder), str(port)]
    with subprocess.Popen(command) as process:
        try:
            while not is_listening(port):
                if process.poll() is not None:
                    sys.exit("nghttpd did not start")
                time.sleep(0.02)
            yield process.pid, f"127.0.0.1:{port}"
        finally:
            process.terminate()


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def cpu_times(programs: list[str], servers: set[int], clients: set[int]) -> dict[str, list[float]]:
    """The microseconds of a request in each round, with servers and clients on these cores."""
    pinned = ["taskset", "-c", ",".join(map(str, servers))]
    for thread in Path("/proc/self/task").iterdir():
        os.sched_setaffinity(int(thread.name), clients)
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        message = field(2, b"searched") + field(4, field(1, VECTORS[0].tobytes())) + bytes([5 << 3, 10])
        body = folder / "body"
        body.write_bytes(b"\0" + len(message).to_bytes(4, "big") + message)
        process, address = stack.enter_context(floor(folder, pinned))
        loads: dict[str, Load] = {FLOOR: partial(timed, process, partial(plain_calls, address, body))}
        np.save(queries := folder / "queries.npy", VECTORS[:1])
        for program in programs:
            process, address, _ = stack.enter_context(serve([*pinned, program]))
            own = [stack.enter_context(vicinal.connect(address))["searched"] for _ in range(CLIENTS)]
            loads[f"{program}, by h2load"] = partial(timed, process, partial(plain_calls, address, body))
            loads[f"{program}, from Rust"] = partial(rust_calls, program, address, queries)
            loads[f"{program}, from Python"] = partial(timed, process, partial(own_calls, own))
        times: dict[str, list[float]] = defaultdict(list)
        for number in range(ROUNDS):
            print(f"round {number + 1} of {ROUNDS}", file=sys.stderr)
            for name, load in list(loads.items())[:: -1 if number % 2 else 1]:
                times[name].append(load())
    return times


def latencies(programs: list[str]) -> dict[str, list[float]]:
    """The median microseconds that one Python client waits, in each round."""
    times: dict[str, list[float]] = defaultdict(list)
    with ExitStack() as stack:
        servers = {program: stack.enter_context(serve([program])) for program in programs}
        for number in range(ROUNDS):
            for program in programs[:: -1 if number % 2 else 1]:
                waits = repeat(servers[program].requests[SEARCH], number=1, repeat=LATENCY_REQUESTS)
                times[program].append(median(waits) * 1e6)
    return times


def print_times(title: str, times: dict[str, list[float]]) -> None:
    """Compares each row with the first."""
    first = next(iter(times.values()))
    print(f"\n| {title} | µs | ÷ the first | its quartiles |\n|---|--:|--:|--:|")
    for name, own in times.items():
        low, ratio, high = quantiles(one / other for one, other in zip(own, first, strict=True))
        print(f"| {name} | {median(own):.0f} | {ratio:.2f} | {low:.2f} to {high:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("programs", nargs="+", type=os.path.abspath, help="builds of vicinal")
    programs, cores = parser.parse_args().programs, os.sched_getaffinity(0)
    if len(cores) < 2:
        sys.exit("this needs two cores")
    for program in programs:
        print_parts(program)
    print_times("one client's latency", latencies(programs))
    print_times("CPU time, all on the same cores", cpu_times(programs, cores, cores))
    own = {min(cores)}
    print_times("CPU time, the server on its own core", cpu_times(programs, own, cores - own))


if __name__ == "__main__":
    main()
