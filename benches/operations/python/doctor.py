"""Follows the doctor's advice, and compares the gain with its prediction. Run by benches/operations/doctor.sh.

A scenario yields the server and its work twice: with the fault, and after the advice.
"""

import re
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from typing import Any, NamedTuple

import numpy as np
import vicinal

SECONDS = 8
RANDOM = np.random.default_rng(1)
VECTORS = RANDOM.standard_normal((200_000, 16), np.float32)
QUERIES = RANDOM.standard_normal((100, 16), np.float32)
SMALL = vicinal.Vector(16, "l2")
NUMBERS = count()

Finding = dict[str, Any]


class Stage(NamedTuple):
    db: vicinal.Database
    work: Callable[[], object]
    rpc: str = "Search.Search"
    """The call whose time for each item is measured. Without one, the bytes of the files are."""
    clients: int = 1


Scenario = Callable[[str, Finding], Iterator[Stage]]


def query() -> Any:
    return QUERIES[next(NUMBERS) % len(QUERIES)]


def advised(finding: Finding) -> dict[str, object]:
    """The setting in a finding's command."""
    found = re.fullmatch(r"VICINAL_(\w+)=(\S+) vicinal serve", finding["command"])
    assert found, finding["command"]
    return {found[1].lower().replace("__", "."): found[2]}


def filled(db: vicinal.Database, declared: Any = None, **values: object) -> vicinal.Collection:
    rows = db.create("rows", vector=SMALL, columns=declared or {})
    rows.insert({"id": np.arange(len(VECTORS)), "vector": VECTORS, **values})
    rows.flush(wait_indexed=True)
    return rows


def filter_without_index(folder: str, finding: Finding) -> Iterator[Stage]:
    codes = [RANDOM.bytes(50).hex() for _ in VECTORS]
    with vicinal.local(folder) as db:
        rows = filled(db, {"code": str}, code=codes)

        def work() -> None:
            part = codes[next(NUMBERS) % len(codes)][5:15]
            rows.search(query(), filter=f"code like '%{part}%'")

        yield Stage(db, work)
        index = finding["advice"].split("`index: ")[1].split("`")[0]
        db.apply("rows", vector=SMALL, columns={"code": vicinal.Column(str, index=index)})
        rows.flush(wait_indexed=True)
        yield Stage(db, work)


def large_answers(folder: str, _: Finding) -> Iterator[Stage]:
    with vicinal.local(folder) as db:
        rows = db.create("rows", vector=SMALL, columns={"text": str})
        texts = [RANDOM.bytes(10_000).hex() for _ in range(5_000)]
        rows.insert({"id": np.arange(5_000), "vector": VECTORS[:5_000], "text": texts})
        rows.flush(wait_indexed=True)
        yield Stage(db, lambda: rows.search(query(), 100, columns=["text"]))
        yield Stage(db, lambda: rows.search(query(), 100, columns=[]))


def searches_wait(folder: str, finding: Finding) -> Iterator[Stage]:
    wide = RANDOM.standard_normal((100_000, 128), np.float32)

    def stage(db: vicinal.Database) -> Stage:
        # Searches with one k would share their scans.
        return Stage(db, lambda: db["rows"].search(wide[0], 1 + next(NUMBERS) % 16), clients=8)

    with vicinal.local(folder, settings={"search.threads": 1}) as db:
        rows = db.create("rows", vector=vicinal.Vector(128, "l2", index="flat"))
        rows.insert(wide, ids=range(len(wide)))
        rows.flush(wait_indexed=True)
        yield stage(db)
    with vicinal.local(folder, settings=advised(finding)) as db:
        yield stage(db)


def single_searches(folder: str, _: Finding) -> Iterator[Stage]:
    with vicinal.local(folder) as db:
        rows = filled(db)
        yield Stage(db, lambda: rows.search(query()))
        yield Stage(db, lambda: rows.search_batch(QUERIES), "Search.SearchBatch")


def small_writes(folder: str, _: Finding) -> Iterator[Stage]:
    wide = RANDOM.standard_normal((100, 128), np.float32)
    with vicinal.local(folder) as db:
        rows = db.create("rows", vector=vicinal.Vector(128, "l2"))

        def insert(size: int) -> None:
            first = 100 * next(NUMBERS)
            rows.insert(wide[:size], ids=range(first, first + size))

        yield Stage(db, lambda: insert(1), "Rows.Insert")
        yield Stage(db, lambda: insert(100), "Rows.Insert")


def deleted_rows(folder: str, finding: Finding) -> Iterator[Stage]:
    with vicinal.local(folder, settings={"flush.compaction": False}) as db:
        rows = filled(db)
        rows.delete(filter="id % 3 != 0")
        rows.flush()
        yield Stage(db, lambda: time.sleep(1), "")
    with vicinal.local(folder, settings=advised(finding)) as db:
        while any(segment["deleted_rows"] for segment in db["rows"].describe()["segments"]):
            time.sleep(1)
        db["rows"].flush(wait_indexed=True)
        yield Stage(db, lambda: time.sleep(1), "")


def small_cache(folder: str, finding: Finding) -> Iterator[Stage]:
    wide = RANDOM.standard_normal((60_000, 256), np.float32)
    with tempfile.TemporaryDirectory() as store:
        settings: dict[str, object] = {"tiering.store": store, "tiering.pack_after_s": 0}
        settings |= {"tiering.l1_bytes": 1 << 20, "tiering.l2_bytes": 1 << 30}

        def stage(db: vicinal.Database) -> Stage:
            db["rows"].warm()
            return Stage(db, lambda: db["rows"].search(wide[next(NUMBERS) % len(wide)]))

        with vicinal.local(folder, settings=settings) as db:
            rows = db.create("rows", vector=vicinal.Vector(256, "l2"), tier="far")
            rows.insert(wide, ids=range(len(wide)))
            rows.flush(wait_indexed=True)
            yield stage(db)
        with vicinal.local(folder, settings=settings | advised(finding)) as db:
            yield stage(db)


SCENARIOS: list[Scenario] = [
    filter_without_index,
    large_answers,
    searches_wait,
    single_searches,
    small_writes,
    deleted_rows,
    small_cache,
]


def measure(stage: Stage, rule: str) -> tuple[float, Finding | None]:
    """Runs the work. Returns the server's time for each item, and the rule's finding."""
    end = time.monotonic() + SECONDS + 2

    def repeat(_: int) -> None:
        while time.monotonic() < end:
            stage.work()

    with ThreadPoolExecutor(stage.clients) as pool:
        list(pool.map(repeat, range(stage.clients)))
    findings = stage.db.findings(SECONDS)["findings"]
    finding = next((finding for finding in findings if finding["rule"] == rule), None)
    if not stage.rpc:
        return sum(segment["bytes"] for segment in stage.db["rows"].describe()["segments"]), finding
    rpcs = stage.db.windows(SECONDS)["total"][0]["rpcs"]
    return next(of["total_us"] / of["items"] for of in rpcs if of["rpc"] == stage.rpc), finding


def follow(scenario: Scenario) -> bool:
    """Prints a scenario's row. Says whether the gain is within a factor of two."""
    rule = scenario.__name__
    finding: Finding = {}
    with tempfile.TemporaryDirectory() as folder:
        stages = scenario(folder, finding)
        before, found = measure(next(stages), rule)
        if found is None:
            print(f"| `{rule}` | no finding | {before:,.0f} | | | | |", flush=True)
            return False
        finding |= found
        after, left = measure(next(stages), rule)
        next(stages, None)
    gain = finding["gain"]
    predicted, measured = gain["before"] / gain["after"], before / after
    unit, scale = ("µs", 1.0) if gain["unit"] == "us" else ("MB", 1e6)
    values = " | ".join(f"{value / scale:,.1f} {unit}" for value in [before, gain["after"], after])
    ratios = f"{predicted:.1f} | {measured:.1f} | {'stays' if left else 'gone'}"
    print(f"| `{rule}` | {values} | {ratios} |", flush=True)
    return bool(0.5 <= measured / predicted <= 2)


def main() -> None:
    known = {scenario.__name__: scenario for scenario in SCENARIOS}
    if not set(sys.argv[1:]) <= set(known):
        sys.exit(f"doctor: there are scenarios for {', '.join(known)}")
    print("| rule | before | predicted | after | predicted gain | gain | finding |")
    print("|---|--:|--:|--:|--:|--:|---|")
    outcomes = [follow(known[name]) for name in sys.argv[1:] or known]
    sys.exit(0 if all(outcomes) else 1)


if __name__ == "__main__":
    main()
