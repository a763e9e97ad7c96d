"""Runs the code on the pages in docs/moving against the other systems, and compares the results.

Usage: VICINAL=target/release/vicinal check.py [qdrant] [milvus] [pgvector]

Every server is started here, in a temporary folder. For pgvector, PG_BIN names the folder with
initdb, pg_ctl and psql of a PostgreSQL that has the extension. Default: `pg_config --bindir`.
"""

import json
import math
import os
import random
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import chdir, closing, contextmanager
from pathlib import Path
from typing import Any

PAGES = Path(__file__).resolve().parents[2] / "docs" / "moving"
TITLES = ["plain", 'a "quote", a comma', "two\nlines", "Größe 東京", "", None, "007", " a ", "NULL"]

Row = dict[str, Any]
Hits = list[tuple[int, float]]


def articles() -> list[Row]:
    """More rows than one page of an export holds."""
    draw = random.Random(1)
    return [
        {
            "id": number,
            "title": TITLES[number % len(TITLES)],
            "year": draw.randrange(2000, 2030),
            "tags": draw.sample(["a", "b c", "d,e"], number % 3),
            "embedding": [draw.uniform(-1, 1) for _ in range(4)],
        }
        for number in range(1, 1201)
    ]


def scalars(row: Row) -> Row:
    return {name: row[name] for name in ("title", "year", "tags")}


def blocks(page: str, language: str) -> list[str]:
    return re.findall(rf"```{language}\n(.*?)```", (PAGES / f"{page}.md").read_text(), re.DOTALL)


def shell(script: str, given: str = "") -> str:
    return subprocess.check_output(["sh", "-ec", script], input=given, text=True)


def run_python(page: str, client: object) -> Hits:
    """Runs a page's Python with our client, in place of the one that its first block connects."""
    scope: dict[str, Any] = {"client": client}
    for block in blocks(page, "python")[1:]:
        exec(block, scope)  # noqa: S102
    return list(scope["hits"])


def compare(page: str, metric: str, expected: Hits) -> None:
    """Imports and searches as the page says. Checks the hits, and then every row."""
    load, search = (block for block in blocks(page, "sh") if block.startswith("vicinal"))
    shell(load.replace("cosine", metric))
    hits = [json.loads(line) for line in shell(search).splitlines()]
    assert len(hits) == 5, hits
    for hit, (number, score) in zip(hits, expected, strict=True):
        assert hit["id"] == number and abs(hit["score"] - score) < 1e-5, (metric, hits, expected)
    lines = shell("vicinal export -c articles - --format jsonl").splitlines()
    moved = sorted(map(json.loads, lines), key=lambda row: row["id"])
    for row, original in zip(moved, articles(), strict=True):
        assert (row["id"], scalars(row)) == (original["id"], scalars(original)), (row, original)
        vector = original["embedding"]
        if (page, metric) == ("qdrant", "cosine"):
            vector = [x / math.hypot(*vector) for x in vector]
        assert math.dist(row.get("embedding") or row["vector"], vector) < 1e-6, (row, original)
    shell("vicinal drop -c articles --yes")
    print(f"ok: {page}, {metric}: {len(moved)} rows and {len(hits)} hits agree", flush=True)


def qdrant() -> None:
    from qdrant_client import QdrantClient, models

    for metric, distance in {"cosine": "Cosine", "ip": "Dot", "l2": "Euclid"}.items():
        with closing(QdrantClient(":memory:")) as client:
            vectors = models.VectorParams(size=4, distance=models.Distance(distance))
            client.create_collection("articles", vectors)
            points = [
                models.PointStruct(id=row["id"], vector=row["embedding"], payload=scalars(row))
                for row in articles()
            ]
            client.upsert("articles", points)
            hits = run_python("qdrant", client)
        power = 2 if metric == "l2" else 1
        compare("qdrant", metric, [(number, score**power) for number, score in hits])


def milvus() -> None:
    from pymilvus import DataType, MilvusClient

    with closing(MilvusClient(str(Path("milvus.db").resolve()))) as client:
        for metric in ("cosine", "ip", "l2"):
            # The year is a dynamic field.
            schema = client.create_schema(enable_dynamic_field=True)
            schema.add_field("pk", DataType.INT64, is_primary=True)
            schema.add_field("embedding", DataType.FLOAT_VECTOR, dim=4)
            schema.add_field("title", DataType.VARCHAR, max_length=99, nullable=True)
            schema.add_field(
                "tags", DataType.ARRAY, element_type=DataType.VARCHAR, max_capacity=3, max_length=9
            )
            index = client.prepare_index_params()
            index.add_index("embedding", index_type="FLAT", metric_type=metric.upper())
            client.create_collection("articles", schema=schema, index_params=index)
            client.insert("articles", [{"pk": row.pop("id"), **row} for row in articles()])
            compare("milvus", metric, run_python("milvus", client))
            client.drop_collection("articles")


@contextmanager
def postgres() -> Iterator[None]:
    """A PostgreSQL that listens only on a socket in its own folder."""
    programs = os.environ.get("PG_BIN") or shell("pg_config --bindir").strip()
    # It refuses to run as root.
    user = "nobody" if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory() as folder:
        if user:
            shutil.chown(folder, user)
        forget_settings("PG")
        path = f"{programs}:{os.environ['PATH']}"
        os.environ.update(PGHOST=folder, PGDATA=f"{folder}/data", PGUSER="postgres", PATH=path)

        def run(*command: str) -> None:
            subprocess.run(command, check=True, user=user, cwd=folder, stdout=subprocess.DEVNULL)

        run("initdb", "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync")
        run("pg_ctl", "start", "-l", "log", "-o", f"-k {folder} -c listen_addresses=''")
        try:
            yield
        finally:
            run("pg_ctl", "stop", "-m", "immediate")


def pgvector() -> None:
    export, search = (block for block in blocks("pgvector", "sh") if block.startswith("psql"))
    table = f"""
        CREATE EXTENSION vector;
        CREATE TABLE articles (id bigint, title text, year int, tags text[], embedding vector(4));
        INSERT INTO articles
            SELECT * FROM json_populate_recordset(NULL::articles, $${json.dumps(articles())}$$);
    """
    with postgres():
        shell("psql -v ON_ERROR_STOP=1", table)
        shell(export)
        for metric, operator in {"cosine": "<=>", "ip": "<#>", "l2": "<->"}.items():
            hits = []
            for line in shell(search.replace("<=>", operator)).splitlines():
                number, distance = map(float, line.split("|"))
                scores = {"cosine": 1 - distance, "ip": -distance, "l2": distance**2}
                hits.append((int(number), scores[metric]))
            compare("pgvector", metric, hits)


def forget_settings(prefix: str) -> None:
    """Keeps the caller's environment from pointing a command at another server."""
    for name in [name for name in os.environ if name.startswith(prefix)]:
        del os.environ[name]


@contextmanager
def vicinal(binary: Path) -> Iterator[None]:
    """A server in the current folder, and a `vicinal` on the path that talks to it."""
    Path("vicinal").symlink_to(binary)
    forget_settings("VICINAL")
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    settings = {
        "VICINAL_SERVER__ADDRESS": address,
        "VICINAL_HTTP__ADDRESS": "127.0.0.1:0",
        "VICINAL_SEARCH__PROFILE_MACHINE": "false",
    }
    log = Path("vicinal.log")
    with log.open("w") as file:
        server = subprocess.Popen(
            [binary, "serve"], env=os.environ | settings, stdout=file, stderr=file
        )
    os.environ.update(VICINAL_ADDRESS=address, PATH=f"{Path.cwd()}:{os.environ['PATH']}")
    try:
        deadline = time.monotonic() + 120
        while subprocess.run([binary, "list"], capture_output=True, check=False).returncode:
            assert server.poll() is None and time.monotonic() < deadline, log.read_text()
            time.sleep(0.2)
        yield
    finally:
        server.terminate()
        server.wait()


def main() -> None:
    checks = {"qdrant": qdrant, "milvus": milvus, "pgvector": pgvector}
    names = sys.argv[1:] or list(checks)
    if "VICINAL" not in os.environ or not set(names) <= set(checks):
        sys.exit(__doc__)
    binary = Path(os.environ["VICINAL"]).resolve()
    with tempfile.TemporaryDirectory() as folder, chdir(folder), vicinal(binary):
        for name in names:
            checks[name]()


if __name__ == "__main__":
    main()
