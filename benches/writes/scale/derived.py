"""Large sets that are derived from real rows.

The real rows are cut into cells of about 250, around random ones. A new row is the mean of a cell
plus the ways from there to two of its rows, times the cosine and the sine of a random angle. So every
cell keeps its mean and its spread, and gets denser.

A row of 768 dimensions is two such rows of one cell of wordnet384,
side by side. Queries are made in the same way.
"""

from collections.abc import Iterator
from pathlib import Path

import numpy as np
from sets import SETS, Array, unit

K = 10
CELL_ROWS = 250
BLOCK_ROWS = 50_000
# Queries with known answers. The rate is measured with a block of others, which no cache holds.
JUDGED = 500

# The real set, how many of its rows stand side by side, the number of rows, and the metric.
DERIVED = {
    "sift1m": ("sift1m", 1, None, "l2"),
    "million": ("sift1m", 1, 1_000_000, "l2"),
    "ten-million": ("sift1m", 1, 10_000_000, "l2"),
    "long": ("wordnet384", 2, 1_000_000, "cosine"),
}


def blocks(real: Array, parts: int) -> Iterator[Array]:
    """Yields new rows without end."""
    random = np.random.default_rng(42)
    hearts = real[random.choice(len(real), len(real) // CELL_ROWS, replace=False)]
    halves = (hearts * hearts).sum(1) / 2
    pieces = np.array_split(real, len(real) // 1_000)
    nearest = np.concatenate([(halves - some @ hearts.T).argmin(1) for some in pieces])
    real, (_, counts) = real[np.argsort(nearest)], np.unique(nearest, return_counts=True)
    starts = np.cumsum(counts) - counts
    means = np.array([cell.mean(0) for cell in np.split(real, starts[1:])])
    while True:
        cell = random.choice(len(counts), BLOCK_ROWS, p=counts / len(real))
        pairs = real[starts[cell] + random.integers(counts[cell], size=(parts, 2, BLOCK_ROWS))]
        angle = random.uniform(np.pi / 8, 3 * np.pi / 8, (BLOCK_ROWS, 1)).astype("f4")
        mean = means[cell]
        rows = [mean + np.cos(angle) * (a - mean) + np.sin(angle) * (b - mean) for a, b in pairs]
        yield rows[0] if parts == 1 else unit(np.hstack(rows))


def candidates(rows: Array, queries: Array, first: int) -> tuple[Array, Array]:
    """The keys by L2 and the numbers of the nearest rows of each block."""
    keys, numbers = [], []
    for start in range(0, len(rows), BLOCK_ROWS):
        block = rows[start : start + BLOCK_ROWS]
        of_block, each = queries @ block.T, np.arange(len(queries))[:, None]
        np.subtract((block * block).sum(1) / 2, of_block, out=of_block)
        # The nearest rows lie in the columns with the least minima.
        folded = of_block.reshape(len(queries), 50, -1)
        columns = np.argpartition(folded.min(1), K)[:, :K, None]
        places = (columns + np.arange(50) * folded.shape[2]).reshape(len(queries), -1)
        places = places[each, np.argpartition(of_block[each, places], K)[:, :K]]
        keys.append(of_block[each, places])
        numbers.append(places + first + start)
    return np.hstack(keys), np.hstack(numbers)


def save_truth(path: Path, *found: tuple[Array, Array]) -> None:
    keys, numbers = (np.hstack(part) for part in zip(*found, strict=True))
    np.save(path, np.take_along_axis(numbers, np.argsort(keys)[:, :K], 1).astype("i4"))


def make(name: str, folder: Path) -> None:
    """Writes the rows, the queries, new vectors for the first tenth, and the true answers."""
    source, parts, count, _ = DERIVED[name]
    most, queries, rest = SETS[source].make()
    real = np.concatenate([most, rest]).astype("f4")
    folder.mkdir(parents=True, exist_ok=True)
    if count is None:
        queries = queries.astype("f4")
        for part, rows in (("base", real), ("queries", queries), ("judged", queries)):
            np.save(folder / f"{part}.npy", rows)
        save_truth(folder / "truth.npy", candidates(real, queries, 0))
        return
    new = blocks(real, parts)

    def written(part: str, count: int) -> Array:
        shape = (count, parts * real.shape[1])
        rows = np.lib.format.open_memmap(folder / f"{part}.npy", "w+", "f4", shape)
        for start in range(0, count, BLOCK_ROWS):
            rows[start : start + BLOCK_ROWS] = next(new)[:count]
        return rows

    written("queries", BLOCK_ROWS)
    judged, base, tenth = written("judged", JUDGED), written("base", count), count // 10
    kept = candidates(base[tenth:], judged, tenth)
    save_truth(folder / "updated.npy", kept, candidates(written("update", tenth), judged, 0))
    save_truth(folder / "truth.npy", kept, candidates(base[:tenth], judged, 0))
