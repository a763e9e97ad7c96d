"""What collections of Qdrant and Milvus have beside one vector and plain values."""

import os
import uuid

import mocks
import pytest
from pymilvus import DataType, Function, FunctionType, MilvusClient
from qdrant_client import QdrantClient, models
from qdrant_client.http.exceptions import UnexpectedResponse
from systems import exported, free_port, vicinal

UUID = str(uuid.UUID(int=7))


@pytest.fixture
def named(qdrant):
    several = models.MultiVectorConfig(comparator="max_sim")
    dense = {
        "text-v1": models.VectorParams(size=2, distance="Dot", datatype="float16"),
        "tokens": models.VectorParams(size=2, distance="Dot", multivector_config=several),
        "city": models.VectorParams(size=2, distance="Manhattan"),
    }
    qdrant.local.create_collection("my docs", dense, {"words": models.SparseVectorParams(modifier="idf")})
    vectors = {
        "text-v1": [1, 2],
        "tokens": [[1, 0], [0, 2]],
        "words": models.SparseVector(indices=[9], values=[0.5]),
    }
    points = [models.PointStruct(id=n, vector={}, payload={"n": n}) for n in [*range(1100), 2**64 - 1]]
    late = {"id": "own", "late": {"a": [1, None]}, "n": "many"}
    qdrant.local.upsert("my docs", [*points, models.PointStruct(id=UUID, vector=vectors, payload=late)])
    return f"import -c docs 'qdrant://{qdrant.host}/my%20docs'"


def test_the_stock_client_reads_the_mock(qdrant, named):
    client = QdrantClient(f"http://{qdrant.host}", check_compatibility=False, timeout=600)
    assert client.get_collection("my docs") == qdrant.local.get_collection("my docs")
    assert client.count("my docs").count == 1102
    for page in ({"limit": 3, "offset": 5}, {"offset": UUID, "with_vectors": True}):
        assert client.scroll("my docs", **page) == qdrant.local.scroll("my docs", **page)
    with pytest.raises(UnexpectedResponse, match="404"):
        client.get_collection("other")


def test_named_vectors_mixed_ids_and_late_keys_come_along(qdrant, named):
    assert "`city` is searched by Manhattan" in vicinal(named, 1)
    qdrant.outages, qdrant.limit = 2, 300
    assert "weighs `words` by IDF" in vicinal(f"{named} --leave-out city")
    rows = exported("docs")
    vectors = {"text-v1": [1, 2], "tokens": [[1, 0], [0, 2]], "words": {"indices": [9], "values": [0.5]}}
    assert rows[UUID] == {**vectors, "payload_id": "own", "late": {"a": [1, None]}, "n": "many"}
    assert rows[str(2**64 - 1)] == dict.fromkeys(rows[UUID]) | {"n": str(2**64 - 1)}
    assert "already_there 1102" in vicinal(f"{named} --leave-out city")


def test_strict_mode_needs_no_exact_count(qdrant, named):
    qdrant.allows_exact, qdrant.limit = False, 300
    assert "source_rows 1102  collection_rows 1102" in vicinal(f"{named} --leave-out city")


def test_keys_and_counts_are_checked(qdrant):
    qdrant.local.create_collection("docs", models.VectorParams(size=2, distance="Dot"))
    payload = {f"k{n}": n for n in range(300)}
    qdrant.local.upsert("docs", [models.PointStruct(id=1, vector=[1, 2], payload=payload)])
    load, qdrant.key, qdrant.uncounted = f"import -c docs qdrant://{qdrant.host}/docs", "s3cret", 1
    refusal = vicinal(load, 1, VICINAL_FROM_KEY="s3cr")
    assert "--from-key-file" in refusal and "s3cr" not in refusal
    assert "--type payload=json" in vicinal(load, 1, VICINAL_FROM_KEY="s3cret")
    said = vicinal(f"{load} --type payload=json", 1, VICINAL_FROM_KEY="s3cret")
    assert "the source has 2 rows, and the collection 1" in said
    assert exported("docs") == {1: {"vector": [1, 2], "payload": payload}}


@pytest.mark.parametrize("quota", [50, 300])
def test_all_rows_come_through_a_quota_of_chroma(chroma, quota):
    name = f"quota{quota}"
    vectors = {f"r{n}": [n, 1] for n in range(1000)}
    chroma[0].create_collection(name, embedding_function=None).add(list(vectors), list(vectors.values()))
    vicinal(f"import -c docs chroma://{mocks.ChromaCloud(chroma[1], quota).host}/{name}")
    assert {key: row["embedding"] for key, row in exported("docs").items()} == vectors


@pytest.mark.parametrize("key", [DataType.INT64, DataType.VARCHAR])
def test_a_program_for_milvus_goes_on(milvus, key):
    theirs, name, is_auto = milvus[0], key.name, key == DataType.INT64
    schema, index = theirs.create_schema(enable_dynamic_field=True), theirs.prepare_index_params()
    schema.add_field("pk", key, is_primary=True, auto_id=is_auto, max_length=99)
    schema.add_field("dense", DataType.FLOAT_VECTOR, dim=2).add_field("meta", DataType.JSON, nullable=True)
    schema.add_field("text", DataType.VARCHAR, max_length=99, enable_analyzer=True)
    schema.add_field("bm25", DataType.SPARSE_FLOAT_VECTOR).add_field("sparse", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_function(Function("words", FunctionType.BM25, ["text"], ["bm25"]))
    index.add_index("dense", "FLAT", metric_type="IP")
    index.add_index("bm25", "SPARSE_INVERTED_INDEX", metric_type="BM25")
    index.add_index("sparse", "SPARSE_INVERTED_INDEX", metric_type="IP")
    theirs.create_collection(name, schema=schema, index_params=index)
    theirs.create_partition(name, "old")
    rows = [
        {
            "dense": [n, 1],
            "meta": {"a": n} if n % 2 else None,
            "text": f"w{n}",
            "sparse": {n: 0.5},
            "extra": [n],
        }
        | ({} if is_auto else {"pk": f"{n} \"ü\\\n'"})
        for n in range(9)
    ]
    theirs.insert(name, rows[:4], partition_name="old")
    theirs.insert(name, rows[4:8])
    load = f"import -c {name} milvus://{milvus[1]}/{name}"
    assert "its own schema" in vicinal(f"{load} --metric l2", 1)
    theirs.release_collection(name)
    assert "load_collection" in vicinal(load, 1)
    theirs.load_collection(name)
    vicinal(load)
    assert "replaced 8" in vicinal(f"{load} --upsert")
    ours = MilvusClient(f"http://{os.environ['VICINAL_ADDRESS']}")
    for partition in ("old", "_default"):
        both = [
            of.query(name, limit=99, output_fields=list(rows[0]), partition_names=[partition])
            for of in (ours, theirs)
        ]
        assert len(both[0]) == 4 and list(both[0]) == list(both[1])
    assert ours.search(name, ["w5"], anns_field="bm25", output_fields=["extra"])[0][0]["extra"] == [5]
    ours.insert(name, rows[8])
    assert ours.get_collection_stats(name)["row_count"] == 9


@pytest.mark.parametrize("scheme", ["postgres", "postgresql+psycopg", "qdrant", "chroma", "milvus", "mysql"])
def test_no_password_is_printed(scheme):
    host = f"127.0.0.1:{free_port()}"
    for rest in (f"app:a@s3cret@{host}/d", f"app:s3cret/s3cret@{host}/d", f"{host}/d?password=s3cret@s3cret"):
        for line, code in (
            ("import -c d", 1),
            ("inspect", 1),
            ("sync --once --table d -c d --from", 1),
            ("sync", 2),
        ):
            assert "s3cret" not in vicinal(f"{line} {scheme}://{rest}", code)
