"""Times writes while the catalogue's leader is cut off in a split. Run it by cut-off.sh.

Each client has all addresses, and that of the leader first. It still reaches that node.
"""

import argparse
import http.client
import json
import random
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path
from typing import NamedTuple

from nodes import PATIENCE_S, Node, until
from partitions import cut_off, declare, start, wait_whole

WAIT_MAX_S = 5.0
DELAY_MAX_S = 0.4
PAUSE_S = 0.02
SHARDS = 4

# Enough to meet every shard.
IDS = range(32)

# Makes one write, and returns the refusals that it saw on the way.
Write = Callable[[list[Node]], str]


class Wait(NamedTuple):
    """The time of one write."""

    seconds: float
    refusals: str


def by_command(nodes: list[Node]) -> str:
    """The Rust client. The command makes a call without a route before and after its write."""
    addresses = ",".join(f"{node.host}:7878" for node in nodes)
    update = ["update", "--address", addresses, "-c", "rows", "--set", "count=1", *map(str, IDS)]
    done = nodes[0].command(*update)
    assert done.returncode == 0, done.stderr
    return ""


def by_http(nodes: list[Node]) -> str:
    """A client without routes, which stays with a node until that refuses."""
    rows = [{"id": at, "vector": [at, 1], "count": 0, "text": ""} for at in IDS]
    body, headers = json.dumps({"rows": rows}), {"content-type": "application/json"}
    refusals = ""
    for _ in range(2 * len(nodes)):
        with closing(http.client.HTTPConnection(nodes[0].host, 7879, timeout=PATIENCE_S)) as link:
            link.request("POST", "/v1/collections/rows/upsert", body, headers)
            response = link.getresponse()
            text = response.read().decode()
        if response.status == 200:
            return refusals
        refusals += f"node {nodes[0].number}: {text.strip()}\n"
        nodes.append(nodes.pop(0))
    raise AssertionError(refusals)


CLIENTS: dict[str, Write] = {"command": by_command, "HTTP": by_http}


def longest_wait(write: Write, nodes: list[Node], is_over: threading.Event) -> Wait:
    """Writes until the try is over, and once more."""
    longest, is_last = Wait(0, ""), False
    while not is_last:
        is_last, began = is_over.wait(PAUSE_S), time.monotonic()
        refusals = write(nodes)
        longest = max(longest, Wait(time.monotonic() - began, refusals))
    return longest


def has_split(node: Node) -> bool:
    """Whether a node knows all shards. Its status also lists the catalogue."""
    return len(node.status()["shards"]) > SHARDS


def prepare(nodes: list[Node]) -> list[Node]:
    """Makes a collection of one shard, and puts the catalogue's leader first."""
    until("the collection is made", lambda: declare(nodes[0], 1))
    by_http(list(nodes))
    wait_whole(nodes)
    leader = nodes[0].status()["shards"][0]["leader"]
    return sorted(nodes, key=lambda node: node.number != leader)


def try_once(nodes: list[Node], delay_s: float) -> list[Wait]:
    """The first node stays cut off until the others have ended the split, and all have written."""
    is_over = threading.Event()
    with ThreadPoolExecutor() as pool:
        waits = [pool.submit(longest_wait, it, list(nodes), is_over) for it in CLIENTS.values()]
        try:
            until("more shards are declared", lambda: declare(nodes[0], SHARDS))
            time.sleep(delay_s)
            cut_off(*nodes)
            until("the split ends", lambda: has_split(nodes[1]))
        finally:
            is_over.set()
    for node in nodes:
        node.heal()
    wait_whole(nodes)
    until("it is dropped", lambda: nodes[1].command("drop", "-c", "rows", "--yes").returncode == 0)
    return [wait.result() for wait in waits]


def measure(nodes: list[Node], tries: int, draw: random.Random) -> float:
    """Prints a row for each try, and the refusals of writes that were late."""
    print("| try | node | cut after, ms |", *(f"{name}, s |" for name in CLIENTS))
    print("|--:|--:|--:|" + "--:|" * len(CLIENTS))
    wait_whole(nodes)
    longest = 0.0
    for turn in range(1, tries + 1):
        order, delay_s = prepare(nodes), draw.uniform(0, DELAY_MAX_S)
        waits = try_once(order, delay_s)
        cells = (f"{wait.seconds:.1f} |" for wait in waits)
        print(f"| {turn} | {order[0].number} | {delay_s * 1000:.0f} |", *cells, flush=True)
        sys.stderr.writelines(wait.refusals for wait in waits if wait.seconds > WAIT_MAX_S)
        longest = max(longest, max(waits).seconds)
    return longest


def main() -> None:
    """One cluster serves for all tries."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--tries", type=int, default=40)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        nodes = start(arguments.program, Path(folder), stack)
        longest = measure(nodes, arguments.tries, random.Random(arguments.seed))
    print(f"\nThe longest wait is {longest:.1f} s. The target is {WAIT_MAX_S:.0f} s.")
    sys.exit(longest > WAIT_MAX_S)


if __name__ == "__main__":
    main()
