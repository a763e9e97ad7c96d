"""Holds our postings against tantivy, scipy and Qdrant's engine. Run by benches/postings.sh."""

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.parquet as pq
import qdrant_edge as qdrant
import scipy.sparse
import tantivy

ROUNDS = 3
Search = Callable[[], Any]


def write_lines(path: Path, texts: Iterable[str]) -> Path:
    with path.open("w", encoding="utf-8") as file:
        file.writelines(" ".join(text.split()) + "\n" for text in texts)
    return path


class Ours:
    """The example `answers`. It ends when its input does."""

    def __init__(self, folder: Path, language: str, rows: Iterable[str]) -> None:
        line = [os.environ["ANSWERS"], language, str(write_lines(folder / "rows", rows))]
        self.child: Any = subprocess.Popen(
            line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        self.folder, self.built = folder, self.answer()

    def ask(self, queries: list[str], form: str, k: int, percent: int = 100) -> Any:
        file = write_lines(self.folder / "queries", queries)
        print(form, k, percent, file, file=self.child.stdin, flush=True)
        return self.answer()

    def answer(self) -> Any:
        return json.loads(self.child.stdout.readline())


class Tantivy:
    """One segment with positions, and nothing stored. For English its analyser is `en_stem`."""

    def __init__(self, folder: Path, language: str, rows: list[str]) -> None:
        steps = tantivy.TextAnalyzerBuilder(tantivy.Tokenizer.simple())
        stems = [] if language == "none" else [tantivy.Filter.stemmer(language)]
        for step in [tantivy.Filter.remove_long(40), tantivy.Filter.lowercase(), *stems]:
            steps = steps.filter(step)
        self.analyser, home = steps.build(), Path(tempfile.mkdtemp(dir=folder))
        self.schema = tantivy.SchemaBuilder().add_text_field("text", tokenizer_name="it").build()
        index = tantivy.Index(self.schema, str(home))
        index.register_tokenizer("it", self.analyser)
        # Python's own thread only makes the documents, so its time does not count.
        start, writer = time.process_time() - time.thread_time(), index.writer(2 << 30, 1)
        for row in rows:
            writer.add_document(tantivy.Document(text=row))
        writer.commit()
        writer.wait_merging_threads()
        self.build_s = time.process_time() - time.thread_time() - start
        self.bytes = sum(file.stat().st_size for file in home.iterdir())
        index.reload()
        self.searcher = index.searcher()
        assert self.searcher.num_segments == 1

    def search(self, text: str, form: str, k: int) -> Search:
        words, kinds = self.analyser.analyze(text), tantivy.Query
        need = tantivy.Occur.Should if form == "any" else tantivy.Occur.Must
        query = kinds.boolean_query(
            [(need, kinds.term_query(self.schema, "text", word, "freq")) for word in words]
        )
        if form == "phrase" and len(words) > 1:
            query = kinds.phrase_query(self.schema, "text", words)
        return partial(self.searcher.search, query, k, count=False)


def read(prefix: str) -> tuple[list[Any], list[str], list[dict[str, Any]]]:
    rows = pq.read_table(f"{prefix}.docs.parquet").to_pydict()
    texts = [" ".join(both) for both in zip(rows["title"], rows["text"], strict=True)]
    return rows["id"], texts, pq.read_table(f"{prefix}.queries.parquet").to_pylist()


def seconds(searches: list[Search]) -> float:
    start = time.process_time()
    for search in searches:
        search()
    return time.process_time() - start


def race(ours: Callable[[int], Any], theirs: list[Search], idle: Search) -> str:
    """Takes both in turn. The peer's time is less that of a search for nothing, through Python."""
    rounds = [
        [
            seconds(theirs) - seconds([idle] * len(theirs)),
            *(ours(percent)["seconds"] for percent in [100, 90, 10]),
        ]
        for _ in range(ROUNDS)
    ]
    peer, own, most, few = np.median(rounds, axis=0) * 1e6 / len(theirs)
    return f"{own:,.0f} | {peer:,.0f} | {peer / own:.1f} | {most / own:.2f} | {few / own:.2f}"


def print_head(first: str, peer: str) -> None:
    print(f"| {first} | k | CPU µs | {peer} | times as fast | time if 90 % pass | if 10 % |")
    print("|---" + "|--:" * 6 + "|")


def quality(folder: Path, prefix: str, language: str) -> None:
    ids, rows, queries = read(prefix)
    queries = [query for query in queries if query["split"] == "test"]
    texts, peer = [query["text"] for query in queries], Tantivy(folder, language, rows)
    answers = {
        "ours": Ours(folder, language, rows).ask(texts, "any", 100)["rows"],
        "tantivy": [[hit.doc for _, hit in peer.search(text, "any", 100)().hits] for text in texts],
    }
    gains = 1 / np.log2(np.arange(2, 12))
    for name, lists in answers.items():
        figures: list[tuple[float, float]] = []
        for query, found in zip(queries, lists, strict=True):
            right = set(query["relevant"])
            ranks = np.flatnonzero([ids[row] in right for row in found])
            ndcg = gains[ranks[ranks < 10]].sum() / gains[: len(right)].sum()
            figures.append((ndcg, len(ranks) / len(right)))
        print(name, "nDCG@10 {:.4f}, recall@100 {:.4f}".format(*np.mean(figures, axis=0)))


def speed(folder: Path, prefix: str) -> None:
    _, rows, queries = read(prefix)
    ours, peer = Ours(folder, "english", rows), Tantivy(folder, "english", rows)
    print("ours: {bytes:,} bytes in {build_s:.1f} s, opened in {open_s:.3f} s".format(**ours.built))
    print(f"tantivy: {peer.bytes:,} bytes in {peer.build_s:.1f} s\n")
    print_head("queries", "tantivy")
    for case in ["short, any", "short, all", "short, phrase", "questions, any", "long, any"]:
        split, form = case.split(", ")
        # The even queries are for choosing constants.
        texts = [query["text"] for query in queries if query["split"] == split][1::2]
        for k in [10, 100]:
            theirs = [peer.search(text, form, k) for text in texts]
            figures = race(partial(ours.ask, texts, form, k), theirs, peer.search("", form, k))
            print(f"| {case} | {k} | {figures} |", flush=True)


def made_up(count: int, draws: int, skew: float) -> Any:
    """Vectors over 30,000 indexes with Zipf's frequencies. With skew, common ones weigh less."""
    random, shares = np.random.default_rng(count), 1 / np.arange(20, 30_020)
    indexes = random.choice(30_000, count * draws, p=shares / shares.sum())
    values = random.gamma(2, 0.3, len(indexes)) * np.log(2 + indexes / 20) ** skew
    places = (np.repeat(np.arange(count), draws), indexes)
    return scipy.sparse.csr_array((values.astype(np.float32), places), (count, 30_000))


def each_vector(matrix: Any) -> Iterable[tuple[list[int], list[float]]]:
    for row in range(matrix.shape[0]):
        part = slice(*matrix.indptr[row : row + 2])
        yield matrix.indices[part].tolist(), matrix.data[part].tolist()


def as_lines(matrix: Any) -> list[str]:
    return [" ".join(map("{}:{:.9g}".format, *vector)) for vector in each_vector(matrix)]


def in_qdrant(folder: Path, rows: Any) -> Callable[[Any, int], Search]:
    config = qdrant.EdgeConfig(
        sparse_vectors={"v": qdrant.EdgeSparseVectorParams(on_disk=False)},
        optimizers=qdrant.EdgeOptimizersConfig(default_segment_number=1, indexing_threshold=1),
        max_search_threads=1,
    )
    shard = qdrant.EdgeShard.create(tempfile.mkdtemp(dir=folder), config)
    for first in range(0, rows.shape[0], 5_000):
        some = enumerate(each_vector(rows[first : first + 5_000]), first)
        points = [qdrant.Point(row, {"v": qdrant.SparseVector(*vector)}) for row, vector in some]
        shard.update(qdrant.UpdateOperation.upsert_points(points))
    while shard.optimize():
        pass

    def search(vector: Any, k: int) -> Search:
        nearest = qdrant.Query.Nearest(qdrant.SparseVector(*vector), using="v")
        return partial(shard.search, qdrant.SearchRequest(nearest, k))

    return search


def sparse(folder: Path) -> None:
    print_head("values", "Qdrant's engine")
    for name, skew in [("alike for all indexes", 0.0), ("lower for common indexes", 1.0)]:
        rows, queries = made_up(200_000, 100, skew), made_up(200, 30, skew)
        ours, peer = Ours(folder, "sparse", as_lines(rows)), in_qdrant(folder, rows)
        exact = (queries.astype(np.float64) @ rows.T).toarray()
        for k in [10, 100]:
            ask = partial(ours.ask, as_lines(queries), "any", k)
            theirs = [peer(vector, k) for vector in each_vector(queries)]
            found, best = ask(), -np.sort(-exact)[:, :k]
            np.testing.assert_allclose(found["scores"], best, 1e-6)
            np.testing.assert_allclose(
                np.take_along_axis(exact, np.array(found["rows"]), 1), best, 1e-6
            )
            np.testing.assert_allclose([[hit.score for hit in it()] for it in theirs], best, 1e-4)
            print(f"| {name} | {k} | {race(ask, theirs, peer(([], []), k))} |", flush=True)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        match sys.argv[1:]:
            case ["quality", prefix, language]:
                quality(Path(folder), prefix, language)
            case ["speed", prefix]:
                speed(Path(folder), prefix)
            case ["sparse"]:
                sparse(Path(folder))
            case _:
                sys.exit("postings: say quality PREFIX LANGUAGE, speed PREFIX or sparse")


if __name__ == "__main__":
    main()
