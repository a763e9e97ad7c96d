"""Holds pruned sparse search against Seismic, on BM25 weights. Run by benches/text/words.sh."""

import re
import sys
import tempfile
import time
from collections import Counter
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import recalls
import scipy.sparse
import seismic
import vicinal
from vicinal.query import Nearest
from word_costs import ROUNDS, SPLITS, engine_us, print_head, read, server_cpu_s
from word_peers import Search, each_vector, seconds

K, RECALL = 10, 0.95
# The most common words, as many as a model such as SPLADE has.
INDEXES = 30_000
# The mean length of Seismic's lists, and how many times that its longest may have.
BUILDS = [(100, 20.0), (500, 10.0)]
QUERY_CUTS = [1, 2, 3, 4, 5, 6, 8, 10, 14, 20, 30, 60]
HEAP_FACTORS = [1.0, 0.9, 0.8, 0.7, 0.6, 0.5, 0.3]


def weights(rows: list[str], queries: list[str]) -> tuple[Any, Any]:
    """Their products are BM25. Each side has the root of idf, since Seismic prunes both by value."""
    words = [re.findall(r"[^\W_]+", text.lower()) for text in rows + queries]
    common = Counter(word for of in words[: len(rows)] for word in of)
    index = {word: at for at, (word, _) in enumerate(common.most_common(INDEXES))}
    known = [[index[word] for word in of if word in index] for of in words]
    ends = np.cumsum([0, *map(len, known)])
    counts = scipy.sparse.csr_array(
        (np.ones(ends[-1]), [at for of in known for at in of], ends),
        (len(words), INDEXES),
    )
    counts.sum_duplicates()
    docs, asked = counts[: len(rows)], counts[len(rows) :]
    had = np.bincount(docs.indices, minlength=INDEXES)
    root = np.sqrt(np.log1p((len(rows) - had + 0.5) / (had + 0.5)))
    lengths = np.array([len(of) for of in words[: len(rows)]])
    damping = np.repeat(0.3 + 0.9 * lengths / lengths.mean(), np.diff(docs.indptr))
    docs.data = root[docs.indices] * 2.2 * docs.data / (docs.data + damping)
    asked.data *= root[asked.indices]
    return docs[np.diff(docs.indptr) > 0].astype(np.float32), asked.astype(np.float32)


class Truth:
    """The queries that have K hits, with the score of the last."""

    def __init__(self, rows: Any, queries: Any) -> None:
        columns = rows.T.tocsr()
        each = [(queries[[at]] @ columns).data for at in range(queries.shape[0])]
        last = np.array(
            [np.partition(of, -K)[-K] if len(of) >= K else 0 for of in each]
        )
        self.rows, self.queries, self.last = rows, queries[last > 0], last[last > 0]

    def recall(self, found: list[Any]) -> dict[str, Any]:
        """A row that ties with the last one counts as found."""
        of = np.repeat(np.arange(len(found)), [len(ids) for ids in found])
        ids = np.array([row for ids in found for row in ids])
        scores = (self.rows[ids] * self.queries[of]).sum(axis=1)
        hits = np.bincount(of[scores >= self.last[of] * (1 - 1e-5)], minlength=len(found))
        return recalls.summed(hits / K)


def in_seismic(folder: Path, rows: Any) -> list[tuple[str, Any]]:
    path, built = folder / "rows.bin", []
    with path.open("wb") as file:
        file.write(np.uint32(rows.shape[0]).tobytes())
        for indexes, values in each_vector(rows):
            file.write(np.array([len(indexes), *indexes], "<u4").tobytes())
            file.write(np.array(values, "<f4").tobytes())
    for mean, longest in BUILDS:
        start = time.process_time()
        index = seismic.SeismicIndexRaw.build(
            str(path), n_postings=mean, max_fraction=longest, summary_energy=0.6
        )
        print(f"Seismic, lists of {mean}: {time.process_time() - start:.0f} s of CPU")
        built.append((f"lists of {mean}", index))
    return built


def fastest(indexes: list[tuple[str, Any]], truth: Truth) -> tuple[str, list[Search]]:
    """Seismic's fastest setting that reaches the recall for these very queries, or its best."""
    vectors = [
        (np.array(places, np.int32), np.array(values, np.float32))
        for places, values in each_vector(truth.queries)
    ]
    tried: list[tuple[float, float, str, list[Search]]] = []
    for name, index in indexes:
        cuts = QUERY_CUTS
        for factor in HEAP_FACTORS:
            for cut in cuts:
                searches: list[Search] = [
                    partial(index.search, *of, K, cut, factor, 0, True)
                    for of in vectors
                ]
                start = time.process_time()
                found = [search() for search in searches]
                took = time.process_time() - start
                report = truth.recall([[row for _, row in of] for of in found])
                recall = report["recall"]
                setting = f"{recalls.of_reports([report])} | {name}, cut {cut}, factor {factor}"
                tried.append((-min(recall, RECALL), took, setting, searches))
                if recall >= RECALL:
                    # A lower factor is slower, and can only win with a lower cut.
                    cuts = [lower for lower in cuts if lower < cut]
                    break
    return min(tried, key=lambda of: of[:2])[2:]


def stages(queries: Any, **effort: Any) -> list[Any]:
    pairs = (dict(zip(*of, strict=True)) for of in each_vector(queries))
    return [Nearest(of, **effort) for of in pairs if of]


def wait_until_idle() -> None:
    last = -1.0
    while server_cpu_s() - last > 0.02:
        last = server_cpu_s()
        time.sleep(1)


def race(docs: Any, peers: list[tuple[str, Any]], taught: Any, truth: Truth) -> str:
    """The server measures its recall with other queries than those that are timed."""
    setting, theirs = fastest(peers, truth)
    lessons = stages(taught, min_recall=RECALL)
    for first in range(0, len(lessons), 60):
        docs.search_batch(lessons[first : first + 60], K)
        wait_until_idle()
    exact, pruned = stages(truth.queries), stages(truth.queries, min_recall=RECALL)
    assert truth.recall([of.ids for of in docs.search_batch(exact, K)])["recall"] == 1
    found = [docs.search(query, K) for query in pruned]
    promised = np.mean([of.report["recall"]["at_least"] for of in found])
    wait_until_idle()
    nothing = np.array([], np.int32), np.array([], np.float32)
    idle = [partial(peers[0][1].search, *nothing, K, 1, 1.0, 0, False)] * len(theirs)
    rounds = [
        [
            (seconds(theirs) - seconds(list(idle))) * 1e6 / len(theirs),
            engine_us(docs, exact, K),
            engine_us(docs, pruned, K),
        ]
        for _ in range(ROUNDS)
    ]
    peer, whole, own = np.median(rounds, axis=0)
    recall = recalls.of_reports([truth.recall([of.ids for of in found])])
    return f"{whole:,.0f} | {own:,.0f} | {recall} | {promised:.3f} | {peer / own:.2f} | {peer:,.0f} | {setting}"


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit("words: say pruned PREFIX, and perhaps a number of rows")
    _, texts, queries = read(sys.argv[1])
    count = int(sys.argv[2]) if len(sys.argv) > 2 else 250_000
    texts = texts[:: max(1, len(texts) // count)][:count]
    rows, asked = weights(texts, [of["text"] for of in queries])
    print(f"{rows.shape[0]:,} rows with {rows.nnz / rows.shape[0]:.0f} values each")
    with (
        tempfile.TemporaryDirectory() as folder,
        vicinal.local(settings={"search.threads": 1}) as db,
    ):
        docs = db.create("rows", rows, ids=np.arange(rows.shape[0]))
        docs.flush(wait_indexed=True)
        wait_until_idle()
        print(f"segments: {len(docs.describe()['segments'])}")
        peers = in_seismic(Path(folder), rows)
        ours = ["exact, µs", "pruned, µs", "recall", "reported bound"]
        theirs = ["times Seismic's rate", "Seismic, µs", "recall", "setting"]
        print_head("queries", *ours, *theirs)
        for split in SPLITS:
            own = [at for at, of in enumerate(queries) if of["split"] == split]
            truth = Truth(rows, asked[own[1::2]])
            print(f"| {split} | {race(docs, peers, asked[own[::2]], truth)} |")


if __name__ == "__main__":
    main()
