"""Holds a server against the goals for recall and its cost. See benches/searches/recall.sh."""

import argparse
import os
import signal
import statistics
import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import product
from pathlib import Path

import verdicts
from asking import FILTERS, K_MAX, Answers, Asker, Cell, Work
from running import Json, Running
from stores import LAYOUTS, Store, note
from verdicts import Sheet
from workloads import RECIPES, Workload

# A server has settled after so many queries of a kind.
SETTLING_QUERIES = 1_000
BOUNDED_SHARE_MIN = 0.9
# So many queries of a cell are explained after its searches, for the table alone.
EXPLAINED_QUERIES = 40


@dataclass(frozen=True)
class Trial:
    """The parts, for one set in one layout."""

    args: argparse.Namespace
    sheet: Sheet
    asker: Asker
    # `this`, and `old` if there is one.
    sides: dict[str, Store]

    def kinds(self) -> list[str]:
        known = self.asker.workload.kinds
        return [kind for kind in self.args.kinds or known if kind in known]

    def cells(self) -> list[Cell]:
        grid = product(self.kinds(), self.args.filters, self.args.k, self.args.recalls)
        return [Cell(*values) for values in grid]

    def first(self) -> None:
        """The first queries of a kind"""
        for cell, state, side in product(self.cells(), self.args.servers, self.sides):
            places = self.asker.places(cell.kind)[: self.args.queries]
            with self.sides[side].started(state) as server:
                answers = self.asker.search(server, cell, places)
                line = {"server": state} | self.figures(server, cell, answers)
            self.record(side, line, verdicts.misses(cell, answers))

    def settled(self) -> None:
        """After 1,000 queries of a kind"""
        for cell, side in product(self.cells(), self.sides):
            with self.sides[side].started("new") as server:
                answers = self.asker.search(server, cell, self.settle(server, cell))
                line = self.figures(server, cell, answers)
            misses = verdicts.misses(cell, answers)
            if (answers.bounds > 0).mean() < BOUNDED_SHARE_MIN:
                misses.append("bounded")
            self.record(side, line, misses)

    def one(self) -> None:
        """Searches for one row, by all queries of a kind"""
        grid = product(self.kinds(), self.args.recalls, self.args.servers, self.sides)
        # Under the inner product, a row need not be nearest to itself.
        finds_itself = self.asker.workload.metric != "ip" and not self.asker.deleted
        for kind, recall, state, side in grid:
            cell = Cell(kind, k=1, recall=recall)
            with self.sides[side].started(state) as server:
                answers = self.asker.search(server, cell, self.asker.places(kind))
                line = {"server": state} | self.figures(server, cell, answers)
            misses = verdicts.misses(cell, answers)
            if answers.found.mean() < recall - 2 * verdicts.error(answers.found):
                misses.append("one row")
            if kind == "own" and finds_itself and (lost := (answers.found == 0).sum()):
                misses.append(f"{lost} stored rows")
            self.record(side, line, misses)

    def work(self) -> None:
        """Work beside that of a new server of the old program"""
        goals = {Cell("like"): 1.2}
        if "ood" in self.asker.workload.kinds:
            goals |= {Cell("ood"): 2.0, Cell("like", "against", 100): 0.7}
        for cell, ratio_max in goals.items():
            old = self.work_of("old", cell, "new")
            for state in self.args.servers if cell == Cell("like") else ["settled"]:
                this = self.work_of("this", cell, state)
                name = f"{cell.kind}, {cell.filter}, k {cell.k}, {state}"
                if cell.filter == "none" and old.vertices:
                    vertices = {"old": old.vertices, "this": this.vertices}
                    self.compare(f"{name}: vertices", vertices, at_most=ratio_max)
                totals = {"old": old.total, "this": this.total}
                self.compare(f"{name}: work", totals, at_most=ratio_max)

    def load(self) -> None:
        """The server's CPU time for a load, until it rests"""
        seconds = {
            side: note(replace(store, loader=store.program, reuses=False).loaded())["cpu_s"]
            for side, store in self.sides.items()
        }
        self.compare("seconds", seconds, at_most=1.15)

    def cpu(self) -> None:
        """The server's CPU time for a query like the rows"""
        early: dict[str, list[float]] = {side: [] for side in self.sides}
        late: dict[str, list[float]] = {side: [] for side in self.sides}
        seconds = self.args.seconds
        rate = ["--rate", self.args.rate] if self.args.rate else []
        for _, side in product(range(self.args.rounds), self.sides):
            with self.sides[side].started("new") as server:
                server.rest()
                early[side].append(self.press(server, seconds, *rate)["server_cpu_us_per_query"])
                self.press(server, 5 * seconds, *rate)
                late[side].append(self.press(server, seconds, *rate)["server_cpu_us_per_query"])
        self.compare(f"µs in the first {seconds:g} s", medians(early), at_most=1.2)
        self.compare(f"µs after {6 * seconds:g} s", medians(late), at_most=1.2)

    def upgrade(self) -> None:
        """Queries like the rows, on the files in which the old program has learned"""
        rates: dict[str, list[float]] = {side: [] for side in self.sides}
        seconds = 6 * self.args.seconds
        for _, side in product(range(self.args.rounds), self.sides):
            with self.sides[side].started_on(self.sides["old"].taught()) as server:
                rates[side].append(self.press(server, seconds)["qps"])
        self.compare(f"queries a second in the first {seconds:g} s", medians(rates), at_least=0.5)

    def held_out(self, cell: Cell) -> range:
        places = self.asker.places(cell.kind)
        return places[-min(self.args.queries, len(places) // 2) :]

    def settle(self, server: Running, cell: Cell) -> range:
        """Teaches a server a kind. Returns the queries that it has not seen."""
        unseen = self.held_out(cell)
        self.asker.teach(server, [cell], range(unseen.start), SETTLING_QUERIES)
        return unseen

    def work_of(self, side: str, cell: Cell, state: str) -> Work:
        with self.sides[side].started("new" if state == "settled" else state) as server:
            places = self.settle(server, cell) if state == "settled" else self.held_out(cell)
            return self.asker.work(server, cell, places)

    def press(self, server: Running, seconds: float, *flags: object) -> Json:
        """Both servers have the same client."""
        words = ["bench", "load", "--query", self.asker.workload.path("like"), "--clients", 4]
        report = server.command(self.sides["old"].program, *words, "--seconds", seconds, *flags)
        if report["errors"]:
            raise SystemExit(f"searches failed: {report['errors']}; see {server.log}")
        return report

    def figures(self, server: Running, cell: Cell, answers: Answers) -> dict[str, str]:
        work = self.asker.work(server, cell, self.held_out(cell)[:EXPLAINED_QUERIES])
        counts = {"vertices": f"{work.vertices:,.0f}", "all work": f"{work.total:,.0f}"}
        return verdicts.figures(cell, answers) | counts

    def record(self, side: str, line: dict[str, str], misses: list[str]) -> None:
        line = {"program": side} | line
        if side == "this":
            self.sheet.judge(line, misses)
        else:
            self.sheet.show(line, f"(misses {', '.join(misses)})" if misses else "(holds)")

    def compare(
        self,
        name: str,
        values: dict[str, float],
        *,
        at_most: float = float("inf"),
        at_least: float = 0,
    ) -> None:
        ratio = values["this"] / values["old"]
        line = {"measure": name} | {side: f"{value:,.1f}" for side, value in values.items()}
        line |= {"ratio": f"{ratio:.2f}", "goal": f"≥ {at_least}" if at_least else f"≤ {at_most}"}
        self.sheet.judge(line, [] if at_least <= ratio <= at_most else ["the goal"])


COMPARISONS = [Trial.work, Trial.load, Trial.cpu, Trial.upgrade]
PARTS: dict[str, Callable[[Trial], None]] = {
    part.__name__: part for part in [Trial.first, Trial.settled, Trial.one, *COMPARISONS]
}


def medians(rounds: dict[str, list[float]]) -> dict[str, float]:
    return {side: statistics.median(values) for side, values in rounds.items()}


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "benches/searches/recall.sh", formatter_class=argparse.ArgumentDefaultsHelpFormatter
    )
    add = parser.add_argument
    add("vicinal", help=argparse.SUPPRESS)
    add("home", type=Path, metavar="DIR")
    add("--parts", nargs="*", choices=PARTS, default=["first"], help="none: only load")
    add("--sets", nargs="+", choices=RECIPES, default=["manual"], help="the rows")
    add("--layouts", nargs="+", choices=LAYOUTS, default=["one"], help="the segments")
    add("--indexes", nargs="+", default=["AUTO"], help="such as IVF_RABITQ or HNSW,codes=sq8")
    add("--deleted", nargs="+", type=float, default=[0], help="shares of the rows")
    add("--servers", nargs="+", choices=["new", "taught"], default=["new", "taught"], help="states")
    add("--kinds", nargs="+", help="of queries; otherwise all that a set has")
    add("--filters", nargs="+", choices=FILTERS, default=["none"], help="of the searches")
    add("--k", nargs="+", type=int, default=[10], help=f"up to {K_MAX}")
    add("--recalls", nargs="+", type=float, default=[0.95], help="that are asked for")
    add("--queries", type=int, default=200, help="that are judged in a line")
    add("--seconds", type=float, default=10, help="of a timing; six of them stand for a minute")
    add("--rounds", type=int, default=1, help="of timings in turns, whose medians count")
    add("--rate", type=int, help="queries a second in the part cpu; otherwise as many as possible")
    add("--settings", nargs="+", default=[], metavar="KEY=VALUE", help="of both servers")
    add("--reuse", action="store_true", help="the directories of an earlier build at this path")
    add("--loaded-by-old", action="store_true", help="serve the files that OLD has loaded")
    add("--only-this", action="store_true", help="run OLD only where a goal compares with it")
    args = parser.parse_args()
    args.old = os.environ.get("OLD")
    if not args.old and (
        args.loaded_by_old or any(PARTS[part] in COMPARISONS for part in args.parts)
    ):
        parser.error("this selection needs another release: set OLD=$(benches/baseline.sh)")
    if not all(1 <= k <= K_MAX for k in args.k):
        parser.error(f"--k is from 1 to {K_MAX}")
    if not all(0 <= share < 1 for share in args.deleted):
        parser.error("--deleted is at least 0, and below 1")
    if min(args.queries, args.rounds, args.seconds) <= 0:
        parser.error("--queries, --rounds and --seconds are above 0")
    if not all("=" in setting for setting in args.settings):
        parser.error("--settings are written like search.profile_machine=true")
    return args


def run_parts(args: argparse.Namespace, sheet: Sheet, this: Store) -> None:
    sides = {"this": this}
    if args.old:
        old = os.path.realpath(args.old)
        sides = {"old": replace(this, program=old, loader=old)} | sides
    workload = this.asker.workload
    indexes = "; ".join(note(this.loaded())["indexes"])
    print(f"\n## {workload.name}, layout {this.layout}, {this.asker.deleted:.0%} deleted\n")
    print(f"{len(workload.rows):,} rows in {indexes}", flush=True)
    for part in (PARTS[name] for name in args.parts):
        sheet.begin(f"### {part.__doc__}")
        is_alone = args.only_this and part not in COMPARISONS
        part(Trial(args, sheet, this.asker, {"this": this} if is_alone else sides))


def main() -> int:
    args = arguments()
    # Servers and copies go with the script.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("recall: terminated"))
    workloads = [Workload(args.home.resolve(), name) for name in args.sets]
    known = {kind for workload in workloads for kind in workload.kinds}
    if unknown := set(args.kinds or ()) - known:
        raise SystemExit(f"these sets have the kinds {sorted(known)}, and not {sorted(unknown)}")
    sheet = Sheet()
    for workload, layout, index, deleted in product(
        workloads, args.layouts, args.indexes, args.deleted
    ):
        this = Store(
            asker=Asker(workload, deleted),
            layout=layout,
            index=index,
            settings=dict(setting.split("=", 1) for setting in args.settings),
            program=os.path.realpath(args.vicinal),
            loader=os.path.realpath(args.old if args.loaded_by_old else args.vicinal),
            reuses=args.reuse,
        )
        run_parts(args, sheet, this)
    print(f"\n{sheet.missed} of {sheet.judged} lines miss a goal.")
    return 1 if sheet.missed else 0


if __name__ == "__main__":
    sys.exit(main())
