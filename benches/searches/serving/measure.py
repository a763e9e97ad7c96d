"""The parts of benches/searches/serving.sh, and their tables."""

import argparse
import json
import os
import subprocess
import sys
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from statistics import median, quantiles

import recalls
from account import Accountant
from files import (
    CURVED,
    FILTERED,
    METRICS,
    PLAIN,
    SCATTERED,
    UNFILTERED,
    Case,
    Files,
    Point,
)
from server import CPU, Report, Server
from table import ASKED

PEERS = {"qdrant": "Qdrant's engine", "milvus": "Milvus", "pgvector": "pgvector", "redis": "Redis"}
PARTS = ["plain", "account", "filters", "scattered", "curves", "writes", "growing", *PEERS]
ROUND_SECONDS = 2
RECALLS = [0.8, 0.9, 0.95, 0.98, 0.99]
CLIENTS = {"Vicinal, eight clients": 8, "Vicinal, one client": 1}


def say(text: str) -> None:
    print(f"serving: {text}", file=sys.stderr, flush=True)


def row(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def head(title: str, *cells: str) -> None:
    print(f"\n{title}\n")
    row(*cells)
    print("|---|" + "--:|" * (len(cells) - 1))


def middle(rounds: list[Report], field: str) -> float:
    return float(median(report[field] for report in rounds))


def figures(rounds: list[Report]) -> list[str]:
    whole = [f"{middle(rounds, field):,.0f}" for field in (CPU, "qps", "p99_us")]
    return [*whole, recalls.of_reports(rounds)]


def ratio(rounds: list[Report], others: list[Report]) -> str:
    """Returns the median of the pairs' ratios of CPU time, with the quartiles of many pairs."""
    ratios = [own[CPU] / other[CPU] for own, other in zip(rounds, others, strict=True)]
    if len(ratios) < 8:
        return f"{median(ratios):.2f}"
    low, half, high = quantiles(ratios, n=4)
    return f"{half:.2f} ({low:.2f} to {high:.2f})"


def at_goal(points: list[Point]) -> Point:
    """The CPU time at recall 0.95, between the two efforts around it. If none reaches that, the last point."""
    first = next((at for at, point in enumerate(points) if point.recall >= ASKED), None)
    if not first:
        return points[-1 if first is None else 0]
    below, above = points[first - 1 : first + 1]
    share = (ASKED - below.recall) / (above.recall - below.recall)
    return Point(below.cpu_us + share * (above.cpu_us - below.cpu_us), above.recall)


class Run:
    """The measurements of one set."""

    def __init__(self, options: argparse.Namespace, files: Files, servers: list[Server]) -> None:
        self.options, self.files, self.servers = options, files, servers
        self.name, self.new = files.folder.name, servers[0]
        # The CPU µs and the recall of each search.
        self.own: dict[str, tuple[float, float]] = {}
        # For each system and search, a point for each effort or requested recall.
        self.curves: dict[str, dict[str, list[Point]]] = {}
        # Until the rows were indexed, for each server.
        self.load_seconds: list[float] = []

    def load(self) -> None:
        titles = ["s until indexed", "cores busy", "CPU s until merged", "resident MB", "at the peak"]
        head(f"{self.name}: the load", "program", *titles)
        for server, name in zip(self.servers, ["Vicinal", "OLD"], strict=False):
            say(f"loading {self.name} into {name}")
            load = server.load(server.import_words("sealed"))
            self.load_seconds.append(load.seconds)
            times = [f"{load.seconds:.1f}", f"{load.busy:.0%}", f"{load.cpu_seconds:.1f}"]
            row(name, *times, *(f"{server.megabytes(of):,.0f}" for of in ("VmRSS", "VmHWM")))

    def plain(self) -> None:
        """Without filters, in turn with the other program."""
        for server in self.servers:
            for case in UNFILTERED[:3]:
                server.search(case, self.options.warm / 3, "warm")
        titles = ["CPU µs", "searches/s", "p99 µs", "recall"]
        others = ["OLD: CPU µs", "OLD: recall", "CPU ÷ OLD"] if self.servers[1:] else []
        head(f"{self.name}: without a filter", "search", *titles, *others)
        for case in UNFILTERED:
            is_goal = case.k >= 10 and not case.columns
            rounds: list[list[Report]] = [[] for _ in self.servers]
            for _ in range(self.options.pairs if is_goal else self.options.rounds):
                for server, reports in zip(self.servers, rounds, strict=True):
                    reports.append(server.search(case, ROUND_SECONDS, "queries", "sealed"))
            old = [[*figures(of)[::3], ratio(rounds[0], of)] for of in rounds[1:]]
            row(case.name, *figures(rounds[0]), *(cell for cells in old for cell in cells))
            self.own[case.name] = middle(rounds[0], CPU), middle(rounds[0], "recall")

    def account(self) -> None:
        """Where the time of a search for ten rows goes."""
        accountant = Accountant(self.new, self.files)
        accountant.index_curve(ASKED)
        self.new.search(PLAIN, self.options.warm, "warm")
        rounds = [accountant.round(ROUND_SECONDS) for _ in range(self.options.pairs)]
        recall = median(of.recall for of in rounds)
        head(f"{self.name}: a search that finds {recall:.3f}", "part", "CPU µs", "share")
        for name in rounds[0].parts():
            micros = median(of.parts()[name] for of in rounds)
            share = median(of.parts()[name] / of.server for of in rounds)
            row(name, f"{micros:.1f}", f"{share:.2f}")

    def filters(self, title: str, cases: list[Case], state: str, warm_seconds: float) -> None:
        """Each round has all filters, and a search without one."""
        for case in cases:
            self.new.search(case, warm_seconds / len(cases), "warm")
        rounds: dict[Case, list[Report]] = {case: [] for case in [PLAIN, *cases]}
        for _ in range(self.options.rounds):
            for case, reports in rounds.items():
                reports.append(self.new.search(case, ROUND_SECONDS, "queries", state))
        described = self.new.run(self.new.program, "describe", "-c", "rows")
        segments = ", ".join(f"{it['rows']:,} {it['state']}" for it in described["segments"])
        titles = ["CPU µs", "searches/s", "p99 µs", "recall", "CPU ÷ unfiltered"]
        olds = self.servers[1:] if state == "sealed" else []
        titles += ["OLD: CPU µs" for _ in olds]
        head(f"{self.name}: {title}, with rows {segments}", "filter", *titles)
        for case, reports in rounds.items():
            old = [f"{it.slow_search(case, ROUND_SECONDS)[CPU]:,.0f}" for it in olds]
            row(case.name, *figures(reports), ratio(reports, rounds[PLAIN]), *old)
            if state == "sealed" and case not in SCATTERED:
                self.own.setdefault(case.name, (middle(reports, CPU), middle(reports, "recall")))

    def own_curves(self) -> None:
        """Each round has all requested recalls, with eight clients and with one."""
        cases = [replace(case, min_recall=recall) for case in CURVED for recall in RECALLS]
        for case in cases:
            self.new.search(case, self.options.warm / len(cases), "warm")
        rounds = {(system, case): list[Report]() for system in CLIENTS for case in cases}
        for _ in range(self.options.rounds):
            for (system, case), reports in rounds.items():
                clients = ["--clients", str(CLIENTS[system])]
                report = self.new.attempt(case, ROUND_SECONDS / 2, "queries", "sealed", *clients)
                reports.append(self.new.whole(case, report))
        for (system, case), reports in rounds.items():
            point = Point(middle(reports, CPU), middle(reports, "recall"))
            self.curves.setdefault(system, {}).setdefault(case.name, []).append(point)

    def show_curves(self) -> None:
        from plot import plot_curves

        head(f"{self.name}: recall at CPU µs", "system", *(case.name for case in CURVED))
        for system, curves in self.curves.items():
            cells = [[f"{it.recall:.3f} at {it.cpu_us:,.0f}" for it in curves[case.name]] for case in CURVED]
            row(system, *map("; ".join, cells))
        plot_curves(self.curves, self.name, self.files.folder / "curves.svg")

    def writes(self) -> None:
        """Rounds at rest, and then as long as rows are left to be written."""
        cases = [PLAIN, FILTERED[-1]]
        rest = [self.new.search(case, ROUND_SECONDS, "queries") for case in cases * 3]
        writer, busy = self.new.start_writing(), list[Report]()
        while writer.poll() is None and len(busy) < 12:
            busy += [self.new.search(case, ROUND_SECONDS / 2, "queries") for case in cases]
        if writer.poll():
            raise SystemExit("the writer failed")
        writer.terminate()
        writer.wait()
        titles = ["CPU µs", "searches/s", "p99 µs", "rate ÷ at rest"]
        head(f"{self.name}: while 1,000 rows a second are written", "search", *titles)
        for at, case in enumerate(cases):
            whole = [f"{middle(busy[at::2], field):,.0f}" for field in (CPU, "qps", "p99_us")]
            share = middle(busy[at::2], "qps") / middle(rest[at::2], "qps")
            row(case.name, *whole, f"{share:.2f}")

    def growing(self) -> None:
        self.new.run(self.new.program, *self.new.import_words("growing"))
        self.filters("beside growing rows", FILTERED, "growing", self.options.warm / 4)

    def peers(self, names: list[str]) -> None:
        from plot import plot

        found = {"Vicinal": self.own}
        goals = dict.fromkeys(self.own, ASKED)
        if "curves" in self.options.parts:
            goals |= {case.name: RECALLS[-1] for case in CURVED}
        for name in names:
            if name == "redis" and self.files.metric != "cosine":
                say(f"{self.name} is not for Redis, which has only cosine")
                continue
            say(f"{self.name} in {name}")
            line = [sys.executable, "-B", str(Path(__file__).with_name("peer.py")), name]
            if name == "milvus":
                line = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "-", *line]
            subprocess.run([*line, self.files.folder, json.dumps(goals)], stdout=sys.stderr, check=True)
            stored = json.loads((self.files.folder / f"{name}.json").read_text())
            curves = {case: [Point(*point) for point in points] for case, points in stored.items()}
            self.curves[PEERS[name]] = curves
            found[PEERS[name]] = {case: at_goal(points) for case, points in curves.items()}
        head(f"{self.name}: CPU µs at recall 0.95, and ÷ Vicinal", "search", *found)
        for case, (own, own_recall) in self.own.items():
            cells = [f"{own:,.0f}" + (f" (recall {own_recall:.3f})" if own_recall < 0.95 else "")]
            for cpu_us, recall in (of[case] for of in list(found.values())[1:]):
                short = f", recall {recall:.2f}" if recall < 0.95 else ""
                cells.append(f"{cpu_us:,.0f} ({cpu_us / own:.1f}{short})")
            row(case, *cells)
        head(f"{self.name}: the peers' loads", "peer", "s until indexed", "Vicinal's ÷ that")
        for name in filter(lambda name: PEERS[name] in found, names):
            seconds = float((self.files.folder / f"{name}.seconds").read_text())
            row(PEERS[name], f"{seconds:.1f}", f"{self.load_seconds[0] / seconds:.2f}")
        plot(found, self.name, self.files.folder / "peers.svg")


def measure(options: argparse.Namespace, files: Files) -> None:
    say(f"making the files of {files.folder.name}")
    files.make()
    programs = [options.program, *filter(None, [os.environ.get("OLD")])]
    with ExitStack() as stack:
        servers = []
        for program, name in zip(programs, ["new", "old"], strict=False):
            servers.append(Server(program, options.program, files, name))
            stack.callback(servers[-1].close)
        run = Run(options, files, servers)
        run.load()
        if "plain" in options.parts:
            run.plain()
        if "account" in options.parts:
            run.account()
        if "filters" in options.parts:
            run.filters("new filters", FILTERED, "sealed", options.warm)
        if "scattered" in options.parts:
            run.filters("scattered filters", SCATTERED, "sealed", options.warm)
        if "curves" in options.parts:
            run.own_curves()
        if "writes" in options.parts:
            run.writes()
        if "growing" in options.parts:
            run.growing()
    if peers := [name for name in PEERS if name in options.parts]:
        run.peers(peers)
    if "curves" in options.parts:
        run.show_curves()


def main() -> None:
    parser = argparse.ArgumentParser(prog="benches/searches/serving.sh")
    parser.add_argument("program", help=argparse.SUPPRESS)
    parser.add_argument("folder", type=Path, metavar="DIR")
    parser.add_argument("--sets", nargs="+", choices=list(METRICS), default=list(METRICS))
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--warm", type=float, default=60, help="seconds of other queries first")
    parser.add_argument("--pairs", type=int, default=15, help="rounds of k 10 and k 100")
    parser.add_argument("--rounds", type=int, default=3, help="rounds of the other searches")
    options = parser.parse_args()
    for name in options.sets:
        measure(options, Files(options.folder.resolve() / name))


if __name__ == "__main__":
    main()
