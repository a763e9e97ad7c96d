"""A stock generator makes a working client of /openapi.json."""

import json
from collections.abc import Iterator
from typing import Any

from servers import TREE, node, serving


def test_a_generated_client_works() -> None:
    with serving() as server:
        seen = node("stock.js", f"http://{server.http}")
    assert seen == {
        "others": [{"id": "1", "word": "east"}],
        "planned": 1,
        "changes": [],
        "export": ["text/plain; charset=utf-8", 2],
        "count": "2",
        "error": "invalid_argument",
    }


def within(schema: Any) -> Iterator[dict[str, Any]]:
    if isinstance(schema, dict):
        yield schema
        parts = [schema.get("items"), schema.get("additionalProperties")]
        parts += [part for key in ("anyOf", "oneOf", "allOf") for part in schema.get(key, [])]
        for part in [*parts, *schema.get("properties", {}).values()]:
            yield from within(part)


def test_the_description_has_nothing_that_other_generators_trip_over() -> None:
    api = json.loads((TREE / "proto/openapi.json").read_text())
    for name, schema in api["components"]["schemas"].items():
        for part in within(schema):
            assert "default" not in part, name
            assert True not in [part.get("items"), *part.get("properties", {}).values()], name
            assert None not in part.get("enum", []), name
            if isinstance(part.get("type"), list) and len(kinds := {*part["type"]} - {"null"}) > 1:
                assert not kinds & {"array", "object"}, name
    for operation in (it for path in api["paths"].values() for it in path.values()):
        for body in (operation.get("requestBody", {}), operation["responses"]["200"]):
            for content in body.get("content", {}).values():
                assert content["schema"].keys() <= {"$ref", "type"}, operation["operationId"]
