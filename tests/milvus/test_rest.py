"""The REST API: its values, its refusals and its guards. `node` tests each of its calls."""

import json
import socket
import ssl
import subprocess
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import grpc
from pymilvus.grpc_gen import milvus_pb2, milvus_pb2_grpc
from servers import ENVIRONMENT, HTTP, PATIENCE_S, Server, serving

STRONG = {"consistencyLevel": "Strong"}


def post(server: Server, path: str, body: object, **headers: str) -> tuple[int, Any]:
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    headers["authorization"] = f"Bearer {server.key}"
    request = urllib.request.Request(f"{server.uri}/v2/vectordb/{path}", data, headers)
    try:
        with HTTP.open(request, timeout=PATIENCE_S) as answer:
            return answer.status, json.load(answer)
    except urllib.error.HTTPError as refusal:
        return refusal.code, json.load(refusal)


def ok(server: Server, path: str, **body: object) -> Any:
    status, answer = post(server, path, {"collectionName": "c", **body})
    assert (status, answer["code"]) == (200, 0), answer
    return answer["data"]


def test_every_type_comes_back_and_can_be_sent_again(server: Server) -> None:
    # What is sent, and what is answered.
    values: dict[str, tuple[object, object]] = {
        "Int64": (str(2**63 - 1), 2**63 - 1),
        "Bool": (True, True),
        "Int8": (-128.0, -128),
        "Float": (0.1, 0.1),
        "Double": (1e-300, 1e-300),
        "VarChar": ('"heavy" rain ü', '"heavy" rain ü'),
        "JSON": ({"a": [1]}, '{"a": [1]}'),
        "Array": ([1, 2], {"Data": {"IntData": {"data": [1, 2]}}}),
        "FloatVector": ([0.1] * 8, [0.1] * 8),
        "Float16Vector": ([1] * 8, "ADwAPAA8ADwAPAA8ADwAPA=="),
        "BFloat16Vector": ([1] * 8, "gD+AP4A/gD+AP4A/gD+APw=="),
        "Int8Vector": ([-1] * 8, [-1] * 8),
        "BinaryVector": ([15], "Dw=="),
        "SparseFloatVector": (
            {"indices": [9, 7], "values": [2, 0.5]},
            {"7": 0.5, "9": 2},
        ),
    }
    vectors = [kind for kind in values if kind.endswith("Vector")]
    params: dict[str, object] = {kind: {"dim": 8} for kind in vectors[:-1]}
    params |= {
        "VarChar": {"max_length": 99, "enable_analyzer": True},
        "Array": {"max_capacity": 2},
    }
    roles: dict[str, dict[str, object]] = {"Int64": {"isPrimary": True}, "VarChar": {}}
    roles["Array"] = {"elementDataType": "Int16", "nullable": True}
    fields = [
        {"fieldName": kind, "dataType": kind, "elementTypeParams": params.get(kind)}
        | roles.get(kind, {"nullable": True})
        for kind in values
    ] + [{"fieldName": "words", "dataType": "SparseFloatVector"}]
    ends = {"inputFieldNames": ["VarChar"], "outputFieldNames": ["words"]}
    functions = [{"name": "f", "type": "BM25", **ends}]
    schema = {"fields": fields, "functions": functions, "enableDynamicField": True}
    wanted = [{"fieldName": name} for name in [*vectors, "words"]]
    ok(server, "collections/create", schema=schema, indexParams=wanted, params=STRONG)
    sent, full = (
        {kind: both[at] for kind, both in values.items()} | {"x": [1]} for at in (0, 1)
    )
    least = {"Int64": 1, "VarChar": ""}
    for rows in [[least, sent], [dict.fromkeys(values) | least, full]]:
        ok(server, "entities/upsert", data=rows)
        assert ok(server, "entities/query") == [dict.fromkeys(values) | least, full]
    for name in [*vectors, "words"]:
        [hit] = ok(
            server, "entities/search", annsField=name, data=[sent.get(name, "rain")]
        )
        assert (hit["Int64"], hit.keys()) == (2**63 - 1, {"Int64", "distance"})


def test_options_have_their_effect(server: Server) -> None:
    ok(server, "collections/create", Dimension="2", metricType="L2", params=STRONG)
    ok(
        server,
        "entities/insert",
        data=[{"id": n, "vector": [n, 0], "g": n // 2} for n in range(6)],
    )
    searches: list[tuple[dict[str, object], list[int]]] = [
        ({"limit": 2, "offset": 1}, [1, 2]),
        ({"searchParams": {"params": {"radius": 9.5, "range_filter": 1}}}, [1, 2, 3]),
        ({"searchParams": {"radius": 2, "metricType": "L2"}}, [0, 1]),
        ({"groupingField": "g"}, [0, 2, 4]),
        ({"filter": "id in {a} and g > {b}", "exprParams": {"a": [1, 5], "b": 0}}, [5]),
        ({"filter": "id < 0", "outputFields": ["*"]}, []),
        ({"data": None, "ids": [5], "limit": 2}, [5, 4]),
    ]
    for options, found in searches:
        hits = ok(server, "entities/search", **{"data": [[0, 0]], **options})
        assert [hit["id"] for hit in hits] == found, options
    ok(server, "entities/upsert", data=[{"id": 1, "h": 2}], partialUpdate=True)
    assert ok(server, "entities/get", id=[1]) == [
        {"id": 1, "vector": [1, 0], "g": 0, "h": 2}
    ]
    ok(server, "collections/truncate")
    assert ok(server, "entities/query", outputFields=["count(*)"]) == [{"count(*)": 0}]


def test_functions_and_fields_come_and_go(server: Server) -> None:
    def names() -> list[str]:
        return [field["name"] for field in ok(server, "collections/describe")["fields"]]

    text = {"max_length": 99, "enable_analyzer": True}
    fields = [
        {"fieldName": "id", "dataType": "Int64", "isPrimary": True},
        {"fieldName": "v", "dataType": "FloatVector", "typeParams": {"dim": 2}},
        {"fieldName": "text", "dataType": "VarChar", "elementTypeParams": text},
        {"fieldName": "n", "dataType": "Int8", "nullable": True},
    ]
    ok(server, "collections/create", schema={"fields": fields}, indexParams=[{"fieldName": "v"}])
    ok(server, "entities/insert", data=[{"id": 1, "v": [1, 1], "text": "heavy rain"}])
    ends = {"inputFieldNames": ["text"], "outputFieldNames": ["words"]}
    function = {"name": "f", "type": "BM25", **ends}
    added = {
        "function": function,
        "outputField": {"fieldName": "words", "dataType": "SparseFloatVector"},
        "indexParams": {"fieldName": "words", "metricType": "BM25"},
    }
    ok(server, "collections/add_function_field", **added)
    [hit] = ok(server, "entities/search", annsField="words", data=["rain"], **STRONG)
    assert hit["id"] == 1
    changed = {**function, "description": "new"}
    ok(server, "collections/alter_function", functionName="f", function=changed)
    described = ok(server, "collections/describe")
    assert described["functions"][0]["description"] == "new"
    wrong: list[tuple[str, dict[str, object], str]] = [
        ("add_function", {"function": {**function, "type": "TextEmbedding"}}, "function"),
        ("add_function_field", {**added, "indexParams": {"fieldName": "v"}}, "of outputField"),
        ("drop_function", {"functionName": "f"}, "field"),
        ("fields/drop", {"fieldName": "n", "fieldId": 101}, "either"),
        ("create", {"schema": {"fields": fields, "structArrayFields": [{}]}}, "struct fields"),
    ]
    for verb, body, words in wrong:
        status, answer = post(server, f"collections/{verb}", {"collectionName": "c", **body})
        assert status == 200 and words in answer["message"], answer
    ok(server, "collections/drop_function_field", functionName="f")
    assert names() == ["id", "v", "text", "n"]
    ok(server, "collections/fields/drop", fieldName="text")
    ok(server, "collections/fields/drop", fieldId=described["fields"][3]["id"])
    assert names() == ["id", "v"]


def test_only_a_named_database_is_altered(lone: Server) -> None:
    assert post(lone, "databases/alter", {"properties": {"a": 1}})[1]["code"] == 1802
    ok(lone, "databases/alter_properties", dbName="default", properties={"a": 1})
    assert {"key": "a", "value": "1"} in ok(lone, "databases/describe")["properties"]
    ok(lone, "databases/alter", dbName="default", propertyKeys=["a"])
    assert {"key": "a", "value": "1"} not in ok(lone, "databases/describe")["properties"]


def create_with_partition_key(server: Server) -> None:
    fields = [
        {"fieldName": "id", "dataType": "Int64", "isPrimary": True},
        {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
        {"fieldName": "team", "dataType": "Int64", "isPartitionKey": True},
    ]
    declared = {"schema": {"fields": fields}, "indexParams": [{"fieldName": "v"}]}
    ok(server, "collections/create", **declared, params={"shardsNum": 2, **STRONG})


def insert_for(server: Server, key: int, team: int) -> str:
    """Returns the refusal, if there is one."""
    body = {"collectionName": "c", "data": [{"id": key, "v": [1, 1], "team": team}]}
    return str(post(server, "entities/insert", body)[1].get("message", ""))


def test_one_partition_wins_a_key_that_several_insert_at_once(server: Server) -> None:
    create_with_partition_key(server)
    teams = [1, 2, 3] * 2
    with ThreadPoolExecutor(len(teams)) as pool:
        for key in range(8):
            refusals = list(pool.map(partial(insert_for, server, key), teams))
            [row] = ok(server, "entities/get", id=key)
            for team, refusal in zip(teams, refusals, strict=True):
                assert not refusal if team == row["team"] else "another partition" in refusal


def test_an_insert_leaves_a_hidden_row_of_another_partition(nodes: list[Server]) -> None:
    admin = nodes[0]
    create_with_partition_key(admin)
    grant = {"right": "RIGHT_WRITE", "scope": "default/c", "rows": "team = 1"}
    admin.call("Access/GrantRight", {"role": "first", "grant": grant})
    admin.call("Access/CreateUser", {"name": "ann", "password": "password", "roles": ["first"]})
    ann = replace(admin, key="ann:password")
    assert [insert_for(admin, 1, 2), insert_for(ann, 2, 1), insert_for(ann, 2, 1)] == [""] * 3
    assert "your row rule hides" in insert_for(ann, 1, 1)
    assert [row["team"] for row in ok(admin, "entities/query")] == [2, 1]
    admin.call("Access/DropUser", {"name": "ann"})
    admin.call("Access/DropRole", {"name": "first"})
    ok(admin, "collections/drop")


def test_long_names_and_keys_wait_for_their_feature_level() -> None:
    with serving() as server:
        server.call("Cluster/HoldLevel", {"level": 14})
        create_with_partition_key(server)
        assert not insert_for(server, 1, 1) and "another partition" in insert_for(server, 1, 2)
        named = {"collectionName": "d", "dimension": 2, "idType": "VarChar"}
        ok(server, "collections/create", **named, params={"max_length": 999})
        long = {
            "collections/create": {"collectionName": "n" * 200, "dimension": 2},
            "entities/insert": {**named, "data": [{"id": "k" * 999, "vector": [1, 1]}]},
        }
        for path, body in long.items():
            assert "need feature level 16" in post(server, path, body)[1]["message"]
        server.call("Cluster/Upgrade", {})
        for path, body in long.items():
            assert post(server, path, body)[1]["code"] == 0


def test_wrong_costly_and_foreign_requests_are_refused() -> None:
    with serving({"limits.message_bytes": str(8 << 20)}) as server:
        ok(server, "collections/create", dimension=2)
        uneven = [{"id": 1, "vector": [1, 1]}, {"id": 2}]
        wrong: list[tuple[str, dict[str, object], int, str]] = [
            ("query", {"collectionName": "none"}, 100, "can't find collection"),
            ("query", {"dbName": "none"}, 800, "database not found"),
            ("query", {"limit": "many"}, 1801, "limit"),
            ("delete", {}, 1802, "filter is required"),
            ("search", {"data": [1, 2]}, 1801, "list of queries"),
            (
                "insert",
                {"data": [{"id": 1, "vector": [1] * n} for n in (1, 3)]},
                1804,
                "has 2",
            ),
            ("insert", {"data": [{"id": 1.5, "vector": [1, 1]}]}, 1804, "field id"),
            (
                "upsert",
                {"data": uneven, "partialUpdate": True},
                1100,
                "only some have vector",
            ),
            ("insert", {"data": [{}] * 800_000}, 1100, "so many parts"),
            ("query", {"unknown": [{}] * 200_000}, 1100, "so many parts"),
        ]
        for verb, body, code, words in wrong:
            status, answer = post(
                server, f"entities/{verb}", {"collectionName": "c", **body}
            )
            assert (status, answer["code"]) == (200, code) and words in answer[
                "message"
            ], answer
        for port in [server, replace(server, grpc=server.http)]:
            for foreign in [
                {"origin": "https://other.example"},
                {"host": "other.example"},
            ]:
                assert (
                    post(port, "collections/drop", {"collectionName": "c"}, **foreign)[
                        0
                    ]
                    == 403
                )
            for empty in [b"", "{}".encode("utf-8-sig")]:
                assert post(port, "collections/list", empty) == (
                    200,
                    {"code": 0, "data": ["c"]},
                )
            assert (
                "UTF-8"
                in post(port, "collections/list", "{}".encode("utf-16"))[1]["message"]
            )
            assert post(port, "collections/list", b" " * (9 << 20))[0] == 413
            assert post(port, "users/list", {})[0] == 404


def test_credentials_rights_and_row_rules_hold(nodes: list[Server]) -> None:
    admin = nodes[1]
    ok(
        admin,
        "collections/create",
        dimension=2,
        idType="VarChar",
        params={"max_length": 999},
    )
    ok(
        admin,
        "collections/fields/add",
        schema={"fieldName": "team", "dataType": "Int8", "nullable": True},
    )
    ok(admin, "entities/insert", data=[{"id": "hidden", "vector": [1, 1], "team": 2}])
    grant = {"right": "RIGHT_WRITE", "scope": "default/c", "rows": "team = 1"}
    admin.call("Access/GrantRight", {"role": "team", "grant": grant})
    admin.call(
        "Access/CreateUser",
        {"name": "eve", "password": "pass:word.", "roles": ["team"]},
    )
    eve, key = replace(admin, key="eve:pass:word."), "k" * 999
    ok(eve, "entities/insert", data=[{"id": key, "vector": [1, 1], "team": 1}])
    for verb in ["query", "search"]:
        found = ok(eve, f"entities/{verb}", data=[[1, 1]], **STRONG)
        assert [row["id"] for row in found] == [key]
    assert ok(eve, "entities/delete", filter="team > 0") == {"deleteCount": 1}
    for path, name in [("collections/drop", "c"), ("entities/query", "other")]:
        assert post(eve, path, {"collectionName": name})[0] == 403
    for token in ["", "eve:wrong password"]:
        status, answer = post(replace(admin, key=token), "collections/list", {})
        assert (status, answer["code"]) == (401, 1800)
    admin.call("Access/DropUser", {"name": "eve"})
    admin.call("Access/DropRole", {"name": "team"})
    ok(admin, "collections/drop")


def test_the_grpc_port_answers_both_versions_of_http_under_tls(tmp_path: Path) -> None:
    def run(line: str) -> bytes:
        return subprocess.check_output(line.split(), cwd=tmp_path, env=ENVIRONMENT)

    names = "-subj /CN=test -addext subjectAltName=IP:127.0.0.1"
    run(
        f"openssl req -x509 -newkey ed25519 -nodes -keyout key -out certificate {names}"
    )
    files = {
        f"server.tls.{name}": str(tmp_path / name) for name in ["certificate", "key"]
    }
    with serving(files) as server:
        for version in ["--http1.1", "--http2"]:
            curl = f"curl -sS {version} --cacert certificate https://{server.grpc}"
            assert (
                json.loads(run(f"{curl}/v2/vectordb/collections/list -d {{}}"))["data"]
                == []
            )
            assert b"vicinal_" not in run(f"{curl}/metrics")
        # Node's module https and Java's HttpURLConnection name no protocol.
        curl = f"curl -sS --no-alpn --cacert certificate https://{server.grpc}"
        assert json.loads(run(f"{curl}/v2/vectordb/collections/list -d {{}}"))["code"] == 0
        context = ssl.create_default_context(cafile=tmp_path / "certificate")
        host, port = server.grpc.split(":")
        plain = socket.create_connection((host, int(port)), PATIENCE_S)
        with context.wrap_socket(plain, server_hostname=host) as unnamed:
            unnamed.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            assert unnamed.recv(9)[3] == 4, "HTTP/2 begins with its settings"
        assert "needs TLS" in post(server, "collections/list", {})[1]["message"]


def test_a_request_beyond_the_limit_is_shed() -> None:
    with serving({"limits.max_requests": "1"}) as server:
        host, port = server.grpc.split(":")
        with socket.create_connection((host, int(port)), PATIENCE_S) as held:
            head = "host: localhost\r\nexpect: 100-continue\r\ncontent-length: 2\r\n\r\n"
            held.sendall(f"POST /v2/vectordb/entities/query HTTP/1.1\r\n{head}".encode())
            assert b"100 Continue" in held.recv(99)
            status, answer = post(server, "entities/query", {})
            assert (status, answer["code"]) == (429, 8)
            assert answer["extraInfo"]["reason"] == "OVERLOADED"
            assert int(answer["extraInfo"]["retry_after_ms"]) > 0


def test_failures_carry_their_fields_here_and_in_grpc(lone: Server) -> None:
    fields = {"reason": "OTHER", "may_be_applied": "false"}
    for path in ["collections/describe", "no/such/call"]:
        assert post(lone, path, {"collectionName": "none"})[1]["extraInfo"] == fields
    with grpc.insecure_channel(lone.grpc) as channel:
        request = milvus_pb2.DescribeCollectionRequest(collection_name="none")
        answer = milvus_pb2_grpc.MilvusServiceStub(channel).DescribeCollection(request)
    assert dict(answer.status.extra_info) == fields
