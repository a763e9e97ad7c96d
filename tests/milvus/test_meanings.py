"""Where Vicinal's own rules or limits differ, a program gets Milvus' result or an error."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from packaging.version import Version
from pymilvus import (
    AnnSearchRequest,
    DataType,
    Function,
    FunctionType,
    MilvusClient,
    MilvusException,
    RRFRanker,
)
from servers import Server
from test_client import count, ids, indexes, pages, rows

STRONG = {"consistency_level": "Strong"}


def with_texts(
    client: MilvusClient, name: str, analyzer: object, texts: list[str]
) -> None:
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    analysed = {
        "enable_analyzer": True,
        "enable_match": True,
        "analyzer_params": analyzer,
    }
    schema.add_field("text", DataType.VARCHAR, max_length=65_535, **analysed)
    schema.add_field("words", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_function(Function("bm25", FunctionType.BM25, ["text"], ["words"]))
    wanted = indexes(client, words="BM25")
    client.create_collection(name, schema=schema, index_params=wanted, **STRONG)
    client.insert(name, [{"id": n, "text": text} for n, text in enumerate(texts)])


def test_the_version_is_a_late_one_of_2_6(client: MilvusClient) -> None:
    assert Version("2.6.10") < Version(client.get_server_version()) < Version("2.7")


def test_a_missing_key_is_unequal(client: MilvusClient) -> None:
    client.create_collection("c", dimension=2, **STRONG)
    client.add_collection_field("c", "doc", DataType.JSON, nullable=True)
    states: list[dict[str, object]] = [
        {"state": "draft"},
        {"state": "final"},
        {},
        {"state": 1},
    ]
    client.insert(
        "c", [row | state | {"doc": state} for row, state in zip(rows(4), states)]
    )
    client.insert("c", rows(5)[4])
    for test in ["{} != 'draft'", "{} not in ['draft']", "not ({} like 'd%')"]:
        assert ids(client.query("c", test.format("state"))) == [1, 2, 3, 4]
        assert ids(client.query("c", test.format("doc['state']"))) == [1, 2, 3]
    assert ids(client.query("c", "state is not null and state != 'draft'")) == [1, 3]
    many = {"all": [*map(str, range(70_000)), "final"]}
    assert ids(client.query("c", "state not in {all}", filter_params=many)) == [0, 2, 3, 4]
    assert client.delete("c", filter="state != 'draft'")["delete_count"] == 4


def test_no_write_takes_a_row_out_of_another_partition(client: MilvusClient) -> None:
    client.create_collection("c", dimension=2, **STRONG)
    client.insert("c", rows(3)[2])
    client.create_partition("c", "p")
    for write in [client.insert, client.upsert]:
        with pytest.raises(
            MilvusException, match="key 2 has a row in another partition"
        ):
            write("c", rows(3), partition_name="p")
        write("c", rows(3)[2])
    assert count(client, "c") == count(client, "c", partition_names=["_default"]) == 1

    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("colour", DataType.VARCHAR, max_length=9, is_partition_key=True)
    client.create_collection("keyed", schema=schema)
    client.insert("keyed", rows(2) * 2)
    moved = rows(1)[0] | {"colour": "blue"}
    for batch in [[moved], [row | {"id": 7} for row in rows(2)]]:
        with pytest.raises(MilvusException, match="has a row in another partition"):
            client.insert("keyed", batch)
    assert client.upsert("keyed", moved)["upsert_count"] == 1


def test_stop_words_match_nothing(client: MilvusClient) -> None:
    english = {"type": "english", "stop_words": ["bird"]}
    with_texts(client, "c", english, ["the cat", "Dogs bark", "the birds"])
    assert client.run_analyzer("The dogs", english).tokens == ["dog"]
    assert [ids(hits) for hits in client.search("c", ["the dog", "the"])] == [[1], []]
    for test, found in {
        "text_match(text, 'The birds')": [],
        "text_match(text, 'the cat', minimum_should_match=2)": [],
        "phrase_match(text, 'the dog barks at')": [1],
        "phrase_match(text, 'the')": [],
    }.items():
        assert ids(client.query("c", test)) == found, test
    with pytest.raises(MilvusException, match="the stop word `that` within a phrase"):
        client.query("c", "phrase_match(text, 'dogs that bark')")
    assert client.delete("c", filter="text_match(text, 'the dog')")["delete_count"] == 1


@pytest.mark.parametrize("server", ["lone"], indirect=True)
def test_a_match_names_what_it_cannot_heed(client: MilvusClient) -> None:
    german = {"type": "stop", "stop_words": ["_german_"]}
    for cause, analyzer in {
        "tokenizer `whitespace`": {"tokenizer": "whitespace", "filter": ["lowercase"]},
        "without the filter `lowercase`": {"tokenizer": "standard"},
        "stop words `_german_`": {
            "tokenizer": "standard",
            "filter": ["lowercase", german],
        },
        "analyzer `chinese`": {"type": "chinese"},
        "script without spaces": {"type": "standard"},
    }.items():
        with_texts(client, "c", analyzer, ["cat", "向量数据库"])
        with pytest.raises(MilvusException, match=f"{cause}.*vicinal.own_words"):
            client.delete("c", filter="text_match(text, '数据')")
        assert ids(client.search("c", ["数据"])[0]) == [1]
        client.alter_collection_properties("c", {"vicinal.own_words": True})
        assert ids(client.query("c", "text_match(text, '数据')")) == [1]
        client.drop_collection("c")


def test_a_long_question_keeps_its_rarest_words(client: MilvusClient) -> None:
    known, unknown = (" ".join(f"{start}{n}" for n in range(1_100)) for start in "wx")
    unspaced = "".join(chr(0x4E00 + n) for n in range(700))
    texts = [known, known, "o'rare", "often", "often", "often", unspaced]
    with_texts(client, "c", {"type": "standard"}, texts)
    question = f"often {unknown} {known} O'Rare"
    found = client.search("c", [question, unspaced, "often " * 20_000, unknown])
    assert [sorted(ids(hits)) for hits in found] == [[0, 1, 2], [6], [3, 4, 5], []]
    [long], [short] = client.search("c", [f"w1 {unknown} w1 w2", "w1 w1 w2"], limit=1)
    assert long["distance"] == short["distance"]
    [hits] = client.hybrid_search(
        "c", [AnnSearchRequest([question], "words", {}, 9)], RRFRanker()
    )
    assert sorted(ids(hits)) == [0, 1, 2]
    assert ids(client.query("c", f'text_match(text, "{question}")')) == list(range(6))


def test_keys_are_as_long_as_declared(client: MilvusClient) -> None:
    declared = {
        "id_type": "string",
        "max_length": 65_535,
        "metric_type": "L2",
        "num_shards": 2,
    }
    client.create_collection("c", dimension=2, **declared, **STRONG)
    start = "a" + "é" * 255
    keys = sorted(
        ["a", start + "5", "b", "c" * 65_535, *(f"{start}{n}x" for n in range(9))]
    )
    given = [{"id": key, "vector": [float(n), 0.0]} for n, key in enumerate(keys)]
    with ThreadPoolExecutor(4) as pool:
        assert (
            list(pool.map(lambda row: client.insert("c", row)["ids"][0], given)) == keys
        )
    assert list(client.upsert("c", given)["ids"]) == keys
    client.upsert("c", {"id": keys[2], "size": 1}, partial_update=True)
    assert list(client.get("c", [keys[2]])) == [given[2] | {"size": 1}]
    assert (
        ids(client.get("c", keys[::-1])) == pages(client.query_iterator("c", 4)) == keys
    )
    assert ids(client.query("c", f"id > '{keys[3]}'", offset=1, limit=3)) == keys[5:8]
    assert ids(client.query("c", "id like '%1x'")) == [keys[2]]
    assert pages(client.search_iterator("c", [[0.0, 0.0]], 5)) == keys
    assert ids(client.search("c", ids=[keys[3]], limit=1)[0]) == [keys[3]]
    part = AnnSearchRequest([[0.0, 0.0]], "vector", {}, 3)
    assert ids(client.hybrid_search("c", [part], RRFRanker(), 3, ["*"])[0]) == keys[:3]
    client.delete("c", ids=keys[:2])
    client.delete("c", filter=f"id >= '{keys[4]}'")
    assert ids(client.query("c", f"id != '{keys[2]}'")) == [keys[3]]


def test_names_have_255_bytes(client: MilvusClient, server: Server) -> None:
    database, first, second, alias = ("n" * 254 + end for end in "abcd")
    client.create_database(database)
    assert database in client.list_databases()
    inside = MilvusClient(server.uri, token=server.key, db_name=database)
    inside.create_collection(first, dimension=2, **STRONG)
    inside.create_alias(first, alias)
    inside.insert(alias, rows(2))
    assert inside.describe_collection(first)["collection_name"] == first
    inside.rename_collection(first, second)
    inside.flush(second)
    assert (inside.list_collections(), count(inside, second)) == ([second], 2)
    described = {"alias": alias, "collection_name": second, "db_name": database}
    assert inside.describe_alias(alias) == described
    assert (
        inside.list_aliases()["aliases"]
        == inside.list_aliases(second)["aliases"]
        == [alias]
    )
    if server.key:
        client.create_role("long")
        client.grant_privilege_v2(
            "long", "CollectionReadOnly", second, db_name=database
        )
        [granted] = client.describe_role("long", db_name=database)["privileges"]
        assert (granted["db_name"], granted["object_name"]) == (database, second)
        client.drop_role("long", force_drop=True)
    inside.drop_alias(alias)
    inside.drop_collection(second)
    client.drop_database(database)
    assert database not in client.list_databases()


def test_automatic_keys_pass_over_given_ones(client: MilvusClient) -> None:
    own = {"properties": {"allow_insert_auto_id": "true"}}
    client.create_collection("c", dimension=2, auto_id=True, **own, **STRONG)
    [last] = client.insert("c", {"vector": [1.0, 1.0]})["ids"]
    given = [row | {"id": last + 1 + row["id"]} for row in rows(100)]
    assert list(client.insert("c", given[:60])["ids"]) == ids(given[:60])
    assert list(client.upsert("c", given[40:])["ids"]) == ids(given[40:])
    client.insert("c", [{"vector": [1.0, 1.0]}] * 3)
    assert (count(client, "c"), list(client.get("c", ids(given)))) == (104, given)
