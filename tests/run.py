"""Runs the Rust tests, with their programs side by side. `make test` and `make test-changed` call it.

cargo runs one test program after the other, so each program's last test leaves cores idle. nextest
starts a process for each test, which would build the shared fixtures again and again.
"""

import argparse
import fcntl
import os
import random
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from pathlib import Path

from runner.inputs import Inputs
from runner.outcome import SKIPPED, Outcome, run
from runner.programs import LOWEST_PRIORITY, Build, Program, build
from runner.record import Record

SLOW_SECONDS = 10.0
SLOW_TESTS_SHOWN = 20
PROGRESS_SECONDS = 30.0
CORES = len(os.sched_getaffinity(0)) if sys.platform == "linux" else os.cpu_count() or 1


class Round:
    """One run of some programs."""

    def __init__(self, programs: list[Program], folder: Path, seeds: dict[str, str]) -> None:
        self.programs = programs
        self.folder = folder
        self.seeds = seeds
        self.began = time.monotonic()
        self.ended_count = 0

    def outcomes(self) -> Iterator[Outcome]:
        """Runs the programs, and yields each outcome when it is known."""
        yield from self.side_by_side([of for of in self.programs if not of.runs_apart], CORES)
        apart = [program for program in self.programs if program.runs_apart]
        if not apart:
            return
        # Other work that keeps the cores busy holds this lock, as .ci/run does for its other checks.
        with (self.folder / "busy.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield from self.side_by_side(apart, 1)

    def side_by_side(self, programs: list[Program], at_once: int) -> Iterator[Outcome]:
        with ThreadPoolExecutor(at_once) as pool:
            running = {pool.submit(run, of, self.seeds, self.count_test) for of in programs}
            while running:
                ended, running = wait(running, PROGRESS_SECONDS, FIRST_COMPLETED)
                yield from (future.result() for future in ended)
                if not ended:
                    progress = f"{self.ended_count} tests have ended"
                    print(f"... {progress}, after {self.seconds():.0f} s", flush=True)

    def count_test(self) -> None:
        self.ended_count += 1

    def seconds(self) -> float:
        return time.monotonic() - self.began


def run_all(built: Build, seeds: dict[str, str], *, only_changed: bool) -> bool:
    """Prints each program's result as it ends, and then a summary. Says whether all passed."""
    record = Record(built.folder)
    inputs = Inputs()
    digests = {of.name: inputs.digest(of) + "".join(seeds.values()) for of in built.programs}
    unchanged = [
        name for name, digest in digests.items() if only_changed and record.has_passed(name, digest)
    ]
    programs = [program for program in built.programs if program.name not in unchanged]
    say_duration(programs, record)
    this_round = Round(programs, built.folder, seeds)
    outcomes: list[Outcome] = []
    for outcome in this_round.outcomes():
        outcomes.append(outcome)
        record.note(outcome, digests[outcome.program.name])
        say_outcome(outcome, f"[{len(outcomes)}/{len(programs)}]")
    say_slow_tests(outcomes, built.folder / "test-seconds.tsv")
    if unchanged:
        count = sum(record.entries[name].passed_count for name in unchanged)
        print(f"\nnot run, since they have passed with the same inputs: {count} tests of")
        print(", ".join(unchanged))
    return say_verdict(outcomes, this_round.seconds())


def say_duration(programs: list[Program], record: Record) -> None:
    known = [record.entries[of.name] for of in programs if of.name in record.entries]
    cost = ""
    if len(known) == len(programs):
        cost = f"; last time they took {sum(of.cpu_seconds for of in known):.0f} s of CPU time"
    print(f"running {len(programs)} test programs on {CORES} cores{cost}", flush=True)


def say_outcome(outcome: Outcome, place: str) -> None:
    name = outcome.program.name
    if outcome.code != 0:
        # The verdict lists the skipped tests, and .ci/run counts its lines.
        print(SKIPPED.sub("", outcome.output), f"{name} ended with {outcome.code}", sep="\n")
    times = f"{outcome.seconds:.0f} s, {outcome.cpu_seconds:.0f} s of CPU time"
    print(f"{place} {name}: {counts([outcome])}; {times}", flush=True)


def say_slow_tests(outcomes: list[Outcome], times_file: Path) -> None:
    times = [
        (seconds, f"{outcome.program.name} {test}")
        for outcome in outcomes
        for test, seconds in outcome.test_seconds.items()
    ]
    times.sort(reverse=True)
    times_file.write_text("".join(f"{seconds}\t{test}\n" for seconds, test in times))
    slow = [f"{seconds:6.0f} s  {test}" for seconds, test in times if seconds > SLOW_SECONDS]
    if slow:
        heading = f"\nthe slowest of {len(slow)} tests above {SLOW_SECONDS:.0f} s ({times_file} has all):"
        print(heading, *slow[:SLOW_TESTS_SHOWN], sep="\n")


def say_verdict(outcomes: list[Outcome], seconds: float) -> bool:
    print()
    for outcome in outcomes:
        for test, reason in outcome.skipped.items():
            print(f"SKIPPED {outcome.program.name} {test}: {reason}")
    failed = [outcome.program.name for outcome in outcomes if outcome.code != 0]
    if failed:
        print(f"FAILED: {', '.join(failed)}")
    cpu_seconds = sum(outcome.cpu_seconds for outcome in outcomes)
    print(f"the tests ran for {seconds:.0f} s, with {cpu_seconds:.0f} s of CPU time")
    print(f"tests: {counts(outcomes)}", flush=True)
    return not failed


def counts(outcomes: list[Outcome]) -> str:
    passed = sum(outcome.passed_count for outcome in outcomes)
    failed = sum(outcome.failed_count for outcome in outcomes)
    skipped = sum(len(outcome.skipped) for outcome in outcomes)
    return f"{passed} passed, {failed} failed, {skipped} skipped"


def repeat(built: Build, rounds: int) -> bool:
    """Runs all tests with new seeds, beside a process that keeps one core busy."""
    spin = f"import os\nwhile os.getppid() == {os.getpid()}: sum(range(100_000))"
    with subprocess.Popen([*LOWEST_PRIORITY, sys.executable, "-c", spin]) as busy:
        try:
            for number in range(1, rounds + 1):
                seed = str(random.randrange(1 << 32))
                seeds = {"PROPTEST_RNG_SEED": seed, "VICINAL_SIM_SEED": seed}
                again = " ".join(f"{name}={value}" for name, value in seeds.items())
                print(f"\nround {number} of {rounds}: {again} make test ONE_IN=1", flush=True)
                if not run_all(built, seeds, only_changed=False):
                    print(f"to see it again: {again} make test ONE_IN=1")
                    return False
        finally:
            busy.kill()
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--repeat", type=int, metavar="ROUNDS", help=repeat.__doc__)
    choice.add_argument(
        "--changed",
        action="store_true",
        help="Leaves out the programs that have passed with the same inputs.",
    )
    choice.add_argument("--build", action="store_true", help="Only compiles and lints.")
    options = parser.parse_args()
    if options.repeat is not None and options.repeat < 1:
        parser.error("give at least one round")
    # Ctrl-C reaches the programs too. The pool must not then start those that wait.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    built = build()
    if options.repeat:
        sys.exit(not repeat(built, options.repeat))
    if not options.build:
        sys.exit(not run_all(built, {}, only_changed=options.changed))


if __name__ == "__main__":
    main()
