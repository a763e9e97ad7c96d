"""Runs one program, and reads what became of its tests."""

import os
import re
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass

from runner.programs import Program

TIMED = re.compile(r"^test (\S+) \.\.\. (?:ok|FAILED) <([0-9.]+)s>$", re.MULTILINE)
ENDED = re.compile(r"\.\.\. (?:ok|FAILED)\b")
SUMMARY = re.compile(r"^test result: \w+\. (\d+) passed; (\d+) failed;", re.MULTILINE)
# See `skip` in tests/lib.rs.
SKIPPED = re.compile(r"^SKIPPED (\S+): (.*)$", re.MULTILINE)


@dataclass(frozen=True)
class Outcome:
    """What a program printed, how it ended, and what it cost with all processes that it started."""

    program: Program
    code: int
    output: str
    seconds: float
    cpu_seconds: float

    @property
    def skipped(self) -> dict[str, str]:
        """The tests that could not run, with their reasons. The harness takes them as passed."""
        return dict(SKIPPED.findall(self.output))

    @property
    def passed_count(self) -> int:
        return max(0, sum(int(n) for n, _ in SUMMARY.findall(self.output)) - len(self.skipped))

    @property
    def failed_count(self) -> int:
        """A program that was killed has no summary, and counts as one."""
        return max(sum(int(n) for _, n in SUMMARY.findall(self.output)), int(self.code != 0))

    @property
    def test_seconds(self) -> dict[str, float]:
        return {test: float(seconds) for test, seconds in TIMED.findall(self.output)}


def run(program: Program, seeds: dict[str, str], on_test_end: Callable[[], None]) -> Outcome:
    began = time.monotonic()
    # The harness needs this for its unstable options. cargo would compile everything again.
    unstable = {} if "cargo" in program.command else {"RUSTC_BOOTSTRAP": "1"}
    with subprocess.Popen(
        program.command,
        cwd=program.folder,
        env=os.environ | unstable | seeds,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
    ) as process:
        assert process.stdout is not None
        lines: list[str] = []
        for line in process.stdout:
            lines.append(line)
            if ENDED.search(line):
                on_test_end()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    cpu_seconds = usage.ru_utime + usage.ru_stime
    seconds = time.monotonic() - began
    return Outcome(program, process.returncode, "".join(lines), seconds, cpu_seconds)
