"""The parts of benches/searches/tenants.sh, and their tables."""

import base64
import io
import json
import os
import random
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from contextlib import closing
from pathlib import Path
from statistics import median
from typing import Any, TypeAlias

import numpy as np
import recalls

Report = dict[str, Any]
Array: TypeAlias = np.ndarray

ROWS = int(os.environ.get("ROWS", "1000000"))
TENANTS = int(os.environ.get("TENANTS", "100000"))
SIZES = [int(size) for size in os.environ.get("SIZES", "1 10 100 1000 4000 10000 100000").split()]
ROUND_S = float(os.environ.get("ROUND_S", "1"))
PARTS = os.environ.get("PARTS", "searches memory").split()
ROUNDS = 3
BATCH_ROWS = 5_000
CPU = "server_cpu_us_per_query"
# Merges begin some time after the last write.
MERGES_BEGIN_S = 35


def say(text: str) -> None:
    print(f"tenants: {text}", file=sys.stderr, flush=True)


def row(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def head(*cells: str) -> None:
    row(*cells)
    print("|" + "--:|" * len(cells))


def read_set(name: str) -> Array:
    folder = os.environ.get("VICINAL_DATASETS")
    if not folder:
        raise SystemExit("set VICINAL_DATASETS to the folder with sift1m")
    path = Path(folder) / f"sift1m.{name}.u8.npy"
    if path.exists():
        return np.asarray(np.load(path))
    unpacked = subprocess.run(["zstd", "-dc", f"{path}.zst"], stdout=subprocess.PIPE, check=True)
    return np.asarray(np.load(io.BytesIO(unpacked.stdout)))


def tenant_sizes() -> Array:
    """Returns the rows of each tenant. The measured ones come first."""
    others = TENANTS - len(SIZES)
    spare = ROWS - sum(SIZES) - others
    if others < 1 or spare < 0:
        raise SystemExit("ROWS is too small for TENANTS and SIZES")
    shares = 1 / np.arange(1, others + 1)
    ends = np.rint(np.cumsum(shares) / shares.sum() * spare).astype(int)
    return np.concatenate([SIZES, 1 + np.diff(ends, prepend=0)])


class Files:
    """The rows in a random order of tenants. Each tenant counts its ids from 0."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.base, self.queries = folder, read_set("base")[:ROWS], read_set("query")
        sizes = tenant_sizes()
        self.keys = np.random.default_rng(1).permutation(np.repeat(np.arange(TENANTS), sizes))
        self.ids = np.empty(ROWS, dtype=int)
        starts = np.repeat(np.cumsum(sizes) - sizes, sizes)
        self.ids[np.argsort(self.keys, kind="stable")] = np.arange(ROWS) - starts
        np.save(folder / "queries.npy", self.queries)
        lines = (f'{{"t": "tenant-{key}"}}\n' for key in range(TENANTS))
        (folder / "tenants.jsonl").write_text("".join(lines))

    def write_tenant(self, key: int) -> None:
        """Writes a tenant's key, and the true neighbours of the queries among its rows."""
        (self.folder / f"own{key}.jsonl").write_text(f'{{"t": "tenant-{key}"}}\n')
        rows = self.base[self.keys == key].astype(np.float32)
        norms, k = (rows * rows).sum(axis=1), min(10, len(rows))
        truth = []
        for queries in np.array_split(self.queries.astype(np.float32), 10):
            truth.append(np.argpartition(norms - 2 * queries @ rows.T, k - 1)[:, :k])
        np.save(self.folder / f"truth{key}.npy", np.concatenate(truth).astype(np.int32))


class Server:
    """A server of its own, with default settings."""

    def __init__(self, program: str, folder: Path, name: str) -> None:
        self.program, self.folder, port = program, folder, random.randrange(20_000, 30_000, 2)
        self.web = f"http://127.0.0.1:{port + 1}"
        self.settings = {k: v for k, v in os.environ.items() if not k.startswith("VICINAL_")}
        self.settings |= {
            "VICINAL_ADDRESS": f"127.0.0.1:{port}",
            "VICINAL_SERVER__ADDRESS": f"127.0.0.1:{port}",
            "VICINAL_HTTP__ADDRESS": f"127.0.0.1:{port + 1}",
            "VICINAL_STORAGE__DIRECTORY": str(folder / name),
        }
        log = folder / f"{name}.log"
        with log.open("wb") as out:
            line = [program, "serve"]
            self.process = subprocess.Popen(line, env=self.settings, stdout=out, stderr=out)
        line = [program, "health"]
        while subprocess.run(line, env=self.settings, capture_output=True, check=False).returncode:
            if self.process.poll() is not None:
                raise SystemExit(f"{program} did not start: {log.read_text()}")
            time.sleep(0.1)

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

    def output(self, *words: object) -> bytes:
        line = [self.program, *map(str, words)]
        return subprocess.check_output(line, env=self.settings, cwd=self.folder)

    def run(self, *words: object) -> Report:
        report: Report = json.loads(self.output(*words, "--json"))
        return report

    def http(self, path: str, body: Report | None = None) -> str:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(
            self.web + path, data, {"content-type": "application/json"}
        )
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as page:
                return str(page.read().decode())
        except urllib.error.HTTPError as error:
            raise SystemExit(f"{path} failed: {error.read().decode()}") from error

    def load(self, name: str, files: Files, rows: Array, index: str = "AUTO") -> None:
        """Makes a collection of these rows. Only `keyed` has a shard key."""
        vector = {"name": "vector", "dimension": 128, "element": "ELEMENT_TYPE_F32"}
        spec = {
            "name": name,
            "idType": "ID_TYPE_INT64",
            "vectors": [vector | {"metric": "METRIC_L2", "index": {"kind": f"INDEX_KIND_{index}"}}],
            "columns": [{"name": "tenant", "type": "SCALAR_TYPE_STRING"}],
            "scaling": {"shardKey": "tenant" if name == "keyed" else ""},
        }
        self.http("/vicinal.v1.Collections/CreateCollection", {"spec": spec})
        for start in range(0, len(rows), BATCH_ROWS):
            part = rows[start : start + BATCH_ROWS]
            packed = base64.b64encode(files.base[part].astype("<f4").tobytes()).decode()
            tenants = [f"tenant-{key}" for key in files.keys[part].tolist()]
            ids = part if name == "plain" else files.ids[part]
            columns = [
                {"name": "vector", "vectors": {"packed": packed}},
                {"name": "tenant", "strings": {"values": tenants}},
            ]
            batch = {"ids": {"ints": {"values": ids.tolist()}}, "columns": columns}
            self.http("/vicinal.v1.Rows/Insert", {"collection": name, "rows": batch})
        self.output("flush", "-c", name, "--wait-indexed")

    def rest(self, until: float) -> None:
        """Waits until that time, and until the server has nothing left to do."""
        cpu_us, quiet = 0, 0
        while quiet < 3 or time.monotonic() < until:
            time.sleep(1)
            cpu_us, before = int(self.run("stats")["cpu_us"]), cpu_us
            quiet = quiet + 1 if cpu_us - before < 100_000 else 0

    def search(self, name: str, seconds: float, *more: object) -> Report:
        words = ["bench", "load", "-c", name, "--query", "queries.npy", "--seconds", seconds]
        report = self.run(*words, *more)
        if report["errors"]:
            raise SystemExit(f"searches of {name} failed: {report['errors']}")
        return report

    def heap_bytes(self) -> int:
        """Returns the memory in use, without the free pages of the allocator."""
        total = 0.0
        for line in self.http("/metrics").splitlines():
            if line.startswith("vicinal_memory_used_bytes"):
                total += float(line.split()[-1])
            elif line.startswith("vicinal_memory_bytes") and '"allocator' in line:
                total -= float(line.split()[-1])
        return int(total)


def searches(server: Server, files: Files) -> None:
    say(f"loading {ROWS:,} rows of {TENANTS:,} tenants")
    began = time.monotonic()
    server.load("keyed", files, np.arange(ROWS))
    loaded = time.monotonic()
    for key in range(len(SIZES)):
        files.write_tenant(key)
        server.load(f"own{key}", files, np.flatnonzero(files.keys == key))
    server.rest(loaded + MERGES_BEGIN_S)
    print(f"{ROWS:,} rows of {TENANTS:,} tenants were indexed in {loaded - began:.0f} s.\n")
    head("rows of the tenant", "CPU µs", "recall", "alone: CPU µs", "recall", "CPU ÷ alone")
    for key, size in enumerate(SIZES):
        common = ["-k", min(10, size), "--truth", f"truth{key}.npy"]
        tenant = ["--filter", "tenant = {t}", "--values", f"own{key}.jsonl"]
        pairs = [
            (
                server.search("keyed", ROUND_S, *common, *tenant),
                server.search(f"own{key}", ROUND_S, *common),
            )
            for _ in range(1 + ROUNDS)
        ][1:]
        cells = []
        for reports in zip(*pairs, strict=True):
            cells.append(f"{median(report[CPU] for report in reports):,.0f}")
            cells.append(recalls.of_reports(reports))
        row(f"{size:,}", *cells, f"{median(one[CPU] / own[CPU] for one, own in pairs):.2f}")


def memory(keyed: Server, plain: Server, files: Files) -> None:
    """Neither collection has indexes, since those of the plain one would hide what tenants cost."""
    say("loading the rows with and without a shard key")
    keyed.load("keyed", files, np.arange(ROWS), "FLAT")
    plain.load("plain", files, np.arange(ROWS), "FLAT")
    rested = time.monotonic() + MERGES_BEGIN_S
    say("searching every tenant")
    words, seconds = ["--filter", "tenant = {t}", "--values", "tenants.jsonl"], 2 * ROUND_S
    while (searched := keyed.search("keyed", seconds, *words)["qps"] * seconds) < TENANTS:
        seconds *= 1.3 * TENANTS / searched
    plain.search("plain", ROUND_S, "--clients", 1)
    keyed.rest(rested)
    plain.rest(rested)
    with_key, without = keyed.heap_bytes(), plain.heap_bytes()
    print()
    head("tenants", "heap, MB", "without a key, MB", "bytes for each idle tenant")
    each = (with_key - without) / TENANTS
    row(f"{TENANTS:,}", f"{with_key / 1e6:.1f}", f"{without / 1e6:.1f}", f"{each:,.0f}")


def main() -> None:
    program = str(Path(sys.argv[1]).resolve())
    with tempfile.TemporaryDirectory(dir=Path(sys.argv[2]).resolve()) as name:
        folder = Path(name)
        files = Files(folder)
        if "searches" in PARTS:
            with closing(Server(program, folder, "searches")) as server:
                searches(server, files)
        if "memory" in PARTS:
            with (
                closing(Server(program, folder, "with-key")) as keyed,
                closing(Server(program, folder, "without-key")) as plain,
            ):
                memory(keyed, plain, files)


if __name__ == "__main__":
    main()
