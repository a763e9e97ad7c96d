"""Compares the installed portable wheel with the compiled one in a folder. Run by wheels.sh."""

import argparse
import functools
import multiprocessing
import os
import sys
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from statistics import median, quantiles
from typing import Any, NamedTuple

import numpy as np

SEARCHES = 500
# The work, and the dimensions of its vectors.
CASES = [("load", 128), ("load", 768), ("export", 768), ("search", 768)]


class Cost(NamedTuple):
    """For one row or one search."""

    seconds: float
    cpu_s: float


def prefer(site: str) -> None:
    sys.path.insert(0, site)


@functools.cache
def database() -> Any:
    import vicinal

    return vicinal.local(settings={"search.profile_machine": False})


def measure(work: str, dim: int, megabytes: int) -> Cost:
    import vicinal

    count = SEARCHES if work == "search" else megabytes * 10**6 // (4 * dim)
    vectors = np.random.default_rng(1).random((count, dim), np.float32)
    # Without an index to build, the transport has its largest share.
    rows = database().create("rows", vector=vicinal.Vector(dim, "l2", index="flat"))
    steps: dict[str, Callable[[], int]] = {
        "load": lambda: rows.insert(vectors, ids=np.arange(count)).inserted,
        "export": lambda: sum(map(len, rows.export())),
        "search": lambda: sum(len(rows.search(vector, 10)) == 10 for vector in vectors),
    }
    if work != "load":
        steps["load"]()
    os.sync()
    began, cpu_began = time.perf_counter(), time.process_time()
    done = steps[work]()
    cost = Cost((time.perf_counter() - began) / count, (time.process_time() - cpu_began) / count)
    assert done == count
    database().drop("rows")
    return cost


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("compiled")
    parser.add_argument("--pairs", type=int, default=9)
    parser.add_argument("--megabytes", type=int, default=200)
    options, context, is_slow = parser.parse_args(), multiprocessing.get_context("spawn"), False
    print("| work | compiled, per s | portable ÷ compiled (quartiles) | client's CPU µs, both |")
    print("|---|--:|---|--:|")
    with (
        ProcessPoolExecutor(1, context, prefer, (options.compiled,)) as compiled,
        ProcessPoolExecutor(1, context) as portable,
    ):
        sides = [compiled, portable]
        for work, dim in CASES:
            pairs: list[dict[ProcessPoolExecutor, Cost]] = []
            job = functools.partial(measure, work, dim, options.megabytes)
            for _ in range(options.pairs + 1):
                sides.reverse()
                pairs.append({side: side.submit(job).result() for side in sides})
            # The first pair only warms up.
            del pairs[0]
            low, ratio, high = quantiles(
                it[compiled].seconds / it[portable].seconds for it in pairs
            )
            rate = 1 / median(it[compiled].seconds for it in pairs)
            cpu = [median(it[side].cpu_s for it in pairs) * 1e6 for side in (compiled, portable)]
            print(
                f"| {work}, {dim} dimensions | {rate:,.0f} | {ratio:.2f} ({low:.2f} to {high:.2f}) "
                f"| {cpu[0]:.1f}; {cpu[1]:.1f} |",
                flush=True,
            )
            is_slow |= work == "load" and ratio < 0.5
    if is_slow:
        sys.exit("the portable wheel loads at less than half the rate")


if __name__ == "__main__":
    main()
