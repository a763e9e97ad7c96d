"""The commands of docs/moving and docs/postgres.md. Each import is interrupted once."""

import json
import os
import re
from pathlib import Path

import numpy as np
import pytest
from mocks import choked
from pymilvus import DataType
from qdrant_client import models
from systems import exported, printed, started, vicinal

DOCS = Path(__file__).resolve().parents[2] / "docs"
ROWS = int(os.environ.get("ROWS", "600"))
TITLES = ["plain", 'a "quote", a comma', "two\nlines", "Größe 東京", "", None, "007", " a ", "NULL"]
VECTORS = np.random.default_rng(1).uniform(-1, 1, (ROWS, 128)).astype("f4")
VALUES = [
    {"title": TITLES[n % 9], "year": 2000 + n % 30, "tags": ["a", "b c", "d,e"][n % 3 :]} for n in range(ROWS)
]
PARTS = [range(first, min(ROWS, first + 5000)) for first in range(0, ROWS, 5000)]


def commands(page):
    return re.findall(r"^vicinal (.*)", (DOCS / page).read_text(), re.MULTILINE)


def qdrant_with(qdrant, metric):
    distance = {"cosine": "Cosine", "ip": "Dot", "l2": "Euclid"}[metric]
    qdrant.local.create_collection(
        "articles", {"embedding": models.VectorParams(size=128, distance=distance)}
    )
    points = models.Batch(ids=list(range(ROWS)), vectors={"embedding": VECTORS.tolist()}, payloads=VALUES)
    qdrant.local.upsert("articles", points)
    return f"qdrant://{qdrant.host}/articles"


def chroma_with(chroma, metric):
    collection = chroma[0].create_collection(
        f"by_{metric}", metadata={"hnsw:space": metric}, embedding_function=None
    )
    for part in PARTS:
        values = [{key: value for key, value in VALUES[n].items() if value is not None} for n in part]
        collection.add(list(map(str, part)), VECTORS[part], values, [f"text {n}" for n in part])
    return f"chroma://{chroma[1]}/by_{metric}"


def milvus_with(milvus, metric):
    schema, index = milvus[0].create_schema(), milvus[0].prepare_index_params()
    schema.add_field("pk", DataType.INT64, is_primary=True).add_field("year", DataType.INT32)
    schema.add_field("embedding", DataType.FLOAT_VECTOR, dim=128)
    schema.add_field("title", DataType.VARCHAR, max_length=99, nullable=True)
    schema.add_field("tags", DataType.ARRAY, element_type=DataType.VARCHAR, max_capacity=3, max_length=9)
    index.add_index("embedding", index_type="FLAT", metric_type=metric.upper())
    milvus[0].create_collection(metric, schema=schema, index_params=index)
    for part in PARTS:
        milvus[0].insert(metric, [{"pk": n, "embedding": VECTORS[n], **VALUES[n]} for n in part])
    return f"milvus://{milvus[1]}/{metric}"


def sql_with(sql, metric):
    sql(
        "CREATE TABLE articles (id int PRIMARY KEY, title text, year int, tags text[], embedding vector(128))"
    )
    for part in PARTS:
        rows = [{"id": n, "embedding": VECTORS[n].tolist(), **VALUES[n]} for n in part]
        sql(
            "INSERT INTO articles SELECT * FROM json_populate_recordset(NULL::articles, %s)", json.dumps(rows)
        )
    sql(f"CREATE INDEX ON articles USING ivfflat (embedding vector_{metric}_ops) WITH (lists = 1)")
    return sql.url


@pytest.mark.parametrize("metric", ["cosine", "ip", "l2"])
@pytest.mark.parametrize("system", ["qdrant", "chroma", "milvus", "sql"])
def test_an_interrupted_import_ends_with_equal_rows_and_answers(request, system, metric):
    url = globals()[f"{system}_with"](request.getfixturevalue(system), metric)
    load, *others = commands(f"moving/{system.replace('sql', 'pgvector')}.md")
    load = re.sub(r"\S+://\S+", url, load)
    address, relay = choked(VECTORS.nbytes // 2)
    with started(f"{load} -A {address}" + " --in-flight 1 --batch-rows 100" * (system != "milvus")) as first:
        first.until(lambda: not relay.is_alive())
    [second] = printed(f"{load} --json")
    assert 0 < second["already_there"] == ROWS - second["rows"] < ROWS
    assert second["source_rows"] == second["collection_rows"] == ROWS

    rows, spelled = exported("articles"), str if system == "chroma" else int
    assert [{name: rows[spelled(n)][name] for name in VALUES[n]} for n in range(ROWS)] == VALUES
    assert system != "chroma" or rows["7"]["document"] == "text 7"
    units = VECTORS / np.linalg.norm(VECTORS, axis=1, keepdims=True)
    stored = np.array([rows[spelled(n)]["embedding"] for n in range(ROWS)], "f4")
    wanted = units if (system, metric) == ("qdrant", "cosine") else VECTORS
    assert np.abs(stored - wanted).max() <= (1e-6 if metric == "cosine" else 0)

    query = VECTORS[3]
    scores = {"cosine": units @ units[3], "ip": VECTORS @ query, "l2": ((VECTORS - query) ** 2).sum(1)}[
        metric
    ]
    best = [n for n in np.argsort(scores if metric == "l2" else -scores) if n % 30 >= 20][:10]
    hits = printed(f"search -c articles --vector '{query.tolist()}' --filter 'year >= 2020' --exact --json")
    assert [(int(hit["id"]), hit["score"]) for hit in hits] == [
        (n, pytest.approx(scores[n], 1e-4)) for n in best
    ]
    if metric == "cosine":
        assert others[-1].startswith("bench recall")
        for line in others:
            vicinal(line)


def test_the_page_leads_from_a_table_to_a_fresh_hybrid_search(sql):
    table, change = re.findall(r"```sql\n(.*?)```", (DOCS / "postgres.md").read_text(), re.DOTALL)[:2]
    follow, search, check, remove = (re.sub(r"\S+://\S+", sql.url, line) for line in commands("postgres.md"))
    sql(table)
    with started(follow) as sync:
        sync.says("following")
        assert "puppy" not in vicinal(search)
        sql(change)
        sync.until(lambda: "puppy" in vicinal(search))
        assert "all rows are equal" in vicinal(check)
        sync.running.terminate()
        assert "max_slot_wal_keep_size" in sync.ended(0)
    vicinal(remove)
    assert not sql("SELECT 1 FROM pg_replication_slots UNION SELECT 1 FROM pg_publication")
