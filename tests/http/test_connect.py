"""Calls by Connect's own transport for browsers, with code that is generated from proto/."""

from servers import node, serving


def test_connect_makes_unary_calls_and_reads_errors() -> None:
    with serving() as server:
        seen = node("connect.js", f"http://{server.http}")
    assert seen["ids"] == [str(2**63 - 1), "1"]
    assert seen["words"] == ["near", "far"]
    assert seen["error"]["code"] == "NotFound"
    assert "absent" in seen["error"]["message"]
    assert seen["error"]["requestId"]
