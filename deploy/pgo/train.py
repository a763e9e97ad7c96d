"""Gives a program a mix of searches, filters, texts and writes: train.py PROGRAM. Run by build.sh.

The rows are made up here, and no benchmark has their sizes or their columns.
"""

import json
import os
import random
import re
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

SECONDS = 2
WORDS = [first + second + third for first in "bdgklmnprst" for second in "aeiou" for third in "lnrst"]
MIX = """
users: 12
rate: 80
duration: 10s
timeout: 60s
success_percent: 50
mix:
  - search: {weight: 8, k: 8}
  - search: {weight: 2, k: 40, columns: [title, price]}
  - search: {weight: 3, k: 5, filter: "shop = {shop}", values: shops.jsonl}
  - search: {weight: 2, k: 12, filter: "price < {price}", values: prices.jsonl}
  - insert: {weight: 1, rows: 3}
  - replace: {weight: 1, ids: 200}
"""


@dataclass(frozen=True)
class Collection:
    name: str
    rows: int
    dimension: int
    metric: str

    def vector(self) -> list[float]:
        """Draws around one of twenty centres."""
        centre = random.Random(random.randrange(20))
        return [round(centre.random() + random.gauss(0, 0.3), 3) for _ in range(self.dimension)]

    def row(self, number: int) -> dict[str, Any]:
        columns = {"title": words(7), "shop": shop(), "price": random.randrange(1_000)}
        return {"id": number, "vector": self.vector()} | columns


COLLECTIONS = [
    Collection("few", 300, 64, "l2"),
    Collection("points", 24_000, 96, "l2"),
    Collection("notes", 12_000, 320, "cosine"),
]


@dataclass(frozen=True)
class Server:
    program: str
    folder: Path
    settings: dict[str, str]
    http_address: str

    def run(self, *line: object) -> None:
        command = [self.program, *map(str, line)]
        subprocess.run(command, cwd=self.folder, env=self.settings, stdout=subprocess.DEVNULL, check=True)

    def post(self, path: str, body: dict[str, Any]) -> None:
        url = f"http://{self.http_address}/v1/collections/{path}"
        request = urllib.request.Request(url, json.dumps(body).encode(), {"content-type": "application/json"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            answer.read()


def words(count: int) -> str:
    return " ".join(random.choices(WORDS, [1 / rank for rank in range(1, len(WORDS) + 1)], k=count))


def shop() -> str:
    return f"shop {random.randrange(60)}"


def write_lines(path: Path, objects: list[dict[str, Any]]) -> Path:
    path.write_text("".join(json.dumps(one) + "\n" for one in objects))
    return path


@contextmanager
def serve(program: str, folder: Path, multiplex: bool) -> Generator[Server]:
    """The server writes its counts when it ends."""
    own = {name: text for name, text in os.environ.items() if not name.startswith("VICINAL_")}
    settings = {f"VICINAL_{port}__ADDRESS": "127.0.0.1:0" for port in ["SERVER", "HTTP"]}
    settings["VICINAL_SERVER__MULTIPLEX"] = json.dumps(multiplex)
    log = folder / "log"
    with log.open("w") as out, subprocess.Popen([program, "serve"], cwd=folder, env=own | settings, stderr=out) as process:
        try:
            while not (found := re.search(r"serves (\S+) \(gRPC\) and (\S+)", log.read_text())):
                if process.poll() is not None:
                    sys.exit(f"the server did not start: {log.read_text()}")
                time.sleep(0.05)
            yield Server(program, folder, own | {"VICINAL_ADDRESS": found[1]}, found[2])
        finally:
            process.terminate()


def load(server: Server, collection: Collection) -> None:
    rows = write_lines(server.folder / "rows.jsonl", [*map(collection.row, range(collection.rows))])
    write_lines(server.folder / f"{collection.name}.jsonl", [{"vector": collection.vector()} for _ in range(300)])
    # The small one stays in memory.
    flags = ["--wait-indexed"] if collection.rows > 1_000 else []
    server.run("import", "-c", collection.name, rows, "--metric", collection.metric, "--text", "title", *flags)


def over_grpc(server: Server, collection: Collection) -> None:
    line = ["bench", "load", "-c", collection.name, "--query", f"{collection.name}.jsonl", "--seconds", SECONDS]
    server.run(*line, "-k", 8, "--clients", 3)
    server.run(*line, "--scenario", "mix.yaml")


def over_http(server: Server, collection: Collection) -> None:
    for _ in range(100):
        name, vector, number = collection.name, collection.vector(), random.randrange(collection.rows)
        server.post(f"{name}/search", {"vector": vector, "columns": ["title"]})
        server.post(f"{name}/search", {"text": words(3), "k": 20})
        server.post(f"{name}/search", {"text": words(2), "vector": vector, "filter": "price > 300"})
        server.post(f"{name}/get", {"ids": [number, number + 1]})
        server.post(f"{name}/count", {"filter": f"shop = '{shop()}' and price > 500"})
        server.post(f"{name}/upsert", {"rows": [collection.row(number)]})


def main(program: str) -> None:
    random.seed(1)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "mix.yaml").write_text(MIX)
        write_lines(folder / "shops.jsonl", [{"shop": shop()} for _ in range(500)])
        write_lines(folder / "prices.jsonl", [{"price": random.randrange(1_000)} for _ in range(500)])
        for multiplex in [True, False]:
            with serve(program, folder, multiplex) as server:
                for collection in COLLECTIONS:
                    print(f"train: {collection.name}, multiplex {multiplex}", file=sys.stderr)
                    if multiplex:
                        load(server, collection)
                        over_http(server, collection)
                    over_grpc(server, collection)


if __name__ == "__main__":
    main(os.path.abspath(sys.argv[1]))
