"""The REST API: its values, its refusals and its guards. `node` tests each of its calls."""

import json
import socket
import subprocess
import urllib.error
import urllib.request
from dataclasses import replace
from pathlib import Path
from typing import Any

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
