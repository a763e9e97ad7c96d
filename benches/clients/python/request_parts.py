"""Counts the instructions of small requests by part, and holds them against benches/clients/budgets.json.

Run by benches/clients/request.sh.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path

import vicinal
from small_server import VECTORS, serve

COUNTED_REQUESTS = 2_000
WARMING_REQUESTS = 300
BUDGETS = Path(__file__).parent.parent / "budgets.json"
# A request may take this much more than its budget.
TOLERANCE = 1.05
# A part may take so many more beyond that, because inlining moves instructions between parts.
MOVED = 1_500
# A function belongs to the first part that its name fits. What was inlined counts for its caller.
# The name of a generic function has its type arguments, so it counts for their part.
PARTS = {
    "the allocator": r"rjem|tcache|arena|rallocx|__rust_(de|re)?alloc|raw_vec",
    "copies of memory": r"mem(cpy|move|set)",
    "the scan": r"vicinal_(index|distance)",
    "the engine": r"vicinal_(engine|segment|planner|shard|filter|types|storage|cluster)|arrow",
    "the handler": r"vicinal_service",
    "the gate, metrics and logs": r"vicinal_(gate|access|observe)|metrics|tracing|quanta|nu_ansi",
    "protobuf, gRPC and the stream": r"vicinal_(api|server|multiplex)|prost|tonic",
    "HTTP/2": r"\b(h2|hyper|http|http_body_util|bytes|tokio_util)::",
    "tokio": r"tokio|mio::",
    "the standard library and the rest": r"",
}
ALL = "all"

Parts = dict[str, float]


def run(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def works_for_requests(thread: str) -> bool:
    """The thread that watches the memory goes by the clock, which valgrind does not slow down."""
    return "h2::" in thread or "ctl_refresh" not in thread


def by_part(counts: str) -> Parts:
    if "h2::" not in counts:
        sys.exit("the program has no symbols")
    parts: Counter[str] = Counter()
    # The line behind `calls=` has the cost of the callee.
    for function in re.sub(r"\ncalls=.*\n.*", "", counts).split("\nfn=")[1:]:
        name, _, lines = function.partition("\n")
        part = next(part for part, names in PARTS.items() if re.search(names, name))
        parts[part] += sum(map(int, re.findall(r"^\d+ (\d+)$", lines, re.MULTILINE)))
    parts[ALL] = parts.total()
    return {part: parts[part] / COUNTED_REQUESTS for part in [*PARTS, ALL]}


def instructions(program: str, folder: str) -> dict[str, Parts]:
    """A server that knows no stream gets plain calls in its place."""
    flags = ["--tool=callgrind", "--separate-threads=yes", f"--callgrind-out-file={folder}/of"]
    flags += ["--compress-strings=no", "--compress-pos=no"]
    with (
        serve(["valgrind", *flags, program]) as server,
        vicinal.connect(server.address, multiplex=False) as plain,
    ):
        searched, found = plain["searched"], dict[str, Parts]()
        requests = {
            "a plain search": lambda: searched.search(VECTORS[0]),
            "a search on the stream": server.requests["a search of 100 rows"],
            "an insert on the stream": server.requests["an insert of 2 rows"],
        }
        for number, (name, request) in enumerate(requests.items(), 1):
            print(f"counting {name}", file=sys.stderr)
            for times, order in [(WARMING_REQUESTS, "--zero"), (COUNTED_REQUESTS, "--dump")]:
                for _ in range(times):
                    request()
                run("callgrind_control", order, str(server.process))
            threads = map(Path.read_text, Path(folder).glob(f"of.{number}-*"))
            found[name] = by_part("".join(filter(works_for_requests, threads)))
    return found


def print_parts(program: str) -> dict[str, Parts]:
    with tempfile.TemporaryDirectory() as folder:
        found = instructions(program, folder)
    print(f"\n| instructions of {program} | {' | '.join(found)} |\n|---|{'--:|' * len(found)}")
    for part in [*PARTS, ALL]:
        print(f"| {part} | {' | '.join(f'{parts[part]:,.0f}' for parts in found.values())} |")
    return found


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("program", type=os.path.abspath, help="the program of `make build`")
    found = print_parts(parser.parse_args().program)
    budgets: dict[str, Parts] = json.loads(BUDGETS.read_text())["instructions"]
    over = [
        f"{name} ({part})"
        for name, parts in budgets.items()
        for part, budget in parts.items()
        if found[name][part] > TOLERANCE * budget + MOVED * (part != ALL)
    ]
    if over:
        sys.exit(f"above {BUDGETS}: {', '.join(over)}; a commit that raises it gives the reason")


if __name__ == "__main__":
    main()
