"""Moves a data directory between two servers: move_directory.py PROGRAM OTHER_COMMAND...

Each builds every kind of index, leaves writes in its log, and is killed. The next must have the same
rows and give the same answers, from the same files. PROGRAM is also the client.
"""

import json
import os
import random
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

ROWS, LOGGED_ROWS, DIMENSION, QUERIES = 1_200, 50, 40, 5
KINDS = ["IVF_FLAT", "IVF_SQ8", "IVF_PQ", "IVF_RABITQ", "SCANN"]
INDEXES = (
    {kind.lower(): {"kind": kind} for kind in KINDS}
    | {f"hnsw_{it}": {"kind": "HNSW", "codes": it} for it in ["none", "sq8", "sq4", "rabitq", "inlined"]}
    | {"flat": {"kind": "FLAT", "codes": "sq8"}, "paged": {"kind": "HNSW", "layout": "paged"}}
)
WORDS = [first + second + third for first in "bdgk" for second in "aiö" for third in "lnt"]
# CPUs add floats in different orders, so a search may take another turn at a near tie.
SHARED_HITS_MIN = 0.95
SCORE_ERROR_MAX = 1e-4


@dataclass(frozen=True)
class Answers:
    rows: list[str]
    scores: dict[str, dict[tuple[int, int], float]]
    """For each way to search, by query and id."""


@dataclass(frozen=True)
class Server:
    folder: Path
    address: str

    def run(self, *line: object) -> str:
        command = [sys.argv[1], *map(str, line), "--address", self.address]
        done = subprocess.run(command, text=True, capture_output=True, check=False)
        assert done.returncode == 0, (line, done.stderr)
        return done.stdout

    def fill(self, name: str, index: dict[str, str]) -> None:
        vector = {"name": "vector", "dimension": DIMENSION, "metric": "l2", "index": index}
        columns = [{"name": "title", "type": "string"}, {"name": "price", "type": "int64", "index": "sorted"}]
        texts = [{"name": "text", "columns": {"title": 1}}]
        file = self.folder / "collection.yaml"
        file.write_text(json.dumps({"collection": name, "vectors": [vector], "columns": columns, "texts": texts}))
        self.run("apply", "--file", file)
        self.load(name, range(ROWS))
        self.run("flush", "-c", name, "--wait-indexed")
        self.load(name, range(ROWS, ROWS + LOGGED_ROWS))
        self.run("delete", "-c", name, 100, ROWS)

    def load(self, name: str, ids: range) -> None:
        file = self.folder / "rows.jsonl"
        file.write_text("".join(json.dumps(row(number)) + "\n" for number in ids))
        self.run("import", "-c", name, file)

    def answers(self, name: str) -> Answers:
        scores: dict[str, dict[tuple[int, int], float]] = {}
        for query in range(QUERIES):
            ways = {
                "vector": ["--id", str(query), "--effort", "16"],
                "filter": ["--id", str(query), "--exact", "--filter", "price < 0"],
                "words": ["--text", WORDS[query]],
            }
            for way, flags in ways.items():
                for line in self.run("search", "-c", name, "--json", *flags).splitlines():
                    hit = json.loads(line)
                    scores.setdefault(way, {})[query, hit["id"]] = hit["score"]
        rows = sorted(self.run("export", "-c", name, "-", "--format", "jsonl").splitlines())
        assert len(rows) == ROWS + LOGGED_ROWS - 2, (name, len(rows))
        assert [len(hits) for hits in scores.values()] == [10 * QUERIES] * 3, (name, scores)
        return Answers(rows, scores)


def row(number: int) -> dict[str, object]:
    draw, centre = random.Random(number), random.Random(number % 20)
    vector = [round(centre.random() + draw.gauss(0, 0.2), 3) for _ in range(DIMENSION)]
    title = " ".join(draw.choices(WORDS, k=draw.randint(3, 12)))
    return {"id": number, "vector": vector, "title": title, "price": draw.randint(-100, 900)}


@contextmanager
def serving(command: list[str], folder: Path) -> Generator[Server]:
    settings = {f"VICINAL_{port}__ADDRESS": "127.0.0.1:0" for port in ["SERVER", "HTTP"]}
    settings["VICINAL_STORAGE__DIRECTORY"] = str(folder / "data")
    log = folder / "log"
    with log.open("w") as file:
        process = subprocess.Popen([*command, "serve"], env=os.environ | settings, stderr=file)
    try:
        latest = time.monotonic() + 600
        while not (found := re.search(r" serves (\S+)\s", log.read_text())):
            assert process.poll() is None and time.monotonic() < latest, log.read_text()
            time.sleep(0.2)
        yield Server(folder, found[1])
    finally:
        process.kill()
        process.wait()


def compare(name: str, before: Answers, after: Answers) -> None:
    assert before.rows == after.rows, f"{name} has other rows"
    for way, old in before.scores.items():
        new = after.scores[way]
        shared = old.keys() & new.keys()
        assert len(shared) >= SHARED_HITS_MIN * len(old), (name, way, old, new)
        assert all(abs(old[hit] - new[hit]) <= SCORE_ERROR_MAX for hit in shared), (name, way, old, new)


def index_files(folder: Path) -> dict[Path, int]:
    return {path: path.stat().st_mtime_ns for path in folder.rglob("*.index")}


def main(folder: Path) -> None:
    known: dict[str, Answers] = {}
    for turn, command in [("here", sys.argv[1:2]), ("there", sys.argv[2:]), ("back", sys.argv[1:2])]:
        files = index_files(folder)
        assert len(files) >= len(known), files
        with serving(command, folder) as server:
            for name, before in known.items():
                server.run("verify", "-c", name)
                compare(name, before, server.answers(name))
            assert files.items() <= index_files(folder).items(), "an index was built again"
            if known:
                print(f"{turn}: {len(known)} collections have their rows and answers", flush=True)
            if turn != "back":
                for kind, index in INDEXES.items():
                    server.fill(f"{turn}_{kind}", index)
                    known[f"{turn}_{kind}"] = server.answers(f"{turn}_{kind}")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        main(Path(scratch))
