"""Switches two servers over and back under 1,000 writes a second, and prints how long writes pause.

    PYTHONPATH=tests/drill python3 -B benches/cluster/switch_over.py PROGRAM [--tries 10]

Each write adds one row. A writer that is refused for the reason STANDBY tries the other site.
"""

import argparse
import http.client
import itertools
import json
import re
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from sites import PATIENCE_S, Site, require

WRITES_PER_S = 1_000
WRITERS = 16
DIMENSION = 16
LOAD_S = 4.0
PAUSE_MAX_S = 5.0
HEADERS = {"content-type": "application/json"}
IDS = itertools.count()


class Acknowledged(NamedTuple):
    """One write, from its first attempt to its answer."""

    row_id: int
    began: float
    ended: float


def link_to(site: Site) -> http.client.HTTPConnection:
    """Connects to the HTTP port that the server has logged."""
    found = re.search(r"([\d.]+:\d+)\S* \(HTTP", (site.home / "server.log").read_text())
    assert found
    return http.client.HTTPConnection(found[1], timeout=PATIENCE_S)


def write(sites: list[Site], is_over: threading.Event) -> list[Acknowledged]:
    """Keeps to its share of the rate, and makes up for delays."""
    links = [link_to(site) for site in sites]
    start = time.monotonic()
    done: list[Acknowledged] = []
    while not is_over.wait(start + len(done) * WRITERS / WRITES_PER_S - time.monotonic()):
        row_id = next(IDS)
        body = json.dumps({"rows": [{"id": row_id, "body": "x", "v": [row_id] * DIMENSION}]})
        began = time.monotonic()
        while True:
            links[0].request("POST", "/v1/collections/c/insert", body, HEADERS)
            answer = links[0].getresponse()
            text = answer.read().decode()
            if answer.status == 200:
                break
            require("STANDBY" in text and time.monotonic() < began + PATIENCE_S, text)
            links.reverse()
            time.sleep(0.02)
        done.append(Acknowledged(row_id, began, time.monotonic()))
    return done


def switch(primary: Site, standby: Site) -> list[Acknowledged]:
    """A sync runs, as it does in service."""
    source = ["--from", f"vicinal://{primary.address}"]
    standby.run("sync", *source, "--standby", "--once")
    is_over = threading.Event()
    with standby.spawn("sync", *source, "--standby") as sync, ThreadPoolExecutor(WRITERS) as pool:
        writers = [pool.submit(write, [primary, standby], is_over) for _ in range(WRITERS)]
        try:
            time.sleep(LOAD_S)
            standby.run("standby", "switch-over", *source)
            time.sleep(1)
        finally:
            is_over.set()
            sync.kill()
    return [one for writer in writers for one in writer.result()]


def measure(sites: list[Site], tries: int) -> bool:
    """Prints a row for each try, and says whether all meet the target."""
    declaration = sites[0].home / "c.yaml"
    vectors = f"[{{name: v, dimension: {DIMENSION}, metric: l2}}]"
    columns = "[{name: body, type: string}]"
    declaration.write_text(f"collection: c\nshards: 2\nvectors: {vectors}\ncolumns: {columns}\n")
    sites[0].run("apply", "-f", str(declaration))
    print("| try | writes/s | longest wait, s | rows | lost |\n|--:|--:|--:|--:|--:|")
    owed: set[int] = set()
    is_met = True
    for turn in range(1, tries + 1):
        done = switch(sites[0], sites[1])
        sites.reverse()
        owed.update(one.row_id for one in done)
        lost = len(owed - set(sites[0].rows("c")))
        rate = len(done) / (max(one.ended for one in done) - min(one.began for one in done))
        pause = max(one.ended - one.began for one in done)
        print(f"| {turn} | {rate:.0f} | {pause:.2f} | {len(owed)} | {lost} |", flush=True)
        is_met &= lost == 0 and pause <= PAUSE_MAX_S
    return is_met


def main() -> None:
    """It fails if a row is lost, or a write waits more than 5 s."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("--tries", type=int, default=10)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        sites = [Site(options.program.resolve(), Path(folder, name), []) for name in "ab"]
        for site in sites:
            stack.callback(site.kill)
            site.start()
        sys.exit(not measure(sites, options.tries))


if __name__ == "__main__":
    main()
