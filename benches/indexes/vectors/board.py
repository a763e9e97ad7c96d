"""Measures what the board's folder still lacks, then prints the tables. See benches/indexes/vectors.sh."""

import argparse
import json
import multiprocessing
import os
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

import memory
import peers
import sets
import table
import turns
import vertices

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
    measure = peers.prepare(peer, board / name, built(board, name), sets.SETS[name].metric)
    for line in (measure(10, effort) for effort in EFFORTS) if measure else ():
        lines += json.dumps(line) + "\n"
        if line["recall"] >= table.RECALLS[-1]:
            break
    keep(board / name / f"{peer}.jsonl", lines)


def bench(board: Path, name: str, column: str, vicinal: str, changes: dict[str, object]) -> str:
    """Runs `vicinal bench ann` for a column, with some options changed."""
    folder, index = board / name, table.OURS.get(column, "HNSW")
    program, saved = vicinal, built(board, name)
    if column == table.OLD:
        program, index, saved = os.environ["OLD"], "AUTO", saved / column
        saved.mkdir(exist_ok=True)
    efforts = [4, 7, *EFFORTS] if column in (*FAST, table.OLD) else EFFORTS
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
    if column in table.FILTERS:
        del options["truth"]
    flags = [f"--{flag}={value}" for flag, value in (options | changes).items()]
    flags += table.FILTERS.get(column, [])
    return subprocess.check_output([program, "bench", "ann", "--json", *flags], text=True)


def measure_ours(board: Path, name: str, column: str, vicinal: str) -> None:
    asked: dict[str, object] = {"min-recall": table.ASKED} if column == "AUTO" else {}
    keep(board / name / f"{column}.jsonl", bench(board, name, column, vicinal, asked))


def take_turns(board: Path, name: str, vicinal: str, rounds: int) -> None:
    """AUTO, the other release and the peer that was fastest by itself."""
    os.dup2(2, 1)

    def ours(column: str, k: int, efforts: list[int]) -> list[table.Line]:
        listed = ",".join(map(str, efforts))
        changes = {"k": k, "effort": listed, "until-recall": table.ASKED, "passes": 2}
        return list(map(json.loads, bench(board, name, column, vicinal, changes).splitlines()))

    columns = ["AUTO", *([table.OLD] if "OLD" in os.environ else [])]
    sides: dict[str, turns.Side] = {column: partial(ours, column) for column in columns}
    rates = {of: table.best_rate(board, name, [of], table.ASKED) for of in peers.PEERS}
    peer = max(rates, key=lambda of: rates[of])
    metric = sets.SETS[name].metric
    if rates[peer] and (measure := peers.prepare(peer, board / name, built(board, name), metric)):
        sides[peer] = lambda k, efforts: (measure(k, max(effort, k)) for effort in efforts)
    lines = turns.measure(sides, [4, 7, *EFFORTS], rounds)
    keep(board / name / "turns.jsonl", "".join(json.dumps(line) + "\n" for line in lines))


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
    parser = argparse.ArgumentParser(prog="benches/indexes/vectors.sh")
    parser.add_argument("vicinal", help=argparse.SUPPRESS)
    parser.add_argument("board", type=Path, metavar="DIR")
    parser.add_argument("--sets", nargs="+", choices=sets.SETS, default=list(sets.SETS))
    parser.add_argument("--half", choices=["A", "B"])
    parser.add_argument("--only", nargs="*", choices=columns, default=columns)
    parser.add_argument("--rounds", type=int, default=15, help="of taking turns; 0 for none")
    parser.add_argument("--keep-vertices", action="store_true", help="as the limits from now on")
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
        if args.only and args.rounds and not (folder / "turns.jsonl").exists():
            words = (args.board, name, args.vicinal, args.rounds)
            is_whole &= alone(f"{name}, in turns", take_turns, *words)
    table.show(args.board, names)
    turns.show(args.board, names)
    is_whole &= vertices.check(args.board, names, args.keep_vertices)
    table.show_halves(args.board, {name: sets.SETS[name].half for name in names})
    table.show_filters(args.board, names)
    memory.show(args.board, names)
    memory.plot(args.board, names)
    return 0 if is_whole else 1


if __name__ == "__main__":
    sys.exit(main())
