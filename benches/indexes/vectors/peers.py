"""hnswlib, glass, SymphonyQG and Qdrant's engine: built once on all cores, searched on one thread."""

import os
import shutil
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
from sets import Array

# Takes all queries in one call, k and an effort, and returns rows.
Search = Callable[[Array, int, int], Array]
# Takes k and an effort, and returns what was measured.
Measure = Callable[[int, int], dict[str, Any]]

PASSES = 7
CORES = len(os.sched_getaffinity(0))


def keep(save: Callable[[str], None], path: Path) -> None:
    """Saves an index so that an interrupted run leaves no half of it."""
    save(f"{path}.part")
    os.rename(f"{path}.part", path)


def hnswlib(base: Array, metric: str, path: Path) -> Search:
    from hnswlib import Index

    index = Index(metric, base.shape[1])
    if path.exists():
        index.load_index(str(path))
    else:
        index.init_index(len(base), M=16, ef_construction=200)
        index.add_items(base, num_threads=CORES)
        keep(index.save_index, path)

    def search(queries: Array, k: int, effort: int) -> Array:
        index.set_ef(effort)
        return index.knn_query(queries, k, num_threads=1)[0]

    return search


def glass(base: Array, metric: str, path: Path) -> Search:
    from glass import Graph, Index, Searcher, set_num_threads

    set_num_threads(CORES)
    if not path.exists():
        keep(Index("HNSW", metric.upper(), "FP32", 32, 200).build(base).save, path)
    searcher = Searcher(Graph(str(path)), base, metric.upper(), "SQ8U", "FP32")
    set_num_threads(1)
    searcher.optimize(1)

    def search(queries: Array, k: int, effort: int) -> Array:
        searcher.set_ef(effort)
        found = searcher.batch_search(queries, k, 1)
        return np.reshape(found[0] if isinstance(found, tuple) else found, (-1, k))

    return search


def symphony(base: Array, metric: str, path: Path) -> Search:
    from rabitqlib import SymqgIndex

    if path.exists():
        index = SymqgIndex.load(path)
    else:
        index = SymqgIndex(base.shape[1], metric=metric)
        index.add(base, num_threads=CORES)
        keep(index.save, path)
    return lambda queries, k, effort: index.search(queries, k, effort, num_threads=1)[0]


def qdrant(base: Array, metric: str, path: Path) -> Search:
    """With 4-bit TurboQuant and rescoring of 2 k. It takes one query a call, and is built anew."""
    import qdrant_edge as q

    config = q.EdgeConfig(
        q.EdgeVectorParams(base.shape[1], q.Distance.Euclid if metric == "l2" else q.Distance.Dot),
        quantization_config=q.TurboQuantQuantizationConfig(True, q.TurboQuantBitSize.Bits4),
        optimizers=q.EdgeOptimizersConfig(default_segment_number=1, indexing_threshold=1),
    )
    shutil.rmtree(path, ignore_errors=True)
    path.mkdir()
    shard = q.EdgeShard.create(str(path), config)
    for first in range(0, len(base), 2_000):
        rows = enumerate(base[first : first + 2_000].tolist(), first)
        shard.update(q.UpdateOperation.upsert_points([q.Point(*row) for row in rows]))
    while shard.optimize():
        pass
    rescoring = q.QuantizationSearchParams(rescore=True, oversampling=2.0)
    # All passes have the same queries, so only the first pays for converting them.
    asked: list[Any] = []

    def search(queries: Array, k: int, effort: int) -> Array:
        asked[:] = asked or [q.Query.Nearest(query) for query in queries.tolist()]
        params = q.SearchParams(hnsw_ef=effort, quantization=rescoring)
        answers = (shard.search(q.SearchRequest(query, k, params=params)) for query in asked)
        return [[point.id for point in of] + [-1] * (k - len(of)) for of in answers]

    return search


# Vectors of unit length are in the same order by L2, and SymphonyQG is often much faster with that.
PEERS = {
    "hnswlib": hnswlib,
    "glass": glass,
    "SymphonyQG": symphony,
    "SymphonyQG-L2": symphony,
    "Qdrant": qdrant,
}


def walked_bytes(name: str, path: Path, base: Array) -> int:
    """What a walk reads, and so should be in memory. Rows that are only compared again are left out."""
    if name == "Qdrant":
        files = [*path.rglob("quantized.data"), *path.rglob("links*.bin")]
        return sum(file.stat().st_size for file in files)
    # glass makes its codes of a byte a dimension when it opens the graph.
    return path.stat().st_size + (int(base.size) if name == "glass" else 0)


def prepare(name: str, folder: Path, built: Path, metric: str) -> Measure | None:
    """Builds or opens a peer's index, if it takes the set. Cosine sets have unit length."""
    base, queries, truth = (
        np.load(folder / f"{part}.npy") for part in ("base", "query", "query.truth")
    )
    is_by_l2 = name.endswith("-L2")
    is_too_short = name.startswith("SymphonyQG") and base.shape[1] < 64
    if is_too_short or is_by_l2 and not np.allclose(np.linalg.norm(base, axis=1), 1, atol=1e-3):
        return None
    search = PEERS[name](base, "l2" if metric == "l2" or is_by_l2 else "ip", built / name)

    def keys(rows: Array) -> Array:
        def of(query: Array, rows: Array) -> Array:
            vectors = base[rows].astype("f8")
            return ((vectors - query) ** 2).sum(1) if metric == "l2" else -vectors @ query

        return np.array(list(map(of, queries, rows)))

    def measure(k: int, effort: int) -> dict[str, Any]:
        """The recall, and the best rate of some passes."""
        bound, size = keys(truth[:, k - 1 : k]), walked_bytes(name, built / name, base)
        seconds: list[float] = []
        while len(seconds) < PASSES and sum(seconds) < 0.7:
            began = time.perf_counter()
            found = search(queries, k, effort)
            seconds.append(time.perf_counter() - began)
        rows = np.sort(np.asarray(found).astype("i8"), axis=1)
        counts = (rows >= 0) & (rows < len(base)) & (np.diff(rows, axis=1, prepend=-1) != 0)
        hits = counts & (keys(rows * counts) <= bound + 1e-7 * abs(bound))
        rate = len(queries) / min(seconds)
        return {"ef": effort, "recall": float(hits.mean()), "qps": rate, "index_bytes": size}

    return measure
