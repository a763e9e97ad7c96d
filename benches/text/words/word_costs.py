"""Holds a server with one search thread against its peers. Run by benches/text/words.sh."""

import json
import os
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import numpy as np
import psutil
import pyarrow.parquet as pq
import scipy.sparse
import vicinal
from vicinal.query import Fuse, Nearest, Text
from word_peers import Search, Tantivy, each_vector, in_qdrant, seconds

ROUNDS = 3
SPLITS = ["short", "questions", "long"]
WRITING_SECONDS = 20


def read(prefix: str) -> tuple[list[Any], list[str], list[dict[str, Any]]]:
    rows = pq.read_table(f"{prefix}.docs.parquet").to_pydict()
    texts = [" ".join(both) for both in zip(rows["title"], rows["text"], strict=True)]
    return rows["id"], texts, pq.read_table(f"{prefix}.queries.parquet").to_pylist()


def engine_us(docs: Any, queries: list[Any], k: int, **options: Any) -> float:
    """The engine's mean time for a query, in batches of 100."""
    batches = [queries[first : first + 100] for first in range(0, len(queries), 100)]
    times = [
        docs.search_batch(batch, k, **options)[0].report["engine_us"]
        for batch in batches
    ]
    return float(sum(times) / len(queries))


def single_us(docs: Any, queries: list[Any], k: int, **options: Any) -> list[int]:
    """The engine's time for each query alone, with the hand-off to a thread."""
    return [docs.search(query, k, **options).report["engine_us"] for query in queries]


def race(
    docs: Any,
    ours: list[Any],
    k: int,
    theirs: list[Search],
    idle: Search,
    **options: Any,
) -> str:
    """Takes both in turn. The peer's time is less that of a search for nothing, through Python."""
    rounds = [
        [
            (seconds(theirs) - seconds([idle] * len(theirs))) * 1e6 / len(theirs),
            engine_us(docs, ours, k, **options),
            np.mean(single_us(docs, ours, k, **options)),
        ]
        for _ in range(ROUNDS)
    ]
    peer, own, alone = np.median(rounds, axis=0)
    return f"{k} | {peer:,.0f} | {own:,.0f} | {peer / own:.1f} | {alone:,.0f} | {peer / alone:.1f}"


def print_head(first: str, *others: str) -> None:
    print(f"\n| {first} | {' | '.join(others)} |\n|---" + "|--:" * len(others) + "|")


def print_race_head(first: str, peer: str) -> None:
    print_head(
        first,
        "k",
        f"{peer}, µs",
        "in batches",
        "times as fast",
        "alone",
        "times as fast",
    )


def server_cpu_s() -> float:
    return float(
        sum(sum(child.cpu_times()[:2]) for child in psutil.Process().children(True))
    )


def quality(db: Any, folder: Path, prefix: str, language: str) -> None:
    ids, rows, queries = read(prefix)
    tested = [at for at, query in enumerate(queries) if query["split"] == "test"]
    texts, peer = (
        [queries[at]["text"] for at in tested],
        Tantivy(folder, language, rows),
    )
    columns: dict[str, Any] = {"id": np.arange(len(rows)), "text": rows}
    trees: dict[str, list[Any]] = {"words": [Text(text) for text in texts]}
    trees["words with typos"] = [Text(text, typos=True) for text in texts]
    if Path(f"{prefix}.docs.i8.npy").exists():
        columns["vector"] = np.load(f"{prefix}.docs.i8.npy").astype(np.float32)
        vectors = np.load(f"{prefix}.queries.i8.npy").astype(np.float32)[tested]
        trees["vectors"] = [Nearest(vector, exact=True) for vector in vectors]
        both = list(zip(trees["words"], trees["vectors"], strict=True))
        for method in ["rrf", "min_max", "dbsf"]:
            trees[method] = [Fuse(*inputs, method=method) for inputs in both]
        trees["vectors by the index"] = list(vectors)
        trees["rrf by the index"] = list(
            map(Fuse, trees["words"], map(Nearest, vectors))
        )
    index, metric = (
        vicinal.TextIndex("text", language=language),
        "cosine" if "vectors" in trees else None,
    )
    docs = db.create("docs", columns, texts=index, metric=metric)
    docs.flush(wait_indexed=True)
    gains = 1 / np.log2(np.arange(2, 12))

    def judged(lists: list[Any]) -> str:
        figures: list[tuple[float, float]] = []
        for at, found in zip(tested, lists, strict=True):
            right = set(queries[at]["relevant"])
            ranks = np.flatnonzero([ids[row] in right for row in found])
            ndcg = gains[ranks[ranks < 10]].sum() / gains[: len(right)].sum()
            figures.append((ndcg, len(ranks) / len(right)))
        return "{:.4f} | {:.4f}".format(*np.mean(figures, axis=0))

    print_head("search", "nDCG@10", "recall@100", "µs alone, k 100")
    theirs = [
        [hit.doc for _, hit in peer.search(text, "any", 100)().hits] for text in texts
    ]
    print(f"| tantivy | {judged(theirs)} | |")
    times = [
        [np.mean(single_us(docs, of, 100)) for of in trees.values()]
        for _ in range(ROUNDS)
    ]
    for (name, asked), took in zip(
        trees.items(), np.median(times, axis=0), strict=True
    ):
        found = [hits.ids for hits in docs.search_batch(asked, 100)]
        print(f"| {name} | {judged(found)} | {took:,.0f} |")
    if "vectors" in trees:
        places = {id: row for row, id in enumerate(ids)}
        labels = [[places[id] for id in queries[at]["relevant"]] for at in tested]
        evaluate(db, folder, texts, trees["vectors"], labels)


def evaluate(
    db: Any, folder: Path, texts: list[str], stages: list[Any], labels: list[list[int]]
) -> None:
    """The same by `vicinal eval`, which has the intervals of the differences."""
    lines = (
        json.dumps(
            {"text": text, "vector": stage.vector.tolist(), "relevant": relevant}
        )
        for text, stage, relevant in zip(texts, stages, labels, strict=True)
    )
    (file := folder / "queries.jsonl").write_text("\n".join(lines))
    program = os.environ.get("VICINAL_PROGRAM") or Path(sys.prefix, "bin", "vicinal")
    subprocess.run(
        [program, "eval", "-c", "docs", "--exact", "--address", db.address, file],
        check=True,
    )


def facet_values(count: int) -> dict[str, list[Any]]:
    random = np.random.default_rng(1)
    return {
        "lot": random.integers(0, 1_000, count).tolist(),
        "brand": [f"brand {it}" for it in random.integers(0, 100, count)],
        "seller": [f"seller {it}" for it in random.integers(0, 10_000, count)],
    }


def large(db: Any, prefix: str) -> tuple[Any, list[str], dict[str, list[str]]]:
    """Loads the rows, and then indexes them. Returns them with the texts of each split."""
    _, rows, queries = read(prefix)
    docs = db.create(
        "docs",
        vector=vicinal.SparseVector(nullable=True),
        columns={"text": str, "lot": int, "brand": str | None, "seller": str | None},
    )
    docs.insert({"id": np.arange(len(rows)), "text": rows} | facet_values(len(rows)))
    docs.flush(wait_indexed=True)
    start = server_cpu_s()
    docs.add_text_index("words", vicinal.TextIndex("text", language="english"))
    docs.flush(wait_indexed=True)
    took, last = server_cpu_s() - start, start
    # Merges may follow.
    while server_cpu_s() - last > 0.2:
        last = server_cpu_s()
        time.sleep(3)
    segments = docs.describe()["segments"]
    size = sum(
        it["bytes"]
        for of in segments
        for it in of["indexes"]
        if it["column"] == "words"
    )
    print(f"ours: {size:,} bytes in {took:.1f} s of CPU time, {len(segments)} segments")
    # The even queries are for choosing constants.
    asked = {
        name: [of["text"] for of in queries if of["split"] == name][1::2]
        for name in SPLITS
    }
    return docs, rows, asked


def speed(db: Any, folder: Path, prefix: str) -> None:
    docs, rows, asked = large(db, prefix)
    peer = Tantivy(folder, "english", rows)
    print(f"tantivy: {peer.bytes:,} bytes in {peer.build_s:.1f} s")
    print_race_head("queries", "tantivy")
    for case in [
        "short, any",
        "short, all",
        "short, phrase",
        "questions, any",
        "long, any",
    ]:
        split, form = case.split(", ")
        ours = [
            Text(text, min_words="all" if form == "all" else 1) for text in asked[split]
        ]
        if form == "phrase":
            ours = [Text(f'"{text}"', syntax=True) for text in asked[split]]
        for k in [10, 100]:
            theirs = [peer.search(text, form, k) for text in asked[split]]
            print(
                f"| {case} | {race(docs, ours, k, theirs, peer.search('', form, k))} |"
            )
    facets(docs, Tantivy(folder, "english", rows, facet_values(len(rows))), asked)


def facets(docs: Any, peer: Tantivy, asked: dict[str, list[str]]) -> None:
    print_race_head("a total and three facets", "tantivy without hits")
    for split, form, count in [
        ("short", "any", 300),
        ("short", "all", 300),
        ("questions", "any", 50),
    ]:
        texts = asked[split][:count]
        ours = [Text(text, min_words="all" if form == "all" else 1) for text in texts]
        theirs = [peer.counts(text, form) for text in texts]
        # tantivy's own work for no match is not taken off, since ours has it too.
        idle = peer.search("", form, 10)
        print(
            f"| {split}, {form} | {race(docs, ours, 10, theirs, idle, facets=peer.facets)} |"
        )


def changes(db: Any, prefix: str) -> None:
    docs, rows, asked = large(db, prefix)
    lists = [[Text(text) for text in asked[split][:200]] for split in SPLITS]

    def times(**options: Any) -> Any:
        return np.array([np.mean(single_us(docs, of, 10, **options)) for of in lists])

    def print_ratios(name: str, rounds: list[Any]) -> None:
        print(
            f"| {name} |",
            " | ".join(f"{it:.2f}" for it in np.median(rounds, axis=0)),
            "|",
        )

    print_head("time of single searches, k 10", *SPLITS)
    for lots in [900, 100, 10, 1]:
        rounds = [times(filter=f"lot < {lots}") / times() for _ in range(ROUNDS)]
        print_ratios(f"{lots / 10:g} % pass", rounds)
    whole = np.median([times() for _ in range(ROUNDS)], axis=0)
    docs.delete(filter="lot < 100")
    print_ratios("a tenth deleted, new words", [times() / whole])
    print_ratios(
        "a tenth deleted, known words", [times() / whole for _ in range(ROUNDS)]
    )

    def write() -> None:
        random, start = np.random.default_rng(2), time.monotonic()
        for batch in range(50 * WRITING_SECONDS):
            ids = random.choice(len(rows), 100, replace=False)
            docs.upsert(
                {"id": ids, "text": [rows[at] for at in ids], "lot": ids % 1_000}
            )
            time.sleep(max(0, start + batch / 50 - time.monotonic()))
        print(
            f"\n{5_000 * WRITING_SECONDS / (time.monotonic() - start):,.0f} rows written a second"
        )

    calm = [[single_us(docs, of, 10) for of in lists] for _ in range(2 * ROUNDS)]
    busy: list[Any] = []
    with ThreadPoolExecutor() as threads:
        writing = threads.submit(write)
        while not writing.done():
            busy.append([single_us(docs, of, 10) for of in lists])
        writing.result()
    print_head("p99, µs", *SPLITS)
    for name, took in [("without writes", calm), ("with writes", busy)]:
        print(
            f"| {name} |",
            " | ".join(f"{it:,.0f}" for it in np.percentile(took, 99, (0, 2))),
            "|",
        )


def typos(db: Any, prefix: str) -> None:
    docs, _, asked = large(db, prefix)
    texts = asked["short"][:200]

    def begun(letters: int) -> list[Any]:
        cut = [text[: text.rfind(" ") + 1 + letters] for text in texts]
        return [Text(f"{text}*", syntax=True) for text in cut]

    print_head("queries, k 10", "µs at first", "p99", "µs again")
    for name, queries in {
        "two to four words": [Text(text) for text in texts],
        "the last a prefix of 1 letter": begun(1),
        "of 2 letters": begun(2),
        "of 4 letters": begun(4),
        "with typos": [Text(text, typos=True) for text in texts],
        "with typos, the last a prefix": [
            Text(text[:-1], typos=True, prefix=True) for text in texts
        ],
    }.items():
        first, again = np.transpose([single_us(docs, [of] * 2, 10) for of in queries])
        p99 = np.percentile(first, 99)
        print(f"| {name} | {first.mean():,.0f} | {p99:,.0f} | {again.mean():,.0f} |")


def made_up(count: int, draws: int, skew: float) -> Any:
    """Vectors over 30,000 indexes with Zipf's frequencies. With skew, common ones weigh less."""
    random, shares = np.random.default_rng(count), 1 / np.arange(20, 30_020)
    indexes = random.choice(30_000, count * draws, p=shares / shares.sum())
    values = random.gamma(2, 0.3, len(indexes)) * np.log(2 + indexes / 20) ** skew
    places = (np.repeat(np.arange(count), draws), indexes)
    return scipy.sparse.csr_array((values.astype(np.float32), places), (count, 30_000))


def sparse(db: Any, folder: Path) -> None:
    print_race_head("values", "Qdrant's engine")
    for skew, name in enumerate(["alike for all indexes", "lower for common indexes"]):
        rows, queries = made_up(200_000, 100, skew), made_up(200, 30, skew)
        docs = db.create(f"rows{skew}", rows, ids=np.arange(rows.shape[0]))
        docs.flush(wait_indexed=True)
        peer, exact = (
            in_qdrant(folder, rows),
            (queries.astype(np.float64) @ rows.T).toarray(),
        )
        ours = [
            Nearest(dict(zip(*vector, strict=True))) for vector in each_vector(queries)
        ]
        for k in [10, 100]:
            theirs = [peer(vector, k) for vector in each_vector(queries)]
            found, best = docs.search_batch(ours, k), -np.sort(-exact)[:, :k]
            ids = np.array([hits.ids for hits in found])
            np.testing.assert_allclose([hits.scores for hits in found], best, 1e-6)
            np.testing.assert_allclose(np.take_along_axis(exact, ids, 1), best, 1e-6)
            np.testing.assert_allclose(
                [[hit.score for hit in it()] for it in theirs], best, 1e-4
            )
            print(f"| {name} | {race(docs, ours, k, theirs, peer(([], []), k))} |")


def main() -> None:
    with (
        tempfile.TemporaryDirectory() as folder,
        vicinal.local(settings={"search.threads": 1}) as db,
    ):
        match sys.argv[1:]:
            case ["quality", prefix, language]:
                quality(db, Path(folder), prefix, language)
            case ["speed", prefix]:
                speed(db, Path(folder), prefix)
            case ["changes", prefix]:
                changes(db, prefix)
            case ["typos", prefix]:
                typos(db, prefix)
            case ["sparse"]:
                sparse(db, Path(folder))
            case _:
                sys.exit(
                    "words: say quality PREFIX LANGUAGE, speed PREFIX, changes PREFIX, typos PREFIX, pruned PREFIX or sparse"
                )


if __name__ == "__main__":
    main()
