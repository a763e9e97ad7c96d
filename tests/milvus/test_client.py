"""`MilvusClient`, as applications use it."""

import asyncio
from collections.abc import Iterable
from typing import Any

import numpy as np
import pytest
from pymilvus import (
    AnnSearchRequest,
    AsyncMilvusClient,
    DataType,
    Function,
    FunctionType,
    MilvusClient,
    MilvusException,
    RRFRanker,
    WeightedRanker,
)
from servers import Server

COLOURS = ["red", "green", "blue"]


def rows(count: int) -> list[dict[str, Any]]:
    """Rows on a line, so that the nearest ones are known."""
    return [{"id": n, "vector": [float(n), 1.0], "colour": COLOURS[n % 3]} for n in range(count)]


def ids(found: Iterable[Any]) -> list[Any]:
    return [row["id"] for row in found]


def count(client: MilvusClient, name: str, **more: object) -> int:
    return int(client.query(name, "", ["count(*)"], **more)[0]["count(*)"])


def indexes(client: MilvusClient, **metrics: str) -> Any:
    wanted = client.prepare_index_params()
    for field, metric in metrics.items():
        wanted.add_index(field, index_type="AUTOINDEX", metric_type=metric)
    return wanted


def pages(iterator: Any) -> list[Any]:
    found = []
    while page := iterator.next():
        found += ids(page)
    iterator.close()
    return found


def test_quick_start(client: MilvusClient) -> None:
    assert not client.has_collection("demo")
    client.create_collection("demo", dimension=2, metric_type="L2")
    assert client.insert("demo", rows(9))["insert_count"] == 9
    [hits] = client.search("demo", [[3.0, 1.0]], "colour != 'red'", 2, ["colour"])
    assert [(hit["id"], hit["distance"], hit["entity"]["colour"]) for hit in hits] == [
        (2, 1.0, "blue"),
        (4, 1.0, "green"),
    ]
    assert ids(client.query("demo", 'colour == "red"')) == [0, 3, 6]
    client.upsert("demo", {"id": 3, "vector": [0.5, 0.25], "size": 7})
    assert list(client.get("demo", [3])) == [{"id": 3, "vector": [0.5, 0.25], "size": 7}]
    assert client.delete("demo", ids=[0, 1])["delete_count"] == 2
    assert client.delete("demo", filter="colour in ['blue']")["delete_count"] == 3
    assert count(client, "demo") == 4
    client.flush("demo")
    assert client.get_collection_stats("demo") == {"row_count": 4}


def test_every_type_comes_back(client: MilvusClient) -> None:
    schema = client.create_schema()
    schema.add_field("name", DataType.VARCHAR, is_primary=True, max_length=8)
    for name in ["BOOL", "INT8", "INT16", "INT32", "INT64", "FLOAT", "DOUBLE", "JSON"]:
        schema.add_field(name.lower() + "_", DataType[name], nullable=True)
    schema.add_field("id", DataType.VARCHAR, max_length=4, default_value="none")
    array = {"element_type": DataType.VARCHAR, "max_capacity": 2, "max_length": 3}
    schema.add_field("tags", DataType.ARRAY, nullable=True, **array)
    schema.add_field("half", DataType.FLOAT16_VECTOR, dim=2)
    schema.add_field("bits", DataType.BINARY_VECTOR, dim=8)
    schema.add_field("sparse", DataType.SPARSE_FLOAT_VECTOR)
    wanted = indexes(client, half="IP", bits="HAMMING", sparse="IP")
    client.create_collection("types", schema=schema, index_params=wanted)
    half = np.array([0.5, 2], dtype=np.float16)
    vectors = {"half": half, "bits": b"\x0f", "sparse": {7: 0.5}}
    full = {"bool_": True, "int8_": -128, "int16_": 2, "int32_": 3, "int64_": 2**63 - 1}
    more = {"float_": 0.5, "double_": 0.1, "json_": {"a": [1, None]}, "id": "ü", "tags": ["a"]}
    flaws: dict[str, dict[str, object]] = {"max length": {"id": "ééé"}, "of range": {"int8_": 128}}
    client.insert("types", [{"name": "a", **vectors}, {"name": "b", **full, **more, **vectors}])

    empty, filled = client.query("types", "name >= 'a'", ["*"])
    stored = {"half": [half.tobytes()], "bits": [b"\x0f"], "sparse": {7: 0.5}}
    assert dict(filled) == {"name": "b", **full, **more, **stored}
    assert dict(empty) == {"name": "a", **dict.fromkeys(full | more), "id": "none", **stored}
    [[hit]] = client.search("types", [{7: 4.0}], "int8_ < 0", anns_field="sparse")
    assert (hit["name"], hit["distance"]) == ("b", 2.0)
    for words, wrong in flaws.items():
        with pytest.raises(MilvusException, match=words) as refused:
            client.insert("types", {"name": "c", **wrong, **vectors})
        assert refused.value.code == 1100


def test_indexes_and_loading(client: MilvusClient) -> None:
    schema = client.create_schema(auto_id=True)
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=2)
    client.create_collection("late", schema=schema)
    near, far = client.insert("late", [{"vector": [1.0, 0.0]}, {"vector": [5.0, 5.0]}])["ids"]
    for metric, best in [("COSINE", near), ("IP", far)]:
        with pytest.raises(MilvusException, match="collection not loaded"):
            client.search("late", [[1.0, 0.0]])
        wanted = client.prepare_index_params()
        wanted.add_index("vector", "HNSW", metric_type=metric, params={"M": 8})
        client.create_index("late", wanted)
        described = client.describe_index("late", "vector")
        assert [described[key] for key in ("index_type", "metric_type")] == ["HNSW", metric]
        client.load_collection("late")
        assert ids(client.search("late", [[1.0, 0.0]], limit=1)[0]) == [best]
        client.release_collection("late")
        client.drop_index("late", "vector")
    client.rename_collection("late", "later")
    assert client.list_collections() == ["later"]


def test_partitions_aliases_and_partial_updates(client: MilvusClient) -> None:
    client.create_collection("parts", dimension=2, metric_type="L2")
    client.create_partition("parts", "odd")
    client.insert("parts", rows(6)[::2])
    client.insert("parts", rows(6)[1::2], partition_name="odd")
    client.create_alias("parts", "current")
    assert ids(client.search("current", [[0.0, 1.0]], partition_names=["odd"])[0]) == [1, 3, 5]
    client.upsert("current", {"id": 1, "size": 2}, partition_name="odd", partial_update=True)
    assert list(client.get("current", [1])) == [rows(2)[1] | {"size": 2}]
    client.delete("current", ids=[2, 3], partition_name="odd")
    assert ids(client.query("current", "id in {some}", filter_params={"some": [2, 3]})) == [2]
    client.drop_alias("current")
    client.release_partitions("parts", "odd")
    client.drop_partition("parts", "odd")
    assert (client.list_partitions("parts"), count(client, "parts")) == (["_default"], 3)


def test_databases(client: MilvusClient, server: Server) -> None:
    client.create_database("other")
    inside = MilvusClient(server.uri, token=server.key, db_name="other")
    inside.create_collection("own", dimension=2)
    assert (client.list_collections(), inside.list_collections()) == ([], ["own"])
    inside.drop_collection("own")
    client.drop_database("other")
    assert client.list_databases() == ["default"]


def test_iterators_and_groups(client: MilvusClient) -> None:
    client.create_collection("many", dimension=2, metric_type="L2", num_shards=2)
    client.insert("many", rows(50))
    assert pages(client.query_iterator("many", 7, filter="id >= 10")) == list(range(10, 50))
    assert pages(client.search_iterator("many", [[0.0, 1.0]], 7, limit=30)) == list(range(30))
    [hits] = client.search("many", [[0.0, 1.0]], group_by_field="colour", limit=5)
    assert ids(hits) == [0, 1, 2]


def test_words_and_hybrid_searches(client: MilvusClient) -> None:
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    analysed = {"max_length": 99, "enable_analyzer": True, "enable_match": True}
    schema.add_field("text", DataType.VARCHAR, **analysed)
    schema.add_field("words", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=2)
    schema.add_function(Function("bm25", FunctionType.BM25, ["text"], ["words"]))
    wanted = indexes(client, words="BM25", vector="L2")
    client.create_collection("texts", schema=schema, index_params=wanted)
    texts = ["heavy rain", "a dry wind", "rain and wind"]
    client.insert("texts", [{"id": n, "text": texts[n], "vector": [n, 0.0]} for n in range(3)])

    assert ids(client.search("texts", ["rain"], anns_field="words")[0]) == [0, 2]
    both = [
        AnnSearchRequest(["dry"], "words", {}, 3),
        AnnSearchRequest([[2.0, 0]], "vector", {}, 3),
    ]
    [hits] = client.hybrid_search("texts", both, RRFRanker(), 3)
    assert (ids(hits), hits[0]["distance"]) == ([1, 2, 0], pytest.approx(1 / 61 + 1 / 62))
    assert ids(client.hybrid_search("texts", both, WeightedRanker(0, 1), 3)[0]) == [2, 1, 0]
    assert client.run_analyzer("Heavy rain").tokens == ["heavy", "rain"]
    assert client.delete("texts", filter="text_match(text, 'wind')")["delete_count"] == 2
    client.add_collection_field("texts", "year", DataType.INT16, nullable=True)
    client.insert("texts", {"id": 3, "text": "", "vector": [3.0, 0.0], "year": 2020})
    assert [row["year"] for row in client.query("texts", "id >= 0", ["year"])] == [None, 2020]


def test_asynchronous_client(server: Server) -> None:
    async def run() -> None:
        client = AsyncMilvusClient(server.uri, token=server.key)
        await client.create_collection("waited", dimension=2, metric_type="L2")
        await asyncio.gather(*(client.insert("waited", row) for row in rows(5)))
        searches = (client.search("waited", [[float(n), 1.0]], limit=1) for n in range(5))
        assert [ids(hits) for [hits] in await asyncio.gather(*searches)] == [[n] for n in range(5)]
        await client.delete("waited", ids=[1])
        assert ids(await client.query("waited", "id < 3")) == [0, 2]
        await client.drop_collection("waited")
        await client.close()

    asyncio.run(run())


def test_every_node_serves_shards_that_it_lacks(nodes: list[Server]) -> None:
    clients = [MilvusClient(node.uri, token=node.key) for node in nodes]
    clients[0].create_collection("spread", 2, metric_type="L2", auto_id=True, num_shards=3)
    spec = nodes[0].call("Collections/DescribeCollection", {"collection": "spread"})["spec"]
    nodes[0].call("Collections/ApplyCollection", {"spec": spec | {"replicas": 1}})
    nodes[0].wait_until_whole()
    written: list[int] = []
    for at, client in enumerate(clients):
        batch = [{"vector": [float(at * 10 + n), 0.0]} for n in range(10)]
        written += client.insert("spread", batch)["ids"]
    for client in clients:
        [hits] = client.search("spread", [[0.0, 0.0]], limit=40, consistency_level="Strong")
        assert ids(hits) == written
    assert clients[1].delete("spread", filter="id > 0")["delete_count"] == 30
    clients[2].drop_collection("spread")


def test_users_and_roles(nodes: list[Server]) -> None:
    admin = MilvusClient(nodes[0].uri, token=nodes[0].key)
    admin.create_collection("shared", dimension=2)
    admin.create_user("ada", "first password")
    admin.create_role("visitor")
    admin.grant_privilege_v2("visitor", "CollectionReadOnly", "shared")
    admin.grant_role("ada", "visitor")
    [granted] = admin.describe_role("visitor")["privileges"]
    assert (granted["privilege"], granted["object_name"]) == ("CollectionReadOnly", "shared")
    admin.update_password("ada", "first password", "second password")

    ada = MilvusClient(nodes[0].uri, user="ada", password="second password")
    assert count(ada, "shared") == 0
    with pytest.raises(Exception, match="PERMISSION_DENIED"):
        ada.insert("shared", rows(1))
    with pytest.raises(MilvusException):
        MilvusClient(nodes[0].uri, token="ada:first password")
    admin.drop_role("visitor", force_drop=True)
    admin.drop_user("ada")
    admin.drop_collection("shared")
    assert admin.list_users() == []


def test_lists_of_vectors_are_not_seen(client: MilvusClient, server: Server) -> None:
    vectors = [{"name": "vector", "dimension": 2, "metric": "METRIC_L2"}]
    tokens = {"name": "tokens", "dimension": 2, "metric": "METRIC_COSINE", "nullable": True}
    spec = {"name": "late", "vectors": vectors, "multi": {"columns": [tokens]}}
    server.call("Collections/CreateCollection", {"spec": spec})
    fields = client.describe_collection("late")["fields"]
    assert [field["name"] for field in fields] == ["id", "vector"]
    client.insert("late", [{"id": n, "vector": [float(n), 1.0]} for n in range(3)])
    [[hit]] = client.search("late", [[1.9, 1.0]], limit=1, output_fields=["*"])
    assert hit["id"] == 2 and "tokens" not in hit["entity"]
    assert client.get("late", [1])[0] == {"id": 1, "vector": [1.0, 1.0]}


@pytest.mark.parametrize("is_taken", [False, True])
def test_an_undo_brings_a_dropped_partition_back(
    server: Server, client: MilvusClient, is_taken: bool
) -> None:
    client.create_collection("parts", dimension=2, consistency_level="Strong")
    for name, some in [("gone", rows(5)[:2]), ("slip", rows(5)[2:])]:
        client.create_partition("parts", name)
        client.insert("parts", some, partition_name=name)
        client.release_partitions("parts", [name])
        client.drop_partition("parts", name)
    if is_taken:
        client.create_partition("parts", "slip")
    before = client.list_partitions("parts")
    [past] = server.call("History/DescribeHistory", {"collection": "parts"})["collections"]
    [write] = [write for write in past["writes"] if int(write.get("ended", 0)) == 3]
    name = "slip_restored_1" if is_taken else "slip"
    for _ in range(2):
        server.call("History/Undo", {"collection": "parts", "positions": write["positions"]})
        assert client.list_partitions("parts") == [*before, name]
    client.load_partitions("parts", [name])
    assert count(client, "parts", partition_names=[name]) == 3
