"""Hooks for schemathesis, which take its requests beyond the first check.

A random request names no collection that exists, and has several mistakes at once. So most are
replaced by a good request with one or two of the random keys. See test_schema.py for the data.
"""

import random
from typing import Any

import schemathesis

ROWS = {"rows": [{"id": 7, "vector": [1, 2], "word": "owl"}]}
IDS = {"ints": {"values": ["7"]}}
VECTOR = {"floats": {"values": [1, 2]}}
COLUMNS = [{"name": "vector", "vectors": VECTOR}, {"name": "word", "strings": {"values": ["owl"]}}]
BATCH = {"rows": {"ids": IDS, "columns": COLUMNS}}
VECTORS = [{"name": "vector", "dimension": 2, "metric": "l2"}]
SPEC = {"spec": {"name": "spare", "vectors": [{**VECTORS[0], "metric": "METRIC_L2"}]}}
FILLED = {"collection": "filled"}
SPARE = {"collection": "spare"}

# Good requests, by the last part of their path.
GOOD: dict[str, list[dict[str, Any]]] = {
    "collections": [{**SPARE, "vectors": VECTORS}],
    "{collection}": [{"vectors": VECTORS}],
    **{verb: [ROWS] for verb in ("insert", "upsert")},
    "update": [ROWS, {"values": {"price": 2}, "filter": "id < 9"}],
    "delete": [{"ids": [8]}, {"filter": "id = 9"}],
    "get": [{"ids": [1, 50], "columns": ["**"]}],
    **{verb: [{"filter": "price > 3"}] for verb in ("count", "export")},
    "scroll": [{"order_by": "price"}, {"filter": "price > 3"}],
    "aggregate": [{"group_by": ["month(made)"], "figures": ["avg(price)"]}],
    **{
        verb: [
            {"vector": [1, 2]},
            {"text": "fox"},
            {"id": 1, "text": "red"},
            {"id": 1, "group_by": "word"},
        ]
        for verb in ("search", "explain")
    },
    "search_batch": [{"vectors": [[1, 2]]}, {"texts": ["fox"]}],
    "analyze": [{"text": "red fox"}],
    **{call: [FILLED | BATCH] for call in ("Insert", "Upsert", "Update")},
    **{call: [{**FILLED, "ids": IDS}] for call in ("Get", "Delete")},
    **{
        call: [FILLED]
        for call in ("Aggregate", "Analyze", "Count", "DescribeCollection", "Export", "Flush")
        + ("Map", "Route", "Scroll", "StartTrial", "GetTrial", "CancelTrial", "WarmCollection")
    },
    "Search": [{**FILLED, "vector": VECTOR, "k": 3}],
    "SearchBatch": [{**FILLED, "vectors": VECTOR, "k": 3}],
    "Explain": [{"search": {**FILLED, "vector": VECTOR, "k": 3}}],
    **{call: [SPEC] for call in ("CreateCollection", "ApplyCollection")},
    **{call: [SPARE] for call in ("AddColumn", "DropColumn", "DropCollection")},
    **{call: [FILLED] for call in ("DescribeHistory", "Erase", "VerifyCollection")},
    "CloneCollection": [{**FILLED, "into": "copy"}, {**SPARE, "dropped": True}],
    "Undo": [{**FILLED, "agoUs": "1000"}],
    "SetAlias": [{**FILLED, "alias": "other"}],
    **{
        call: [{"name": "other"}]
        for call in ("CreateKey", "UpdateKey", "RotateKey", "DropKey", "UpdateUser", "DropUser")
    },
    "CreateUser": [{"name": "other", "password": "a long enough one"}],
    "GrantRight": [{"role": "other", "grant": {"right": "RIGHT_READ", "scope": "default"}}],
}


@schemathesis.hook
def before_call(_: schemathesis.HookContext, case: schemathesis.Case[Any], **__: Any) -> None:
    luck = random.Random(repr((case.path, case.path_parameters, case.query, case.body)))
    last = case.path.rsplit("/", 1)[1]
    is_reshaping = last == "{collection}" and case.method != "GET"
    if luck.random() < 0.85:
        if "{collection}" in case.path:
            case.path_parameters["collection"] = "spare" if is_reshaping else "filled"
            case.query.pop("database", None)
        if isinstance(case.body, dict) and last in GOOD:
            keys = luck.sample(sorted(case.body), min(len(case.body), luck.choice([1, 1, 2])))
            case.body = luck.choice(GOOD[last]) | {key: case.body[key] for key in keys}

    # Schemathesis also uses names that it finds in answers. The test's key and collection must last.
    body = case.body if isinstance(case.body, dict) else {}
    if is_reshaping and case.path_parameters.get("collection") == "filled":
        case.path_parameters["collection"] = "spare"
    if last in ("DropCollection", "DropColumn") and body.get("collection") == "filled":
        body["collection"] = "spare"
    # A standby would refuse all later writes.
    if last in ("Demote", "Follow"):
        case.body = body | {"database": "spare"}
    if body.get("name") == "the-fuzzer":
        body["name"] = "other"
    # A profile takes as long as it is asked to.
    if last == "Profile" and body.get("seconds", 0) in range(3600):
        body["seconds"] = 1
