"""Sums up all that a program's result depends on, for `make test-changed`.

That is its command, its executables, the variables that tests read, and its data. Every file of the
tree is data of every program, except for two kinds. Rust and cargo's files are in the executables.
Documents and the clients are data only of a program whose own source names them.
"""

import hashlib
import os
from collections.abc import Iterator
from pathlib import Path

from runner.programs import Program

COMPILED = (".rs", "Cargo.toml", "Cargo.lock")
READ_BY_NAME = ("docs/", "clients/")
# These walk through the tree, and read Rust as text.
READ_ALL = ("tidy (test)", "vicinal_observe (lib)")
NOT_OURS = {".git", "target", "dist", "out", "node_modules", "__pycache__"}
# Data sets in the folder `data` have gigabytes.
HASHED_BYTES_MAX = 32 << 20
# The beginnings of the names of the variables that tests read.
VARIABLES = ("VICINAL_", "PROPTEST_", "CLUSTER_", "SEED", "BINARY", "OLD", "UPDATE")


class Inputs:
    """The files of the tree, as they were when this was made."""

    def __init__(self) -> None:
        self._digests = {path.as_posix(): digest_of(path) for path in tree_files()}

    def digest(self, program: Program) -> str:
        variables = sorted(item for item in os.environ.items() if item[0].startswith(VARIABLES))
        # cargo writes an executable only when its code has changed.
        given = [Path(os.environ[name]) for name in ("BINARY", "OLD") if name in os.environ]
        stamps = [stamp_of(path) for path in [*program.executables, *given]]
        source = source_of(program)
        data = [item for item in self._digests.items() if is_data(item[0], program, source)]
        everything = (program.command, variables, stamps, data)
        return hashlib.sha256(repr(everything).encode()).hexdigest()


def is_data(path: str, program: Program, source: str) -> bool:
    if program.name in READ_ALL:
        return True
    if path.endswith(COMPILED):
        return False
    if path.startswith(READ_BY_NAME) or path.endswith(".md"):
        # A bare name such as README.md counts only as the end of a path.
        return (path if "/" in path else f"/{path}") in source
    return True


def tree_files() -> Iterator[Path]:
    for folder, folders, files in os.walk("."):
        folders[:] = sorted(name for name in folders if is_ours(Path(folder, name)))
        yield from (Path(folder, name) for name in sorted(files) if Path(folder, name).is_file())


def is_ours(folder: Path) -> bool:
    return folder.name not in NOT_OURS and not (folder / "CACHEDIR.TAG").exists()


def digest_of(path: Path) -> str:
    if path.stat().st_size > HASHED_BYTES_MAX:
        return stamp_of(path)
    return hashlib.sha256(path.read_bytes()).hexdigest()


def stamp_of(path: Path) -> str:
    if not path.exists():
        return f"{path} is missing"
    status = path.stat()
    return f"{path} {status.st_size} {status.st_mtime_ns}"


def source_of(program: Program) -> str:
    """The Rust of a program's own crate, by the list of files that the compiler has left."""
    listing = program.executables[0].with_suffix(".d")
    lines = listing.read_text().splitlines() if listing.exists() else []
    paths = [line[:-1].replace("\\ ", " ") for line in lines if line.endswith(".rs:")]
    return "".join(Path(path).read_text() for path in paths)
