"""Measures far collections. Run by benches/storage/tiers.sh, which lists the checks."""

import hashlib
import os
import random
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from itertools import count, cycle
from pathlib import Path
from statistics import median
from typing import Any

import numpy as np
import recalls
import vicinal
from slow_store import SlowStore
from tier_stage import (
    DATASETS,
    MB,
    PROGRAM,
    STARTED,
    Floats,
    Node,
    create,
    disk_bytes,
    insert,
    load,
    row,
    say,
    until,
    wordnet,
)

COLD_SEARCHES = 21
LAGGING_SEARCHES = 200
NO_WARM_UP = {"tiering__warm_up": "[]"}


def directory(scratch: Path) -> dict[str, str]:
    return {"VICINAL_TIERING__STORE": str(scratch / "store")}


def timed(
    search: Callable[..., vicinal.Hits], *given: object, **options: object
) -> tuple[float, Any]:
    """Returns the milliseconds of a search, and its reads of far values."""
    began = time.perf_counter()
    far = search(*given, **options).report["far"]
    return 1e3 * (time.perf_counter() - began), far


def levels(scratch: Path) -> None:
    store, queries = SlowStore(), wordnet("query")
    node = Node(scratch / "data", store.settings(), **NO_WARM_UP)
    db = node.start()
    load(db, "far", "far")
    load(db, "near", "near", "ivf_rabitq")
    for check, columns in [("empty caches", []), ("empty caches, with a far column", ["text"])]:
        runs = []
        for query in queries[:COLD_SEARCHES]:
            node.stop(forget_l2=True)
            far = node.start()["far"]
            len(far)
            runs.append(timed(far.search, query, columns=columns))
        trips, requests = ([work[key] for _, work in runs] for key in ["trips", "requests"])
        sizes = [work["store"]["bytes"] / MB for _, work in runs]
        figures = f"{max(trips)} trips; {median(requests)} requests, at most {max(requests)}"
        figures += f"; {median(sizes):.1f} MB, at most {max(sizes):.1f}"
        row(check, f"{figures}; p50 {median(ms for ms, _ in runs):.0f} ms")
    node.run("warm", "-c", "far")
    node.stop()
    far, before = node.start(tiering__l1_bytes=1 << 20)["far"], store.requests
    times = [timed(far.search, query)[0] for query in queries[:300]]
    figures = f"{store.requests - before} requests; p50 {median(times):.1f} ms"
    row("all in L2 after a restart, with an L1 of 1 MiB", figures)
    node.stop()
    node.start()
    node.run("warm", "-c", "far")
    asked = ["--query", DATASETS / "wordnet384.query.f16.npy", "--seconds", 5]
    asked += ["--truth", DATASETS / "wordnet384.query.truth.i32.npy"]
    loads = [
        [node.json("bench", "load", "-c", name, *asked) for name in ["far", "near"]]
        for _ in range(3)
    ]
    rates = [median(pair[at]["qps"] for pair in loads) for at in range(2)]
    found = " and ".join(recalls.of_reports([figures]) for figures in loads[0])
    row(
        "all in L1",
        f"{rates[0]:,.0f} queries/s, {rates[0] / rates[1]:.2f} of a near `IVF_RABITQ`; recalls {found}",
    )


def lag(scratch: Path) -> None:
    store, queries = SlowStore(), wordnet("query")
    node = Node(scratch / "data", store.settings(), **NO_WARM_UP)
    load(node.start(), "far", "far")
    store.held_share, times = 0.01, []
    for query in queries[:LAGGING_SEARCHES]:
        node.stop(forget_l2=True)
        far = node.start()["far"]
        len(far)
        times.append(timed(far.search, query)[0])
    p50, p99, most = np.percentile(times, [50, 99, 100])
    figures = f"p50 {p50:.0f} ms, p99 {p99:.0f} ms ({p99 / p50:.1f} times), at most {most:.0f} ms"
    row("empty caches, with one request in a hundred held for a minute", figures)


def recall(scratch: Path) -> None:
    db = Node(scratch / "data", directory(scratch)).start()
    far, near = load(db, "far", "far"), load(db, "near", "near")
    filters = [None, "number < 300", "number < 20", "topic < 5", "topic = 7"]
    for part, text in [("query", text) for text in filters] + [("query_ood", None)]:
        queries = wordnet(part)
        truths = near.search_batch(queries, filter=text, exact=True)
        found = far.search_batch(queries, filter=text)
        right = [
            hits.scores >= truth.scores[-1] - 1e-6
            for hits, truth in zip(found, truths, strict=True)
        ]
        bound = found[0].report["recall"]["at_least"]
        row(
            f"recall of `{part}`" + (f" where `{text}`" if text else ""),
            f"{recalls.of_answers(np.mean(right, axis=1))}; promised {bound:.3f}",
        )
    exact = [
        of.search_batch(wordnet("query")[:200], exact=True, columns="text") for of in [far, near]
    ]
    same = sum(
        list(a.ids) == list(b.ids) and list(a["text"]) == list(b["text"])
        for a, b in zip(*exact, strict=True)
    )
    row("exact answers", f"{same} of 200 equal those of a near copy")


def large(scratch: Path) -> None:
    limits = {"storage__limit_bytes": 300 * MB, "memory__limit_bytes": 512 << 20}
    limits |= {"storage__log_max_bytes": 64 * MB, "storage__log_file_bytes": 8 * MB}
    limits |= {"storage__disk_reserve_bytes": 16 * MB, "tiering__l2_bytes": 32 << 20}
    node, base, queries = (
        Node(scratch / "data", directory(scratch), **limits),
        wordnet("base"),
        wordnet("query"),
    )
    far, noise, peaks = create(node.start(), "far", "far"), np.random.default_rng(1), [0, 0]
    ended = threading.Event()

    def watch() -> None:
        while not ended.is_set():
            peaks[:] = max(peaks[0], disk_bytes(node.folder)), max(peaks[1], node.heap_bytes())
            time.sleep(0.05)

    threading.Thread(target=watch, daemon=True).start()
    began, refusals = time.monotonic(), 0
    for copy in range(20):
        say(f"{copy * len(base):,} rows")
        vectors = base + noise.standard_normal(base.shape, np.float32) * 0.02
        # A load that outruns the uploads is refused for a while. Rows that exist are skipped.
        while True:
            try:
                insert(far, vectors, copy * len(base))
                break
            except vicinal.ResourceExhausted:
                refusals += 1
                if refusals > 50:
                    raise
    far.flush(wait_indexed=True)
    seconds = time.monotonic() - began
    far.update_where("id < 3000", {"topic": 99})
    far.delete(filter="id >= 1000000 and id < 1100000 and number < 400")
    far.flush(wait_indexed=True)
    busy = time.monotonic()
    # After 20 s without writes, all segments that fit together are merged.
    while time.monotonic() < busy + 25:
        if node.json("stats")["collections"][0]["space"]["merges_running"]:
            busy = time.monotonic()
        time.sleep(0.5)
    assert (len(far), far.count("topic = 99")) == (1_960_000, 3_000)
    times = [timed(far.search, query)[0] for query in queries[:100]]
    pairs = zip(
        far.search_batch(queries[:100]), far.search_batch(queries[:100], exact=True), strict=True
    )
    right = recalls.of_answers(
        float(np.mean(hits.scores >= truth.scores[-1] - 1e-6)) for hits, truth in pairs
    )
    ended.set()
    segments = node.json("stats")["collections"][0]["sealed_segments"]
    figures = f"at most {peaks[0] / MB:.0f} MB of disk and {peaks[1] / 2**20:.0f} MiB of memory"
    figures += f"; loaded in {seconds:.0f} s with {refusals} refusals; {segments} segments; p50 {median(times):.0f} ms at recall {right}"
    row("3 GB of vectors in 300 MB and 512 MiB", figures)


def rate(request: Callable[[], object]) -> float:
    end, done = time.monotonic() + 1, 0
    while time.monotonic() < end:
        request()
        done += 1
    return done


def hang(scratch: Path) -> None:
    store, base, ids = SlowStore(), wordnet("base"), count()
    node = Node(scratch / "data", store.settings(), **NO_WARM_UP)
    db = node.start()
    for name in ["far", "other", "searched"]:
        insert(create(db, name, "near" if name == "searched" else "far"), base[:5_000])
        db[name].flush(wait_indexed=True)
    create(db, "written", "near")
    db["far"].update_where("id < 100", {"topic": 99})

    def rates_of(db: vicinal.Database) -> tuple[float, float]:
        searched, written = db["searched"], db["written"]
        searches = rate(lambda: searched.search(base[0]))
        return searches, rate(lambda: insert(written, base[:10], 10 * next(ids)))

    rates: dict[bool, list[tuple[float, float]]] = {False: [], True: []}
    for hangs in [False, True] * 5:
        node.stop(forget_l2=True)
        store.answers.clear() if hangs else store.answers.set()
        db = node.start()
        assert db["far"].count("topic = 99") == 100, "the update is replayed without the store"
        waiting = [miss(node, query) for query in base[:64]]
        time.sleep(1.5)
        assert not hangs or all(search.poll() is None for search in waiting)
        rates[hangs].append(rates_of(db))
        store.answers.set()
        assert all(search.wait() == 0 for search in waiting)
    kept = [
        median(b[at] / a[at] for a, b in zip(rates[False], rates[True], strict=True))
        for at in range(2)
    ]
    row(
        "a store that hangs",
        f"other collections keep {kept[0]:.0%} of their searches and {kept[1]:.0%} of their writes",
    )


def miss(node: Node, query: Floats) -> subprocess.Popen[bytes]:
    """Searches from a process of its own. Threads would compete with the one that is timed."""
    line = [PROGRAM, "search", "-c", "other", f"--vector={','.join(map(str, query))}", "--json"]
    quiet = subprocess.DEVNULL
    STARTED.append(subprocess.Popen(line, env=node.plain, stdout=quiet, stderr=quiet))
    return STARTED[-1]


def cluster(scratch: Path) -> None:
    store, base = SlowStore(), wordnet("base")
    sweeps = {"tiering__sweep_s": 2, "tiering__keep_s": 4, "tiering__pack_after_s": 0}
    nodes = [Node(scratch / f"node{at}", store.settings(), **sweeps) for at in range(1, 5)]

    def join(node: Node) -> None:
        (scratch / "token").write_text(nodes[0].run("cluster", "invite"))
        node.start(
            "--cluster-address",
            node.peer,
            "--join",
            nodes[0].address,
            "--token-file",
            str(scratch / "token"),
        )

    db = nodes[0].start("--cluster-address", nodes[0].peer)
    for node in nodes[1:3]:
        join(node)
    nodes[0].run("cluster", "status", "--wait", "whole", "--nodes", 3)
    insert(create(db, "far", "far"), base)
    db["far"].flush()
    store.is_uploading.wait()
    leader = nodes[nodes[0].json("cluster", "status")["shards"][0]["leader"] - 1]
    leader.process.kill()
    assert store.packs() == 0, "the upload had not ended"
    others = [node for node in nodes[:3] if node is not leader]
    until("another leader has packed", lambda: store.packs() > 0)
    leader.start("--cluster-address", leader.peer)
    for node in [*others, leader]:
        node.run("flush", "-c", "far", "--wait-indexed")
    far = vicinal.connect(leader.address)["far"]
    until("the garbage is swept", lambda: store.packs() == len(far.describe()["segments"]))
    whole = sum(
        np.isclose(page["vector"], base[page.ids], atol=1e-6).all(axis=1).sum()
        for page in far.export()
    )
    row(
        "three nodes, the leader killed while it packs",
        f"{whole:,} of {len(base):,} rows whole; one pack for each segment",
    )
    join(nodes[3])
    columns = {"text": vicinal.Column(str, far=True), "number": int, "topic": int}
    vector = vicinal.Vector(384, "cosine", index="flat")
    vicinal.connect(leader.address).apply("far", vector=vector, columns=columns, readers=1)
    until("the reader has its files", lambda: any((nodes[3].folder / "groups").glob("*/*.rows")))
    nodes[0].run("cluster", "status", "--wait", "whole", "--nodes", 4)
    row(
        "a new reader",
        f"its directory has {disk_bytes(nodes[3].folder / 'groups') / base.nbytes:.1%} of the vectors' bytes",
    )


def wear(scratch: Path) -> None:
    small = {"tiering__l1_bytes": 1 << 20, "tiering__l2_bytes": 32 << 20}
    node, queries, seconds = (
        Node(scratch / "data", directory(scratch), **small),
        wordnet("query"),
        int(os.environ.get("WEAR_S", "600")),
    )
    far = load(node.start(), "far", "far")

    def answer(at: int) -> object:
        # The effort for a recall changes as the server learns, and some hits with it.
        hits = far.search(queries[at], columns="text", effort=32)
        return list(hits.ids), list(hits.scores), list(hits["text"])

    first, end = [answer(at) for at in range(len(queries))], time.monotonic() + seconds
    searches, changed, slowest = 0, 0, 0.0
    for at in cycle(range(len(queries))):
        began = time.monotonic()
        if began > end + seconds / 10:
            break
        if began > end and at % 50 == 0:
            flip_bits(node.folder / "cache")
        changed += answer(at) != first[at]
        searches, slowest = searches + 1, max(slowest, time.monotonic() - began)
    node.stop()
    flip_bits(node.folder / "cache")
    far = node.start()["far"]
    changed += sum(answer(at) != first[at] for at in range(len(queries)))
    row(
        f"{seconds} s of reads through a small L2, then flipped bits",
        f"{changed} of {searches + len(queries):,} answers changed; the slowest took {slowest:.2f} s",
    )


def flip_bits(folder: Path) -> None:
    for path in (path for path in folder.rglob("*") if path.is_file() and path.stat().st_size):
        with path.open("r+b", buffering=0) as file:
            for place in [
                random.randrange(min(size, path.stat().st_size)) for size in [4096, *[1 << 40] * 20]
            ]:
                os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, place)[0] ^ 4]), place)


def older(scratch: Path) -> None:
    node, old = Node(scratch / "data", directory(scratch)), os.environ["OLD"]
    db = node.start()
    insert(create(db, "far", "far"), wordnet("base")[:2_000])
    db["far"].flush(wait_indexed=True)
    snapshot = db.create_snapshot("far")["id"]
    node.stop()

    def files() -> dict[Path, bytes]:
        paths = (
            path for name in ["data", "snapshots", "store"] for path in (scratch / name).rglob("*")
        )
        return {
            path: hashlib.sha256(path.read_bytes()).digest()
            for path in paths
            if path.is_file() and path.name != "LOCK"
        }

    def refusal(*words: str) -> str:
        ended = subprocess.run(
            [old, *words], env=node.plain, capture_output=True, text=True, timeout=30, check=False
        )
        return (
            "refuses"
            if ended.returncode != 0 and "far segments" in ended.stderr
            else f"says {ended.stderr!r} of"
        )

    before, of_directory = files(), refusal("serve")
    node.plain["VICINAL_STORAGE__DIRECTORY"] = str(scratch / "empty")
    STARTED.append(subprocess.Popen([old, "serve"], env=node.plain, stderr=subprocess.DEVNULL))
    until(
        "it serves",
        lambda: (
            subprocess.run(
                [old, "stats"], env=node.plain, capture_output=True, check=False
            ).returncode
            == 0
        ),
    )
    figures = (
        f"{of_directory} the directory, {refusal('snapshot', 'restore', snapshot)} the snapshot"
    )
    version = subprocess.run(
        [old, "--version"], capture_output=True, text=True, check=True
    ).stdout.strip()
    row(version, f"{figures}, and changes {'nothing' if files() == before else 'files'}")


def main() -> None:
    known = [levels, lag, recall, large, hang, cluster, wear, older]
    checks = {check.__name__: check for check in known}
    if unknown := set(sys.argv[1:]) - set(checks):
        sys.exit(f"tiers: there is no check {unknown.pop()}; there are {', '.join(checks)}")
    print("| check | result |\n|---|---|")
    for name in sys.argv[1:] or [name for name in checks if name != "older" or "OLD" in os.environ]:
        with tempfile.TemporaryDirectory(dir=os.environ.get("SCRATCH")) as scratch:
            try:
                checks[name](Path(scratch))
            except BaseException:
                for log in Path(scratch).glob("*.log"):
                    say(f"{log.name} ends with:\n{log.read_text()[-3_000:]}")
                raise
            finally:
                while STARTED:
                    process = STARTED.pop()
                    process.kill()
                    process.wait()


if __name__ == "__main__":
    main()
