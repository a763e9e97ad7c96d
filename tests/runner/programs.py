"""Compiles the tests, and says how each of their programs is run."""

import json
import os
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

CARGO_TEST = ["cargo", "test", "--workspace", "--locked"]
# A server builds and merges at a low priority, which would leave it no time beside other tests. In a
# process that starts at the lowest priority, all threads are equal.
LOWEST_PRIORITY = ["nice", "-n", "19"]
# The program that tests those priorities. It starts a little lower than usual, as a server may.
PRIORITY_OF = {"vicinal_exec": ["nice", "-n", "3"]}
# Tests wait for disks, timers and each other, so there are more threads than cores. The test
# harness tells the time of each test only where it may use unstable options.
FLAGS = ["--test-threads=3", "--color=never", "-Zunstable-options", "--report-time"]
# The modules, by program, whose clusters elect leaders by the real clock. On a busy machine such a
# cluster loses its quorum, so they run after all others.
REAL_TIMERS = {"e2e": ["cluster::"], "server": ["cluster::"], "milvus": ["failover::"]}


@dataclass(frozen=True)
class Program:
    """A command that runs tests."""

    name: str
    command: list[str]
    folder: Path
    # What cargo has built of that which it runs. The first is the program of the tests.
    executables: list[Path]
    runs_apart: bool = False


@dataclass(frozen=True)
class Build:
    """All programs, the largest first, and the folder of their profile."""

    programs: list[Program]
    folder: Path


def build() -> Build:
    """Compiles the tests, and exits if they have errors or warnings."""
    command = [*CARGO_TEST, "--no-run", "--message-format=json"]
    built = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    messages = [json.loads(line) for line in built.stdout.splitlines()]
    # cargo repeats the warnings of what it did not compile again.
    complaints = [m["message"]["rendered"] for m in messages if m["reason"] == "compiler-message"]
    if complaints or built.returncode != 0:
        sys.exit("".join(dict.fromkeys(complaints)) + "the tests have errors or warnings")
    artifacts = [m for m in messages if m["reason"] == "compiler-artifact"]
    tests = [m for m in artifacts if m["profile"]["test"]]
    tests.sort(key=lambda m: ("test" not in m["target"]["kind"], -os.path.getsize(m["executable"])))
    programs = [program for test in tests for program in programs_of(test, artifacts)]
    programs.append(examples_in_docs(artifacts))
    return Build(programs, folder_of_profile(artifacts))


def folder_of_profile(artifacts: list[dict[str, Any]]) -> Path:
    """cargo promises this folder as the place of binaries. Test programs lie anywhere beneath it."""
    server = next(m for m in artifacts if is_binary(m) and m["target"]["name"] == "vicinal")
    return Path(server["executable"]).parent


def programs_of(test: dict[str, Any], artifacts: list[dict[str, Any]]) -> list[Program]:
    """One program for an executable, or two if some of its tests run apart."""
    target = test["target"]["name"]
    kind = test["target"]["kind"][0]
    command = [*PRIORITY_OF.get(target, LOWEST_PRIORITY), test["executable"], *FLAGS]
    folder = Path(test["manifest_path"]).parent
    # Integration tests may start the binaries of their package.
    binaries = [
        Path(m["executable"])
        for m in artifacts
        if kind == "test" and m["package_id"] == test["package_id"] and is_binary(m)
    ]
    executables = [Path(test["executable"]), *binaries]
    modules = REAL_TIMERS.get(target, []) if kind == "test" else []
    others = [f"--skip={module}" for module in modules]
    programs = [Program(f"{target} ({kind})", command + others, folder, executables)]
    if modules:
        name = f"{target} (real timers)"
        programs.append(Program(name, command + modules, folder, executables, runs_apart=True))
    return programs


def is_binary(artifact: dict[str, Any]) -> bool:
    return artifact["target"]["kind"] == ["bin"] and not artifact["profile"]["test"]


def examples_in_docs(artifacts: list[dict[str, Any]]) -> Program:
    """cargo compiles these at each run, against the libraries of the tree."""
    libraries = [
        Path(m["filenames"][0])
        for m in artifacts
        if m["package_id"].startswith("path+") and m["target"]["kind"] == ["lib"]
    ]
    command = [*LOWEST_PRIORITY, *CARGO_TEST, "--doc", "--no-fail-fast"]
    return Program("examples in docs", command, Path(), sorted(libraries))
