"""The CPU time of searches by Milvus' protocol. Run by benches/clients/milvus.sh.

Both servers get the same rows and the same HNSW index from the same program. Each searches with
the least `ef` that gives a recall of 0.95. One client sends one search at a time. What a server
uses while nobody asks it is subtracted.

Our own API is asked for the same rows of the same collection in two ways: by the gRPC library that
pymilvus uses, and by `vicinal bench load`. A client's own work empties the caches of a small
machine. So that library also sends pymilvus' requests ready-made, which shows the door alone.
"""

import argparse
import fcntl
import json
import os
import socket
import struct
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from itertools import product, repeat
from pathlib import Path
from statistics import median, quantiles
from typing import Any, NamedTuple

import grpc
import numpy as np
import recalls
from pymilvus import DataType, MilvusClient
from pymilvus.client.prepare import Prepare
from pymilvus.grpc_gen.milvus_pb2 import SearchResults

K, RECALL, QUERIES, BATCH = 10, 0.95, 400, 2_000
EFFORTS = [10, 12, 14, 16, 20, 24, 28, 32, 40, 48, 56, 64, 80, 96, 128, 192, 256, 384, 512]
ADDRESS = "127.0.0.1:7700"
# A server rests when it uses so little of a core. It gets some seconds for that.
IDLE_SHARE_MAX, IDLE_SECONDS_MAX = 0.15, 20
# Milvus takes milliseconds for a search, so it gets fewer rounds.
MILVUS_ROUNDS = 3
# The ways take turns after so many searches, so that they meet the same disturbances.
TURN_QUERIES = 50
NATIVE, RUST, BARE = "our API", "our API, from Rust", "the door, ready-made requests"
DOOR, MILVUS = "the door, pymilvus", "Milvus 2.3.5, pymilvus"

# Sends a query with an effort, and returns the ids found.
Search = Callable[[Any, int], list[int]]
# The CPU µs of a search in each round, and its effort and recall.
Figures = tuple[list[float], int, list[float]]


class Case(NamedTuple):
    name: str
    # Both languages read it.
    filter: str
    passes: Callable[[Any], Any]
    fields: list[str]


CASES = [
    Case("ids and scores", "", lambda ids: ids >= 0, []),
    Case("a filter, two fields", "year >= 2000", lambda ids: year(ids) >= 2000, ["title", "year"]),
]


def year(ids: Any) -> Any:
    return 1990 + ids % 30


def say(text: str) -> None:
    print(f"milvus: {text}", file=sys.stderr, flush=True)


class Data:
    def __init__(self, rows: int) -> None:
        folder = Path(os.environ.get("VICINAL_DATASETS") or sys.exit("set VICINAL_DATASETS"))
        self.base = np.load(folder / "wordnet384.base.f16.npy")[:rows].astype(np.float32)
        self.queries = np.load(folder / "wordnet384.query.f16.npy")[:QUERIES].astype(np.float32)
        scores = self.queries @ (self.base / np.linalg.norm(self.base, axis=1, keepdims=True)).T
        ids = np.arange(len(self.base))
        self.truth = {
            case.name: np.argsort(np.where(case.passes(ids), -scores, np.inf))[:, :K]
            for case in CASES
        }

    def recall(self, case: Case, search: Search, effort: int) -> list[float]:
        pairs = zip(self.queries, self.truth[case.name].tolist(), strict=True)
        return [len({*search(query, effort)} & {*true}) / K for query, true in pairs]

    def effort(self, case: Case, search: Search) -> tuple[int, list[float]]:
        """The least effort that reaches the recall, by bisection, and that of each answer."""
        low, high = 0, len(EFFORTS) - 1
        while low < high:
            middle = (low + high) // 2
            is_enough = np.mean(self.recall(case, search, EFFORTS[middle])) >= RECALL
            low, high = (low, middle) if is_enough else (middle + 1, high)
        return EFFORTS[low], self.recall(case, search, EFFORTS[low])


class Meter:
    """The CPU time of a process, without what it uses when it is idle."""

    def __init__(self, process: int) -> None:
        # This is how Linux names the clock of another process.
        self.clock, self.idle_share = ~process << 3 | 2, 0.0
        shares: list[float] = []
        while len(shares) < 3 or max(shares[-3:]) > IDLE_SHARE_MAX:
            if len(shares) == IDLE_SECONDS_MAX:
                say("the server does not come to rest")
                break
            shares.append(self.seconds(lambda: time.sleep(1)))
        self.idle_share = median(shares[-3:])

    def seconds(self, work: Callable[[], object]) -> float:
        began, used = time.monotonic(), time.clock_gettime(self.clock)
        work()
        idle = (time.monotonic() - began) * self.idle_share
        return time.clock_gettime(self.clock) - used - idle

    def search_us(self, data: Data, ways: dict[str, Search], effort: int) -> dict[str, float]:
        """Sends all queries in each way."""
        spent = dict.fromkeys(ways, 0.0)
        for first in range(0, QUERIES, TURN_QUERIES):
            for name, search in ways.items():
                found = map(search, data.queries[first : first + TURN_QUERIES], repeat(effort))
                spent[name] += self.seconds(partial(list, found)) * 1e6 / QUERIES
        return spent


def load(client: Any, data: Data) -> None:
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("title", DataType.VARCHAR, max_length=64)
    schema.add_field("year", DataType.INT64)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=data.base.shape[1])
    client.create_collection("rows", schema=schema)
    for first in range(0, len(data.base), BATCH):
        vectors = enumerate(data.base[first : first + BATCH].tolist(), first)
        rows = [
            {"id": at, "title": f"row {at}", "year": year(at), "vector": of} for at, of in vectors
        ]
        client.insert("rows", rows)
    client.flush("rows")
    index = client.prepare_index_params()
    index.add_index("vector", "HNSW", metric_type="COSINE", params={"M": 16, "efConstruction": 128})
    client.create_index("rows", index)
    while client.describe_index("rows", "vector")["indexed_rows"] < len(data.base):
        time.sleep(0.5)
    client.load_collection("rows")


def by_pymilvus(client: Any, case: Case) -> Search:
    def search(query: Any, effort: int) -> list[int]:
        how = {"metric_type": "COSINE", "params": {"ef": effort}}
        found = client.search("rows", [query], case.filter, K, case.fields, how)
        return list(found[0].ids)

    return search


def by_ready_bytes(channel: Any, case: Case) -> Search:
    """Has pymilvus write each request once."""
    call, made = channel.unary_unary("/milvus.proto.milvus.MilvusService/Search"), {}

    def search(query: Any, effort: int) -> list[int]:
        if (key := (query.tobytes(), effort)) not in made:
            how = {"metric_type": "COSINE", "params": {"ef": effort}}
            made[key] = Prepare.search_requests_with_expr(
                "rows", "", how, K, [query], expr=case.filter, output_fields=case.fields
            ).SerializeToString()
        return list(SearchResults.FromString(call(made[key])).results.ids.int_id.data)

    return search


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number: int, value: bytes) -> bytes:
    return bytes([number << 3 | 2]) + varint(len(value)) + value


def varints(packed: bytes) -> Iterator[int]:
    number = shift = 0
    for byte in packed:
        number, shift = number | (byte & 127) << shift, shift + 7
        if byte < 128:
            yield number
            number = shift = 0


def by_grpc(channel: Any, case: Case) -> Search:
    """Writes a `SearchRequest` by hand, so that no client of ours needs to be built."""
    call = channel.unary_unary("/vicinal.v1.Search/Search")
    same = field(2, b"rows") + bytes([5 << 3, K])
    same += b"".join(field(6, name.encode()) for name in case.fields)
    same += field(9, field(1, case.filter.encode())) if case.filter else b""

    def search(query: Any, effort: int) -> list[int]:
        vector, params = field(4, field(1, query.tobytes())), field(7, b"\x08" + varint(effort))
        answer = call(same + vector + params)
        # The ids are the first field of the first field, four levels down.
        for _ in range(4):
            size = next(varints(answer[1:]))
            answer = answer[1 + len(varint(size)) :][:size]
        return list(varints(answer))

    return search


@contextmanager
def vicinal(program: str, folder: Path) -> Iterator[tuple[int, Callable[..., bytes]]]:
    """A server, and a way to run commands against it."""
    settings = {name: text for name, text in os.environ.items() if not name.startswith("VICINAL_")}
    settings |= {"VICINAL_ADDRESS": ADDRESS, "VICINAL_SERVER__ADDRESS": ADDRESS}

    def run(*words: object) -> bytes:
        return subprocess.check_output([program, *map(str, words)], env=settings)

    with (folder / "log").open("w") as log:
        server = subprocess.Popen([program, "serve"], cwd=folder, env=settings, stderr=log)
    try:
        while "(gRPC)" not in (folder / "log").read_text():
            if server.poll() is not None:
                sys.exit(f"the server did not start: {(folder / 'log').read_text()}")
            time.sleep(0.05)
        yield server.pid, run
    finally:
        server.kill()
        server.wait()


def measure_ours(
    program: str, folder: Path, data: Data, rounds: int
) -> dict[tuple[str, str], Figures]:
    figures = {}
    np.save(folder / "queries.npy", data.queries)
    with vicinal(program, folder) as (process, run), grpc.insecure_channel(ADDRESS) as channel:
        client = MilvusClient(f"http://{ADDRESS}")
        say("loading Vicinal")
        load(client, data)
        run("flush", "-c", "rows", "--wait-indexed")
        for case in CASES:
            say(f"searching Vicinal for {case.name}")
            ways = {NATIVE: by_grpc(channel, case), BARE: by_ready_bytes(channel, case)}
            ways[DOOR] = by_pymilvus(client, case)
            effort, _ = data.effort(case, ways[DOOR])
            found = {name: data.recall(case, search, effort) for name, search in ways.items()}
            meter, times = Meter(process), defaultdict(list)
            words = ["bench", "load", "-c", "rows", "--query", folder / "queries.npy", "-k", K]
            words += ["--effort", effort, "--clients", 1, "--seconds", 1, "--json"]
            if case.filter:
                words += ["--filter", case.filter, "--columns", ",".join(case.fields)]
            for _ in range(rounds):
                for name, spent in meter.search_us(data, ways, effort).items():
                    times[name].append(spent)
                times[RUST].append(json.loads(run(*words))["server_cpu_us_per_query"])
            for name, own in times.items():
                figures[case.name, name] = own, effort, found.get(name, found[NATIVE])
        client.close()
    return figures


def measure_milvus(folder: Path, data: Data) -> dict[tuple[str, str], Figures]:
    # mypy takes the folder tests/milvus for this package.
    from milvus import default_server as server  # type: ignore[attr-defined]

    figures = {}
    server.set_base_dir(str(folder / "milvus"))
    with server:
        client = MilvusClient(f"http://127.0.0.1:{server.listen_port}")
        say("loading Milvus")
        load(client, data)
        for case in CASES:
            say(f"searching Milvus for {case.name}")
            search = by_pymilvus(client, case)
            effort, recall = data.effort(case, search)
            meter = Meter(server.server_proc.pid)
            rounds = range(MILVUS_ROUNDS)
            times = [meter.search_us(data, {MILVUS: search}, effort)[MILVUS] for _ in rounds]
            figures[case.name, MILVUS] = times, effort, recall
        client.close()
    return figures


def show(figures: dict[tuple[str, str], Figures]) -> None:
    print("| search | by | ef | recall | CPU µs | ÷ our API (quartiles) | ÷ the door, pymilvus |")
    print("|---|---|--:|--:|--:|--:|--:|")
    for case, name in product(CASES, [NATIVE, RUST, BARE, DOOR, MILVUS]):
        if (case.name, name) not in figures:
            continue
        (times, effort, recall), shares = figures[case.name, name], ["", ""]
        if name == MILVUS:
            shares[1] = f"{median(times) / median(figures[case.name, DOOR][0]):.1f}"
        elif name != NATIVE:
            pairs = zip(times, figures[case.name, NATIVE][0], strict=True)
            low, half, high = quantiles(own / native for own, native in pairs)
            shares[0] = f"{half:.2f} ({low:.2f} to {high:.2f})"
        cells = [case.name, name, str(effort), recalls.of_answers(recall)]
        cells += [f"{median(times):,.0f}", *shares]
        print(f"| {' | '.join(cells)} |")


def enter_own_network() -> None:
    """Starts this program again in a network that has nothing but its loopback."""
    if "IN_OWN_NETWORK" not in os.environ:
        line = ["unshare", "--net", "--map-root-user", sys.executable, "-B", *sys.argv]
        os.execvpe(line[0], line, os.environ | {"IN_OWN_NETWORK": "1"})
    set_flags, up_and_running = 0x8914, 0x41
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, set_flags, struct.pack("16sH14x", b"lo", up_and_running))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("folder")
    parser.add_argument("--rows", type=int, default=50_000)
    parser.add_argument("--rounds", type=int, default=9, choices=range(2, 100), metavar="N")
    parser.add_argument("--without-milvus", action="store_true")
    options = parser.parse_args()
    enter_own_network()
    data = Data(options.rows)
    with tempfile.TemporaryDirectory(dir=os.path.abspath(options.folder)) as folder:
        figures = measure_ours(options.program, Path(folder), data, options.rounds)
        if not options.without_milvus:
            figures |= measure_milvus(Path(folder), data)
    print(f"{len(data.base):,} rows of wordnet384, k of {K}\n")
    show(figures)


if __name__ == "__main__":
    main()
