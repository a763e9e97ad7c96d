"""Measures what the board's folder still lacks, then prints the tables. See benches/vectors.sh."""

import argparse
import json
import multiprocessing
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import memory
import peers
import sets
import table

EFFORTS = [10, 14, 20, 28, 40, 56, 80, 112, 160, 224, 320, 500, 800]
PROBES = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512]
FAST = ("AUTO", "HNSW", "compact", "inlined")


def keep(path: Path, text: str) -> None:
    part = path.with_suffix(".part")
    part.write_text(text)
    part.rename(path)


def built(board: Path, name: str) -> Path:
    folder = board / (sets.SETS[name].rows_of or name) / "built"
    folder.mkdir(parents=True, exist_ok=True)
    return folder


def make_set(board: Path, name: str, vicinal: str) -> None:
    (board / name).mkdir(parents=True, exist_ok=True)
    sets.make(name, board / name)
    flags = [f"--base={board / name / 'base.npy'}", f"--metric={sets.SETS[name].metric}", "--json"]
    keep(
        board / name / "profile.json",
        subprocess.check_output([vicinal, "bench", "profile", *flags], text=True),
    )
    keep(board / name / "made", "")


def measure_peer(board: Path, name: str, peer: str) -> None:
    # Peers print their progress, which is no part of the tables.
    os.dup2(2, 1)
    lines = ""
    for line in peers.measure(
        peer, board / name, built(board, name), sets.SETS[name].metric, EFFORTS
    ):
        lines += json.dumps(line) + "\n"
        if line["recall"] >= table.RECALLS[-1]:
            break
    keep(board / name / f"{peer}.jsonl", lines)


def measure_ours(board: Path, name: str, column: str, vicinal: str) -> None:
    folder, index = board / name, table.OURS.get(column, "HNSW")
    program, saved = vicinal, built(board, name)
    if column == table.OLD:
        program, index, saved = os.environ["OLD"], "AUTO", saved / column
        saved.mkdir(exist_ok=True)
    efforts = [4, 7, *EFFORTS] if column in FAST else EFFORTS
    options = {
        "base": folder / "base.npy",
        "query": folder / "query.npy",
        "truth": folder / "query.truth.npy",
        "metric": sets.SETS[name].metric,
        "name": name,
        "index": index,
        "effort": ",".join(map(str, PROBES if index.startswith("IVF") else efforts)),
        "until-recall": table.RECALLS[-1],
        # The others take several times as long a pass.
        "passes": peers.PASSES if column in (*FAST, table.OLD) or name == "places" else 1,
        "save": saved,
        "load": saved,
    }
    if column == "AUTO":
        options["min-recall"] = table.ASKED
    if column in table.FILTERS:
        del options["truth"]
    flags = [f"--{flag}={value}" for flag, value in options.items()]
    flags += table.FILTERS.get(column, [])
    keep(
        folder / f"{column}.jsonl",
        subprocess.check_output([program, "bench", "ann", "--json", *flags], text=True),
    )


def alone(what: str, work: Callable[..., None], *arguments: object) -> bool:
    """Runs a step in a process of its own, which takes its threads and memory along."""
    print(f"vectors: {what}", file=sys.stderr, flush=True)
    process = multiprocessing.get_context("spawn").Process(target=work, args=arguments)
    process.start()
    process.join()
    if process.exitcode:
        print(f"vectors: {what} failed with status {process.exitcode}", file=sys.stderr)
    return not process.exitcode


def main() -> int:
    old = [table.OLD] if "OLD" in os.environ else []
    columns = [*table.OURS, *old, *peers.PEERS, *table.FILTERS]
    parser = argparse.ArgumentParser(prog="benches/vectors.sh")
    parser.add_argument("vicinal", help=argparse.SUPPRESS)
    parser.add_argument("board", type=Path, metavar="DIR")
    parser.add_argument("--sets", nargs="+", choices=sets.SETS, default=list(sets.SETS))
    parser.add_argument("--half", choices=["A", "B"])
    parser.add_argument("--only", nargs="*", choices=columns, default=columns)
    args = parser.parse_args()
    names = [name for name in args.sets if args.half in (None, sets.SETS[name].half)]
    is_whole = True
    for name in names:
        folder = args.board / name
        missing = [column for column in args.only if not (folder / f"{column}.jsonl").exists()]
        if (
            missing
            and not (folder / "made").exists()
            and not alone(f"making {name}", make_set, args.board, name, args.vicinal)
        ):
            is_whole = False
            continue
        for column in missing:
            if column in peers.PEERS:
                is_whole &= alone(f"{name}, {column}", measure_peer, args.board, name, column)
            else:
                is_whole &= alone(
                    f"{name}, {column}", measure_ours, args.board, name, column, args.vicinal
                )
    table.show(args.board, names)
    table.show_halves(args.board, {name: sets.SETS[name].half for name in names})
    table.show_filters(args.board, names)
    memory.show(args.board, names)
    memory.plot(args.board, names)
    return 0 if is_whole else 1


if __name__ == "__main__":
    sys.exit(main())
