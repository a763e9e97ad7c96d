"""The time and the recall of searches for lists of vectors. Run by benches/indexes/multi.sh."""

import base64
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

import numpy as np
import recalls
from tokens import embedded, texts

BATCH_ROWS = 32
SETTINGS = {
    "VICINAL_SERVER__ADDRESS": "127.0.0.1:0",
    "VICINAL_HTTP__ADDRESS": "127.0.0.1:0",
    "VICINAL_SEARCH__THREADS": "1",
    "VICINAL_FLUSH__COMPACTION": "false",
}
EXACT = {"exact": True}
HALF = {"filter": "id % 2 = 0"}

# The name of a case, what it shares with its scan, and its own options.
CASES: list[tuple[str, dict[str, Any], dict[str, Any]]] = [
    ("min_recall 0.8", {"k": 10}, {"min_recall": 0.8}),
    ("min_recall 0.9", {"k": 10}, {"min_recall": 0.9}),
    ("min_recall 0.95", {"k": 10}, {"min_recall": 0.95}),
    ("min_recall 0.98", {"k": 10}, {"min_recall": 0.98}),
    ("0.95, k 1", {"k": 1}, {"min_recall": 0.95}),
    ("0.95, k 100", {"k": 100}, {"min_recall": 0.95}),
    ("0.95, half of the rows", {"k": 10} | HALF, {"min_recall": 0.95}),
]


def lists(prefix: str, part: str, count: int) -> list[Any]:
    """The vectors of the first documents or queries."""
    rows = texts(prefix, part)[:count]
    tokens, counts = (Path(f"{prefix}.{part}.{name}.npy") for name in ["tokens", "counts"])
    if not counts.exists() or len(np.load(counts)) < len(rows):
        made = embedded(rows)
        np.save(tokens, np.concatenate(made))
        np.save(counts, [len(vectors) for vectors in made])
    return list(np.split(np.load(tokens), np.cumsum(np.load(counts)))[: len(rows)])


def spelled(vectors: Any) -> list[str]:
    return [base64.b64encode(vector.tobytes()).decode() for vector in vectors.astype("<f4")]


def call(url: str, body: dict[str, Any] | None = None, method: str | None = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"content-type": "application/json"}, method=method)
    try:
        with urllib.request.urlopen(request) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        sys.exit(f"{url}: {error.read().decode()}")


def cpu_s(process: int) -> float:
    threads = Path(f"/proc/{process}/task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def load(url: str, process: int, docs: list[Any]) -> None:
    column = {"name": "tokens", "dimension": 384, "element": "f16", "metric": "cosine"}
    call(url, {"vectors": [column | {"multi": True}]}, "PUT")
    for first in range(0, len(docs), BATCH_ROWS):
        some = enumerate(docs[first : first + BATCH_ROWS], first)
        call(f"{url}/insert", {"rows": [{"id": at, "tokens": spelled(of)} for at, of in some]})
    before = cpu_s(process)
    call(f"{url}/flush", {"wait_indexed": True})
    print(f"{len(docs):,} rows with {sum(map(len, docs)):,} vectors")
    print(f"the last flush and its index took {cpu_s(process) - before:.1f} s of CPU")
    for segment in call(url)["segments"]:
        [index] = segment["indexes"]
        sizes = f"{index['bytes'] / 1e6:.1f} of {segment['bytes'] / 1e6:.0f} MB"
        print(f"a segment of {segment['rows']:,} rows: {index['index']}, {sizes}")


def run(url: str, process: int, queries: list[Any], options: dict[str, Any]) -> Any:
    """The ids of each answer; and the means of the engine's ms, the CPU's and the promised recall."""
    before = cpu_s(process)
    answers = [call(f"{url}/search", options | {"vector": spelled(query)}) for query in queries]
    cpu_ms = (cpu_s(process) - before) * 1e3 / len(queries)
    ids = [[int(hit["id"]) for hit in answer["hits"]] for answer in answers]
    engine_ms = np.mean([answer["report"]["engine_us"] for answer in answers]) / 1e3
    promised = np.mean([answer["report"]["recall"]["mean"] for answer in answers])
    return ids, engine_ms, cpu_ms, promised


def check_scan(docs: list[Any], query: Any, found: list[int]) -> None:
    """The scan must agree with numpy, whose vectors have length 1 only up to their rounding."""
    scores = np.array([(of.astype("f4") @ query.astype("f4").T).max(0).sum() for of in docs])
    if not np.allclose(scores[found], -np.sort(-scores)[: len(found)], atol=0.005):
        sys.exit("the scan differs from numpy's")


def measure(url: str, process: int, docs: list[Any], queries: list[Any]) -> None:
    load(url, process, docs)
    scans = {
        is_half: run(url, process, queries, EXACT | {"k": 100} | (HALF if is_half else {}))
        for is_half in [False, True]
    }
    check_scan(docs, queries[0], scans[False][0][0])
    print(f"{len(queries)} queries with {np.mean([len(of) for of in queries]):.1f} vectors each\n")
    print("| search | recall | reported | scan, ms | index, ms | times as fast | by CPU time |")
    print("|---|--:|--:|--:|--:|--:|--:|")
    for name, shared, own in CASES:
        truth, scan_ms, scan_cpu_ms, _ = scans["filter" in shared]
        found, engine_ms, cpu_ms, promised = run(url, process, queries, shared | own)
        pairs, k = zip(found, truth, strict=True), shared["k"]
        recall = recalls.of_answers(len(set(some) & set(best[:k])) / k for some, best in pairs)
        times = f"{scan_ms:.1f} | {engine_ms:.1f} | {scan_ms / engine_ms:.1f}"
        print(f"| {name} | {recall} | {promised:.3f} | {times} | {scan_cpu_ms / cpu_ms:.1f} |")


def main(program: str, prefix: str, rows: str = "2500", count: str = "300") -> None:
    docs, queries = lists(prefix, "docs", int(rows)), lists(prefix, "queries", int(count))
    environment = {name: text for name, text in os.environ.items() if "VICINAL_" not in name}
    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w") as out:
        log, line = Path(out.name), [os.path.abspath(program), "serve"]
        with subprocess.Popen(line, cwd=folder, env=environment | SETTINGS, stderr=out) as server:
            try:
                while not (found := re.search(r"\(gRPC\) and (\S+)", log.read_text())):
                    if server.poll() is not None:
                        sys.exit(f"the server did not start: {log.read_text()}")
                    time.sleep(0.02)
                measure(f"http://{found[1]}/v1/collections/docs", server.pid, docs, queries)
            finally:
                server.terminate()


if __name__ == "__main__":
    main(*sys.argv[1:])
