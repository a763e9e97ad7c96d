"""The files of benches/places.sh, its searches and its table."""

import json
import os
import subprocess
import sys
from pathlib import Path
from statistics import median
from typing import Any, TypeAlias

import numpy as np
import recalls

Array: TypeAlias = Any

ROWS = int(os.environ.get("ROWS", "1000000"))
ROUND_S = float(os.environ.get("ROUND_S", "1"))
ROUNDS = 3
PERCENTS = [0.01, 0.1, 1, 3, 10, 25, 50]
# Each query has its own centre. Later passes over the queries move the centres a little.
QUERIES, PASSES = 300, 50
TOWNS = 300
K = 10
EARTH_METRES = 6_371_008.8
CPU = "server_cpu_us_per_query"
FILTERS = {
    "circle": "geo_distance(lat, lon, {lat}, {lon}) <= {metres}",
    "range": "stamp between {low} and {high}",
}


def places(random: np.random.Generator, count: int) -> Array:
    """Returns latitudes and longitudes. A fifth lie anywhere, the others in towns of all sizes."""

    def anywhere(count: int) -> Array:
        north = np.degrees(np.arcsin(random.uniform(-0.85, 0.95, count)))
        return np.stack([north, random.uniform(-180, 180, count)], axis=1)

    sizes = 1 / np.arange(1, TOWNS + 1)
    towns = anywhere(TOWNS)[random.choice(TOWNS, count, p=sizes / sizes.sum())]
    found = towns + random.normal(0, 0.1, (count, 2))
    found = np.where(random.random((count, 1)) < 0.2, anywhere(count), found)
    found[:, 1] = (found[:, 1] + 180) % 360 - 180
    return found.round(7)


def make(folder: Path, base_file: str, query_file: str) -> None:
    random = np.random.default_rng(48)
    base, queries = np.load(base_file)[:ROWS], np.load(query_file)[:QUERIES]
    np.save(folder / "rows.npy", base)
    np.save(folder / "queries.npy", queries)
    degrees, stamps = places(random, len(base)), random.permutation(len(base))
    table = np.column_stack([np.arange(len(base)), degrees, stamps])
    header = "id,lat,lon,stamp"
    np.savetxt(folder / "rows.csv", table, "%d,%.7f,%.7f,%d", header=header, comments="")
    lat, lon = np.radians(degrees).T
    points = np.stack([np.cos(lat) * np.cos(lon), np.cos(lat) * np.sin(lon), np.sin(lat)], axis=1)
    vectors = base.astype(np.float32)
    norms = np.einsum("ij,ij->i", vectors, vectors)
    counts = [max(K + 1, int(len(base) * percent / 100)) for percent in PERCENTS]
    centres = random.choice(len(base), QUERIES, replace=False)
    radii, truths = np.empty((QUERIES, len(counts))), np.empty((len(counts), QUERIES, K), np.int32)
    for query, centre in enumerate(centres):
        apart, away = norms - 2 * (vectors @ queries[query]), -(points @ points[centre])
        inside = np.arange(len(base))
        for at, count in reversed(list(enumerate(counts))):
            inside = inside[np.argpartition(away[inside], count - 1)[:count]]
            chord = np.linalg.norm(points[inside[-1]] - points[centre])
            radii[query, at] = 2 * EARTH_METRES * np.arcsin(chord / 2) + 0.01
            truths[at, query] = inside[np.argpartition(apart[inside], K)[:K]]
    for at, (percent, count) in enumerate(zip(PERCENTS, counts, strict=True)):
        np.save(folder / f"truth {percent}.npy", truths[at])
        circles = (
            {"lat": north + moved * 1e-7, "lon": east, "metres": metres}
            for moved in range(PASSES)
            for (north, east), metres in zip(degrees[centres], radii[:, at], strict=True)
        )
        lows = random.integers(len(base) - count, size=QUERIES * PASSES).tolist()
        ranges = ({"low": low, "high": low + count - 1} for low in lows)
        for kind, values in [("circle", circles), ("range", ranges)]:
            lines = "".join(json.dumps(it) + "\n" for it in values)
            (folder / f"{kind} {percent}.jsonl").write_text(lines)


def search(folder: Path, program: str, kind: str = "", percent: float = 0) -> dict[str, Any]:
    """Searches for one round with 8 clients."""
    words: list[object] = [program, "bench", "load", "-c", "rows", "-k", K, "--min-recall", 0.95]
    words += ["--query", folder / "queries.npy", "--seconds", ROUND_S, "--json"]
    if kind:
        words += ["--filter", FILTERS[kind], "--values", folder / f"{kind} {percent}.jsonl"]
    if kind == "circle":
        words += ["--truth", folder / f"truth {percent}.npy"]
    report: dict[str, Any] = json.loads(subprocess.check_output(list(map(str, words))))
    if report["errors"]:
        raise SystemExit(f"searches by {kind} {percent} % failed: {report['errors']}")
    return report


def measure(folder: Path, program: str) -> None:
    titles = "CPU µs | ÷ unfiltered"
    print(f"| rows that pass | {titles} | p99 µs | recall | a range: {titles} |")
    print("|--:|--:|--:|--:|--:|--:|--:|")
    for percent in PERCENTS:
        # The first rounds build the index of places, and let the server learn these searches.
        rounds = [
            [search(folder, program, kind, percent) for kind in ["", *FILTERS]]
            for _ in range(2 + ROUNDS)
        ][2:]
        cpu_us = [median(of[at][CPU] for of in rounds) for at in (1, 2)]
        ratios = [median(of[at][CPU] / of[0][CPU] for of in rounds) for at in (1, 2)]
        p99_us = median(reports[1]["p99_us"] for reports in rounds)
        recall = recalls.of_reports([reports[1] for reports in rounds])
        circle = f"{cpu_us[0]:,.0f} | {ratios[0]:.2f} | {p99_us:,.0f} | {recall}"
        print(f"| {percent} % | {circle} | {cpu_us[1]:,.0f} | {ratios[1]:.2f} |", flush=True)


if __name__ == "__main__":
    if sys.argv[1] == "make":
        make(Path(sys.argv[2]), *sys.argv[3:])
    else:
        measure(Path(sys.argv[2]), sys.argv[3])
