"""Runs all Rust tests, with their programs side by side. `make test` calls it.

cargo runs one test program after the other, so each program's last test leaves cores idle. nextest
starts a process for each test, which would build the shared fixtures again and again.
"""

import argparse
import json
import os
import random
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import dataclass
from pathlib import Path

CARGO_TEST = ["cargo", "test", "--workspace", "--locked"]
SLOW_SECONDS = 10.0
TIMED = re.compile(r"^test (.+?) \.\.\. (?:ok|FAILED) <([0-9.]+)s>$", re.MULTILINE)
SUMMARY = re.compile(r"^test result: .*$", re.MULTILINE)
# A server builds and merges at a low priority, which would leave it no time beside other tests. In a
# process that starts at the lowest priority, all threads are equal.
LOWEST_PRIORITY = ["nice", "-n", "19"]
# The program that tests those priorities. It starts a little lower than usual, as a server may.
PRIORITY_OF = {"vicinal_exec": ["nice", "-n", "3"]}
CORES = len(os.sched_getaffinity(0)) if sys.platform == "linux" else os.cpu_count() or 1


@dataclass(frozen=True)
class Program:
    """A command that runs tests."""

    name: str
    command: list[str]
    folder: Path
    variables: dict[str, str]


@dataclass(frozen=True)
class Outcome:
    """What a program printed, and how it ended."""

    program: Program
    code: int
    output: str
    seconds: float


def build() -> tuple[list[Program], Path]:
    """Compiles the tests. Returns their programs, largest first, and the folder of the build."""
    command = [*CARGO_TEST, "--no-run", "--message-format=json"]
    built = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    messages = [json.loads(line) for line in built.stdout.splitlines()]
    # cargo repeats the warnings of what it did not compile again.
    complaints = [m["message"]["rendered"] for m in messages if m["reason"] == "compiler-message"]
    if complaints or built.returncode != 0:
        sys.exit("".join(dict.fromkeys(complaints)) + "the tests have errors or warnings")
    tests = [m for m in messages if m["reason"] == "compiler-artifact" and m["profile"]["test"]]
    tests.sort(key=lambda m: ("test" not in m["target"]["kind"], -os.path.getsize(m["executable"])))
    # Tests wait for disks, timers and each other, so there are more threads than cores. The test
    # harness tells the time of each test only where it may use unstable options.
    flags = ["--test-threads=3", "--color=never", "-Zunstable-options", "--report-time"]
    programs = [
        Program(
            f"{m['target']['name']} ({m['target']['kind'][0]})",
            [*PRIORITY_OF.get(m["target"]["name"], LOWEST_PRIORITY), m["executable"], *flags],
            Path(m["manifest_path"]).parent,
            {"RUSTC_BOOTSTRAP": "1"},
        )
        for m in tests
    ]
    examples = [*LOWEST_PRIORITY, *CARGO_TEST, "--doc", "--no-fail-fast"]
    programs.append(Program("examples in docs", examples, Path(), {}))
    return programs, Path(tests[0]["executable"]).parents[1]


def run(program: Program, seeds: dict[str, str]) -> Outcome:
    began = time.monotonic()
    ended = subprocess.run(
        program.command,
        cwd=program.folder,
        env=os.environ | program.variables | seeds,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        check=False,
    )
    return Outcome(program, ended.returncode, ended.stdout, time.monotonic() - began)


def run_all(programs: list[Program], seeds: dict[str, str], times_file: Path) -> bool:
    """Prints each program's result as it ends, then the slow tests. Says whether all passed."""
    began = time.monotonic()
    times: list[tuple[float, str]] = []
    failed: list[str] = []
    with ThreadPoolExecutor(CORES) as pool:
        running = [pool.submit(run, program, seeds) for program in programs]
        for count, future in enumerate(as_completed(running), start=1):
            outcome = future.result()
            name = outcome.program.name
            print(f"[{count}/{len(programs)}] {name}: {outcome.seconds:.0f} s")
            if outcome.code == 0:
                print(*SUMMARY.findall(outcome.output), sep="\n", flush=True)
            else:
                print(outcome.output, f"{name} ended with {outcome.code}", sep="\n", flush=True)
                failed.append(name)
            times += [(float(s), f"{name} {test}") for test, s in TIMED.findall(outcome.output)]
    times.sort(reverse=True)
    times_file.write_text("".join(f"{seconds}\t{test}\n" for seconds, test in times))
    print(f"\ntests above {SLOW_SECONDS:.0f} s ({times_file} has all):")
    for seconds, test in times:
        if seconds > SLOW_SECONDS:
            print(f"{seconds:6.0f} s  {test}")
    verdict = f"FAILED: {', '.join(failed)}" if failed else "all passed"
    print(f"\n{verdict}, in {time.monotonic() - began:.0f} s", flush=True)
    return not failed


def repeat(programs: list[Program], rounds: int, times_file: Path) -> bool:
    """Runs all tests with new seeds, beside a process that keeps one core busy."""
    spin = f"import os\nwhile os.getppid() == {os.getpid()}: sum(range(100_000))"
    with subprocess.Popen([*LOWEST_PRIORITY, sys.executable, "-c", spin]) as busy:
        try:
            for number in range(1, rounds + 1):
                seed = str(random.randrange(1 << 32))
                seeds = {"PROPTEST_RNG_SEED": seed, "VICINAL_SIM_SEED": seed}
                again = " ".join(f"{name}={value}" for name, value in seeds.items())
                print(f"\nround {number} of {rounds}: {again} make test", flush=True)
                if not run_all(programs, seeds, times_file):
                    print(f"to see it again: {again} make test")
                    return False
        finally:
            busy.kill()
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--repeat", type=int, metavar="ROUNDS", help=repeat.__doc__)
    rounds = parser.parse_args().repeat
    if rounds is not None and rounds < 1:
        parser.error("give at least one round")
    programs, folder = build()
    times_file = folder / "test-seconds.tsv"
    passed = repeat(programs, rounds, times_file) if rounds else run_all(programs, {}, times_file)
    sys.exit(0 if passed else 1)


if __name__ == "__main__":
    main()
