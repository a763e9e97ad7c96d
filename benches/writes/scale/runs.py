"""Makes the runs that the folder still lacks, then prints all. See benches/writes/scale.sh."""

import argparse
import json
import os
import shutil
import sys
import time
from pathlib import Path

import numpy as np
from derived import DERIVED, make
from node import Node, Report, limited
from table import markdown

RUNS = ["sift1m-old", "sift1m", "million", "ten-million", "long", "long-limited", "long-far"]
SEARCH_SECONDS = 10
# The allocator has returned the memory of the searches after this time.
RETURN_SECONDS = 4


def megabytes(folder: Path) -> float:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file()) / 1e6


def search(node: Node, files: Path, truth: str, when: str = "") -> Report:
    """The first round judges the recall, and lets the server learn. The second is timed."""
    words = ["bench", "load", "-c", "rows", "--min-recall", 0.95, "--seconds", SEARCH_SECONDS]
    judged = node.run(*words, "--query", files / "judged.npy", "--truth", files / f"{truth}.npy")
    timed = node.run(*words, "--query", files / "queries.npy")
    if judged["errors"] or timed["errors"]:
        raise SystemExit(f"searches failed: {judged['errors']}, {timed['errors']}")
    return {
        f"{when}recall": judged["recall"],
        **{f"{when}recall {name}": share for name, share in judged.get("bad_answers", {}).items()},
        f"{when}searches/s": timed["qps"],
        f"{when}CPU µs a search": timed["server_cpu_us_per_query"],
    }


def forecast(node: Node, files: Path, tier: str, limit: int | None) -> Report:
    words: list[object] = ["size", "--sample", files / "base.npy"]
    words += ["--metric", DERIVED[files.name][3], *(["--memory", limit] if limit else [])]
    line = next(line for line in node.run(*words)["sizes"] if line["tier"] == tier)
    sizes = {f"forecast: {of}, MB": line[f"{of}_bytes"] / 1e6 for of in ("memory", "peak", "disk")}
    times = {"forecast: build, s": line["build_s"], "forecast: searches/s": line["searches_per_s"]}
    return sizes | times


def measure(node: Node, files: Path, tier: str) -> Report:
    words = ["import", "-c", "rows", "--metric", DERIVED[files.name][3], "--wait-indexed"]
    far = ["--tier", "far"] if tier == "far" else []
    seconds, cpu = node.until_idle(*words, *far, files / "base.npy")
    found = {"load, s": seconds, "load, CPU s": cpu, "peak, MB": node.megabytes("VmHWM")}
    found |= search(node, files, "truth")
    time.sleep(RETURN_SECONDS)
    segments = node.run("describe", "-c", "rows")["segments"]
    found |= {
        "segments": len(segments),
        "index, MB": sum(index["bytes"] for of in segments for index in of["indexes"]) / 1e6,
        "resident, MB": node.megabytes("VmRSS"),
        "disk, MB": megabytes(node.folder / "data"),
    }
    if files.name.endswith("million"):
        print(f"scale: so far {found}", file=sys.stderr, flush=True)
        seconds, cpu = node.until_idle(*words, "--upsert", files / "update.npy")
        node.stop()
        found |= {"update, s": seconds, "update, CPU s": cpu, "restart, s": node.start()}
        found |= search(node, files, "updated", "then: ")
    return found


def run(name: str, board: Path, vicinal: str) -> Report:
    rows, _, way = (name, "", "") if name in DERIVED else name.rpartition("-")
    files, folder = board / "sets" / rows, board / name
    if not (files / "truth.npy").exists():
        make(rows, files)
    raw = np.load(files / "base.npy", mmap_mode="r").nbytes
    limit = raw // 2 + 300_000_000 if way == "limited" else None
    program, tier = os.environ["OLD"] if way == "old" else vicinal, way if way == "far" else "near"
    shutil.rmtree(folder, ignore_errors=True)
    (folder / "store").mkdir(parents=True)
    # The forecast leaves out the caches, so they are small.
    tiering = {"STORE": (folder / "store").resolve(), "L1_BYTES": 1 << 20, "L2_BYTES": 32 << 20}
    store = {f"VICINAL_TIERING__{name}": str(of) for name, of in tiering.items() if way == "far"}
    with limited(limit) as before:
        node = Node([*before, program, "serve"], vicinal, folder, store)
        try:
            foreseen = {} if way == "old" else forecast(node, files, tier, limit)
            return {"raw, MB": raw / 1e6} | measure(node, files, tier) | foreseen
        finally:
            node.stop()
            shutil.rmtree(folder)


def cell(found: Report, field: str) -> str:
    digits = 3 if "recall" in field else 1 if "restart" in field else 0
    return f"{found[field]:,.{digits}f}" if field in found else ""


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/writes/scale.sh")
    parser.add_argument("vicinal", help=argparse.SUPPRESS)
    parser.add_argument("board", type=Path, metavar="DIR")
    known = RUNS if "OLD" in os.environ else RUNS[1:]
    parser.add_argument("--runs", nargs="+", choices=known, default=known)
    args, runs = parser.parse_args(), {}
    for name in args.runs:
        path = args.board / f"{name}.json"
        if not path.exists():
            print(f"scale: {name}", file=sys.stderr, flush=True)
            path.write_text(json.dumps(run(name, args.board, args.vicinal)))
        runs[name] = json.loads(path.read_text())
    fields = max(runs.values(), key=len)
    markdown([["", *runs], *([of, *(cell(found, of) for found in runs.values())] for of in fields)])


if __name__ == "__main__":
    main()
