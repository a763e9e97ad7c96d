"""Holds a model that the server runs against onnxruntime. Run by benches/text/inference.sh."""

import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import numpy as np
import psutil
import pyarrow.parquet as pq
import vicinal
from vicinal._program import program
from vicinal.onnx import Model, Reranker

PAIRS = 15
QUESTIONS = 1_000
LOADED = 2_000
TEST_QUERIES_MAX = 1_000
ODD_TEXTS = [
    "ok",
    "Crème brûlée à la façon de Zoë, ÅÄÖ ñ İstanbul straße",
    "Cre\u0300me bru\u0302le\u0301e",
    "東京は日本の首都です。北京是中国的首都。서울",
    "🙂 launch 🚀 👩‍👩‍👧 done ✅",
    "مرحبا بالعالم שלום Привет नमस्ते",
    "  tabs\tand\nlines \u00a0 and a zero\u200bwidth space ",
    "[CLS] [SEP] <s> </s> fn main() { x[0] += 1; }",
    *("The quick brown fox jumps over the lazy dog. " * count for count in (1, 2, 3, 20, 21, 900)),
]


def serve(source: str, **others: str) -> Any:
    settings = {"search.profile_machine": False, "models.own.cache_bytes": 0}
    return vicinal.local(models={"own": source, **others}, settings=settings)


def create(db: Any, name: str, texts: list[str]) -> Any:
    rows = {"id": range(len(texts)), "text": texts}
    return db.create(name, rows, embed=vicinal.ServerModel("own"))


def processes(first_argument: str) -> list[Any]:
    children = psutil.Process().children(recursive=True)
    return [it for it in children if it.cmdline()[1:2] == [first_argument]]


def cpu_seconds(process: Any) -> float:
    """By the scheduler's count, which is finer than ticks. The child's threads never end."""
    threads = Path(f"/proc/{process.pid}/task").glob("*/schedstat")
    return sum(int(it.read_text().split()[0]) for it in threads) / 1e9


def read(prefix: str) -> tuple[list[str], list[str]]:
    docs = pq.read_table(f"{prefix}.docs.parquet").to_pylist()
    questions = pq.read_table(f"{prefix}.queries.parquet")["text"].to_pylist()
    return [f"{it['title']} {it['text']}" for it in docs], questions


def cosine(source: str) -> None:
    with serve(source) as db:
        if db.models():
            made = create(db, "odd", ODD_TEXTS).get(range(len(ODD_TEXTS)), columns="vector")
            ours, theirs = np.array(made["vector"]), Model(source).embed_documents(ODD_TEXTS)
            lengths = np.linalg.norm(ours, axis=1), np.linalg.norm(theirs, axis=1)
            least = ((ours * theirs).sum(1) / lengths[0] / lengths[1]).min()
            error = abs(lengths[0] / lengths[1] - 1).max()
            print(f"least cosine {least:.6f}; lengths differ by at most {error:.1e}")
            return
        rows = {"id": range(len(ODD_TEXTS)), "text": [f"fox {it}" for it in ODD_TEXTS]}
        hits = db.create("odd", rows, texts="text").search(text="fox", k=99, rerank="own")
        scores = Reranker(source)("fox", rows["text"])[hits.ids]
        print(f"{len(scores)} scores differ by at most {abs(scores - hits.scores).max():.1e}")


def cost(source: str, prefix: str) -> None:
    """Both have one thread for a text, and both tokenize and pool. They take turns on the same texts."""
    docs, questions = read(prefix)
    peer = Model(source, threads=1)
    with serve(source) as db:
        own, [child] = create(db, "docs", docs[:1]), processes("run-model")

        def ask(texts: list[str]) -> None:
            for text in texts:
                own.search(text, k=1)

        def load(texts: list[str]) -> None:
            own.upsert({"id": range(len(texts)), "text": texts})

        def alone(texts: list[str]) -> None:
            for text in texts:
                peer.embed_query(text)

        def row(name: str, texts: list[str], size: int, ours: Callable[[list[str]], None]) -> None:
            pairs = []
            for first in range(0, PAIRS * size, size):
                some, times = texts[first : first + size], [-cpu_seconds(child)]
                ours(some)
                times[0] += cpu_seconds(child)
                for theirs in [alone] if ours is ask else [alone, peer.embed_documents]:
                    began = time.process_time()
                    theirs(some)
                    times.append(time.process_time() - began)
                pairs.append(np.array(times) * 1e3 / size)
            table = np.array(pairs)
            fastest = table[:, 1 + np.median(table[:, 1:], axis=0).argmin()]
            low, ratio, high = np.percentile(table[:, 0] / fastest, [25, 50, 75])
            figures = f"{np.median(table[:, 0]):.1f} | {np.median(fastest):.1f}"
            print(f"| {name} | {figures} | {ratio:.2f} ({low:.2f} to {high:.2f}) |")

        print("| ms of CPU time for a text | server | onnxruntime | ratio (quartiles) |")
        print("|---|--:|--:|--:|")
        row("a question", questions, 40, ask)
        row("a load of short texts", questions, 64, load)
        row("a load of chunks", docs[1:], 32, load)
        print(f"the child holds {child.memory_info().rss >> 20} MiB")


def waits(source: str, prefix: str) -> None:
    docs, questions = read(prefix)
    with serve(source) as db, ThreadPoolExecutor(1) as pool:
        own = create(db, "asked", docs[:100])

        def percentiles() -> Any:
            times = []
            for at in range(QUESTIONS):
                began = time.perf_counter()
                own.search(questions[at % len(questions)])
                times.append(time.perf_counter() - began)
                time.sleep(0.01)
            return np.percentile(times, [50, 99]) * 1e3

        rest, began = percentiles(), time.perf_counter()
        loading = pool.submit(create, db, "loaded", docs[:LOADED])
        time.sleep(1)
        busy = percentiles()
        if loading.done():
            sys.exit("the import ended before the questions; raise LOADED")
        loading.result()
        rate = len(docs[:LOADED]) / (time.perf_counter() - began)
    print("| a question | p50, ms | p99, ms | p99 ÷ at rest |\n|---|--:|--:|--:|")
    for name, (middle, tail) in {"at rest": rest, f"beside an import of {rate:.0f} texts a second": busy}.items():
        print(f"| {name} | {middle:.1f} | {tail:.1f} | {tail / rest[1]:.2f} |")


def quality(source: str, prefix: str, language: str, reranker: str = "") -> None:
    queries = pq.read_table(f"{prefix}.queries.parquet").to_pylist()
    queries = [it for it in queries if it["split"] == "test"][:TEST_QUERIES_MAX]
    rerankers = {"reranker": reranker} if reranker else {}
    with serve(source, **rerankers) as db, tempfile.NamedTemporaryFile("w", suffix=".jsonl") as file:
        file.writelines(json.dumps({key: it[key] for key in ("text", "relevant")}) + "\n" for it in queries)
        file.flush()
        index = {"text": vicinal.TextIndex(["title", "text"], language=language)}
        texts = index | {"titles": vicinal.TextIndex("title", language=language)}
        model = vicinal.ServerModel("own", ["title", "text"])
        rows = pq.read_table(f"{prefix}.docs.parquet")
        db.create("docs", rows, texts=texts, default_text="text", embed=model)
        command = [program(), "eval", "-A", db.address, "-c", "docs", "--exact", file.name]
        said = subprocess.check_output([*command, "--json", *(f"--rerank={it}" for it in rerankers)])
    print("| ranking | nDCG@10 | difference to the first | ms |\n|---|--:|--:|--:|")
    for way in map(json.loads, said.splitlines()):
        difference = f"{way['difference']:+.3f} ± {way['margin']:.3f}" if "difference" in way else ""
        print(f"| {way['way']} | {way['ndcg']:.3f} | {difference} | {way['median_ms']:.1f} |")


def absent(old: str) -> None:
    programs = {"old": old, "new": program()}
    figures: dict[str, list[list[float]]] = {name: [] for name in programs}
    for _ in range(PAIRS):
        for name, path in programs.items():
            os.environ["VICINAL_PROGRAM"] = path
            with vicinal.local(settings={"search.profile_machine": False}):
                [server] = processes("serve")
                seconds = cpu_seconds(server)
                status = Path(f"/proc/{server.pid}/status").read_text().split()
                sizes = [int(status[status.index(key) + 1]) / 1024 for key in ("RssAnon:", "RssFile:")]
                figures[name].append([seconds * 1e3, *sizes])
    for name, rows in figures.items():
        start, anonymous, mapped = map(statistics.median, zip(*rows, strict=True))
        print(f"{name}: {start:.1f} ms of CPU time to start; {anonymous:.1f} MiB own, {mapped:.1f} MiB mapped")


PARTS: list[Callable[..., None]] = [cosine, cost, waits, quality, absent]

if __name__ == "__main__":
    {part.__name__: part for part in PARTS}[sys.argv[1]](*sys.argv[2:])
