"""The cost of a search of 100 rows, by part and beside nghttpd. Run by benches/request.sh."""

import argparse
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from statistics import median, quantiles

import vicinal
from http_rates import field
from version_costs import VECTORS, cpu_ns, serve

SEARCH = "a search of 100 rows"
COUNTED_REQUESTS = 2_000
ROUNDS = 15
CLIENTS = 8
TIMED_REQUESTS = 4_000
CALL = "vicinal.v1.Search/Search"
FLOOR = "nghttpd"
# A function belongs to the first part that its name fits. What was inlined counts for its caller.
PARTS = {
    "the allocator": r"rjem|tcache|arena|rallocx|__rust_(de|re)?alloc|raw_vec",
    "copies of memory": r"mem(cpy|move|set)",
    "the scan": r"vicinal_(index|distance)",
    "view, plan and answer": r"vicinal_(engine|segment|planner|shard|filter|types)|arrow",
    "the handler": r"vicinal_service",
    "the gate, metrics and logs": r"vicinal_(gate|access|observe)|metrics|tracing|quanta|nu_ansi",
    "protobuf and gRPC": r"vicinal_(api|server)|prost|tonic",
    "HTTP/2": r"\b(h2|hyper|http|http_body_util|bytes|tokio_util)::",
    "tokio": r"tokio|mio::",
    "the standard library and the rest": r"",
}

Load = tuple[int, Callable[[], object]]
"""A server's process, and what sends it the requests of one round."""


def instructions(program: str) -> Counter[str]:
    """Counts the threads that read requests, where such a search runs. Others work by the clock."""
    parts: Counter[str] = Counter()
    with tempfile.TemporaryDirectory() as folder:
        flags = ["--tool=callgrind", "--separate-threads=yes", f"--callgrind-out-file={folder}/of"]
        flags += ["--compress-strings=no", "--compress-pos=no"]
        with serve(["valgrind", *flags, program]) as server:
            for times, order in [(300, "--zero"), (COUNTED_REQUESTS, "--dump")]:
                for _ in range(times):
                    server.requests[SEARCH]()
                run("callgrind_control", order, str(server.process))
        threads = [text for path in Path(folder).glob("of.1-*") if "h2::" in (text := path.read_text())]
    if not threads:
        sys.exit(f"{program} has no symbols")
    # The line behind `calls=` has the cost of the callee.
    for function in re.sub(r"\ncalls=.*\n.*", "", "".join(threads)).split("\nfn=")[1:]:
        name, _, lines = function.partition("\n")
        part = next(part for part, names in PARTS.items() if re.search(names, name))
        parts[part] += sum(map(int, re.findall(r"^\d+ (\d+)$", lines, re.MULTILINE)))
    return parts


def run(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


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
        loads: dict[str, Load] = {FLOOR: (process, partial(plain_calls, address, body))}
        for program in programs:
            process, address, _ = stack.enter_context(serve([*pinned, program]))
            own = [stack.enter_context(vicinal.connect(address))["searched"] for _ in range(CLIENTS)]
            loads[f"{program}, by h2load"] = (process, partial(plain_calls, address, body))
            loads[f"{program}, from Python"] = (process, partial(own_calls, own))
        times: dict[str, list[float]] = defaultdict(list)
        for number in range(ROUNDS):
            print(f"round {number + 1} of {ROUNDS}", file=sys.stderr)
            for name, (process, load) in list(loads.items())[:: -1 if number % 2 else 1]:
                before = cpu_ns(process)
                load()
                times[name].append((cpu_ns(process) - before) / 1e3 / TIMED_REQUESTS)
    return times


def print_parts(programs: list[str]) -> None:
    counts = [instructions(program) for program in programs]
    print(f"| instructions | {' | '.join(programs)} |\n|---|{'--:|' * len(programs)}")
    rows = {part: [parts[part] for parts in counts] for part in PARTS}
    for part, row in (rows | {"all": [parts.total() for parts in counts]}).items():
        print(f"| {part} | {' | '.join(f'{count / COUNTED_REQUESTS:,.0f}' for count in row)} |")


def print_times(title: str, times: dict[str, list[float]]) -> None:
    print(f"\n| {title} | CPU µs | ÷ {FLOOR} | its quartiles |\n|---|--:|--:|--:|")
    for name, own in times.items():
        low, ratio, high = quantiles(one / other for one, other in zip(own, times[FLOOR], strict=True))
        print(f"| {name} | {median(own):.0f} | {ratio:.1f} | {low:.1f} to {high:.1f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("programs", nargs="+", type=os.path.abspath, help="builds of vicinal")
    programs, cores = parser.parse_args().programs, os.sched_getaffinity(0)
    if len(cores) < 2:
        sys.exit("this needs two cores")
    print_parts(programs)
    print_times("all on the same cores", cpu_times(programs, cores, cores))
    own = {min(cores)}
    print_times("the server on its own core", cpu_times(programs, own, cores - own))


if __name__ == "__main__":
    main()
