"""Data directories that a program has loaded or learned in. Each measurement takes a copy."""

import hashlib
import json
import os
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
from asking import Asker, Cell
from running import Json, Running, serve
from sets import Array, shuffled

# The sealed segments of each layout. `default` leaves them to the server.
SEGMENTS = {"one": 1, "four": 4, "sorted": 4, "shards": 2, "far": 4}
LAYOUTS = [*SEGMENTS, "default"]
# The layouts with growing rows, and the share of these.
GROWING = {"four": 0.05, "sorted": 0.05, "far": 0.05}
NEVER_SEALED = {"max_rows": 2**24, "max_bytes": 2**32, "max_interval_s": 365 * 86_400}
# Merges begin twenty seconds after the last write.
MERGE_SECONDS = 22
LESSON_COUNT = 2_000
LESSONS = [
    *[Cell("lessons")] * 4,
    *(Cell("lessons", name) for name in ("random", "with", "against")),
    *(Cell("lessons", k=k) for k in (1, 100)),
]


@dataclass(frozen=True)
class Store:
    """A set in one layout, served by one program."""

    asker: Asker
    layout: str
    # As in `HNSW,codes=sq8`.
    index: str
    settings: dict[str, str]
    program: str
    loader: str
    # Whether directories are used that an earlier build of the program has made.
    reuses: bool

    @contextmanager
    def started(self, state: str) -> Iterator[Running]:
        """A server on a copy of the directory, which is `new` or `taught`."""
        with self.started_on(self.taught() if state == "taught" else self.thinned()) as server:
            yield server

    @contextmanager
    def started_on(self, kept: Path) -> Iterator[Running]:
        with tempfile.TemporaryDirectory(dir=kept.parent) as scratch:
            folder = shutil.copytree(kept / "data", Path(scratch) / "data")
            with self.serve(folder) as server:
                self.check_layout(server)
                yield server
                self.check_layout(server)

    def loaded(self) -> Path:
        return replace(self, program=self.loader).kept("loaded", None, self.load)

    def thinned(self) -> Path:
        if not self.asker.deleted:
            return self.loaded()
        step = f"deleted{self.asker.deleted:g}"
        return replace(self, program=self.loader).kept(step, self.loaded(), self.delete)

    def taught(self) -> Path:
        def teach(server: Running) -> None:
            self.asker.teach(server, LESSONS, self.asker.places("lessons"), LESSON_COUNT)

        return self.kept("taught", self.thinned(), teach)

    def kept(self, step: str, source: Path | None, work: Callable[[Running], None]) -> Path:
        """The directory that some work makes of another. It is made anew if its inputs change."""
        identity = json.dumps([self.program, self.index, self.settings, source and source.name])
        name = f"{self.layout}-{step}-{hashlib.sha256(identity.encode()).hexdigest()[:8]}"
        folder = self.asker.workload.folder / "stores" / name
        inputs = {"built": Path(self.program).stat().st_mtime_ns, "source": source and note(source)}
        if (folder / "note.json").exists() and (self.reuses or note(folder)["inputs"] == inputs):
            return folder
        print(f"recall: making {folder} with {self.program}", file=sys.stderr)
        if folder.exists():
            shutil.rmtree(folder)
        folder.mkdir(parents=True)
        if source:
            shutil.copytree(source / "data", folder / "data")
        with self.serve(folder / "data") as server:
            work(server)
            self.check_layout(server)
            facts = {"program": self.program, "inputs": inputs, "cpu_s": server.cpu_seconds()}
            indexes = [index for segment in segments(server) for index in segment["indexes"]]
            names = {index["index"] for index in indexes if index["column"] == "vector"}
            facts["indexes"] = sorted(names)
        (folder / "note.json").write_text(json.dumps(facts))
        return folder

    def serve(self, folder: Path) -> AbstractContextManager[Running]:
        """A fixed layout is planned as on a typical machine, so that its counts can be repeated."""
        fixed = {"flush.compaction": "false", "search.profile_machine": "false"}
        if self.layout == "far":
            # The store is copied with the directory.
            (folder / "bucket").mkdir(parents=True, exist_ok=True)
            fixed |= {"tiering.store": str(folder / "bucket"), "tiering.l2_bytes": str(2**26)}
        settings = (fixed if self.layout in SEGMENTS else {}) | self.settings
        log = self.asker.workload.folder / f"server-{os.getpid()}.log"
        return serve(self.program, folder, settings, log)

    def declaration(self) -> Json:
        workload = self.asker.workload
        kind, *options = self.index.split(",")
        index: Json = {"kind": kind}
        for key, _, text in (option.partition("=") for option in options):
            index[key] = int(text) if text.isdigit() else text
        vector = {"name": "vector", "dimension": workload.rows.shape[1], "metric": workload.metric}
        return {
            "vectors": [vector | {"index": index}],
            "columns": [{"name": name, "type": "int64"} for name in ("category", "draw")],
            "shards": SEGMENTS["shards"] if self.layout == "shards" else 1,
            "tier": "far" if self.layout == "far" else "near",
            "segments": NEVER_SEALED if self.layout in SEGMENTS else {},
        }

    def load(self, server: Running) -> None:
        server.call("PUT", body=self.declaration())
        ids = np.arange(len(self.asker.workload.rows))
        if self.layout in GROWING:
            growing, sealed = np.split(shuffled(ids), [round(len(ids) * GROWING[self.layout])])
            if self.layout == "sorted":
                sealed = sealed[np.argsort(self.asker.workload.categories[sealed], kind="stable")]
            for part in np.array_split(sealed, SEGMENTS[self.layout]):
                self.write(server, part, "--wait-indexed")
            self.write(server, growing)
        else:
            self.write(server, ids, "--wait-indexed")
        self.await_merges(server)

    def write(self, server: Running, ids: Array, *flags: str) -> None:
        workload = self.asker.workload
        with tempfile.TemporaryDirectory(dir=workload.folder) as scratch:
            vectors = Path(scratch) / "vectors.npy"
            columns = Path(scratch) / "columns.csv"
            np.save(vectors, workload.rows[ids])
            values = np.column_stack([ids, workload.categories[ids], self.asker.draws[ids]])
            np.savetxt(columns, values, "%d", ",", header="id,category,draw", comments="")
            server.command(self.loader, "import", vectors, "--columns", columns, *flags)

    def delete(self, server: Running) -> None:
        ids = np.flatnonzero(~self.asker.is_live).tolist()
        for at in range(0, len(ids), 10_000):
            server.call("POST", "delete", {"ids": ids[at : at + 10_000]})
        self.await_merges(server)

    def await_merges(self, server: Running) -> None:
        if self.layout in SEGMENTS:
            server.rest()
        else:
            server.rest(MERGE_SECONDS)

    def check_layout(self, server: Running) -> None:
        if self.layout not in SEGMENTS:
            return
        wanted = ["SEGMENT_STATE_SEALED"] * SEGMENTS[self.layout]
        wanted += ["SEGMENT_STATE_GROWING"] * (self.layout in GROWING)
        states = [segment["state"] for segment in segments(server)]
        if states != wanted:
            raise SystemExit(
                f"the layout {self.layout} needs {wanted}, and the server has {states}"
            )


def note(kept: Path) -> Json:
    """How a directory was made."""
    facts: Json = json.loads((kept / "note.json").read_text())
    return facts


def segments(server: Running) -> list[Json]:
    return [segment for segment in server.call("GET")["segments"] if segment["rows"]]
