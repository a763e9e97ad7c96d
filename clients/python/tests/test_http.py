"""The portable wheel's rules for retries and sessions, against servers that follow a script."""

import asyncio
import base64
import json
import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import pytest
from google.protobuf.duration_pb2 import Duration
from wheels import grpc_address, portable_only

import vicinal
from vicinal._api.handles import channel_of
from vicinal._blocking import run
from vicinal._portable import retries

pytestmark = portable_only("the Rust client has its own tests of these rules")

Step = tuple[int, object]
OK, CUT, HANG = (200, dict[str, object]()), (0, "cut"), (0, "hang")
DOUBT = "; an attempt of this write may have been applied"


def refusal(code: str, text: str = "no", wait_ms: int | None = None) -> Step:
    wait = Duration()
    wait.FromMilliseconds(wait_ms or 0)
    value = base64.b64encode(bytes([10, wait.ByteSize()]) + wait.SerializeToString())
    hint = {"type": "google.rpc.RetryInfo", "value": value.decode().rstrip("=")}
    return 400, {"code": code, "message": text, "details": [] if wait_ms is None else [hint]}


AWAY = refusal("unavailable", "away")


class Node(ThreadingHTTPServer):
    """Takes its steps in turn, and repeats the last."""

    def __init__(self, steps: tuple[Step, ...], cluster: str) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.steps, self.cluster, self.address = steps, cluster, f"127.0.0.1:{self.server_port}"
        self.requests: list[Any] = []


class Handler(BaseHTTPRequestHandler):
    server: Node

    def do_GET(self) -> None:
        self.take(HANG if HANG in self.server.steps else OK)

    def do_POST(self) -> None:
        node, body = self.server, self.rfile.read(int(self.headers["content-length"]))
        if self.headers.get("vicinal-cluster", node.cluster) != node.cluster:
            return self.take(refusal("unavailable", "another cluster"))
        if self.path.endswith("WhoAmI"):
            return self.take(refusal("invalid_argument"))
        node.requests.append(json.loads(body))
        self.take(node.steps[: len(node.requests)][-1])

    def take(self, step: Step) -> None:
        status, body = step
        if step == HANG:
            self.rfile.read()
        if status:
            self.send_response_only(status)
            self.send_header("vicinal-cluster", self.server.cluster)
            self.send_header("vicinal-has-peers", str(self.server.cluster != "lone").lower())
            self.end_headers()
            self.wfile.write(body if isinstance(body, bytes) else json.dumps(body).encode())


Start = Callable[..., Node]


@pytest.fixture
def start(monkeypatch: pytest.MonkeyPatch) -> Iterator[Start]:
    def started(*steps: Step, cluster: str = "a") -> Node:
        node = stack.enter_context(Node(steps, cluster))
        threading.Thread(target=node.serve_forever, args=(0.01,), daemon=True).start()
        stack.callback(node.shutdown)
        return node

    monkeypatch.setattr(retries, "_FIRST_WAIT_S", 0)
    # On busy cores, a slow node must not count as a silent one.
    for name in ("_STRAGGLERS_S", "_MINORITY_S", "_WATCH_PAUSE_S"):
        monkeypatch.setattr(f"vicinal._portable.nodes.{name}", 60)
    with ExitStack() as stack:
        yield started


def call(db: vicinal.Database, method: str = "Rows/Delete", **request: object) -> Any:
    return run(channel_of(db).call(method, request))


@pytest.mark.parametrize(
    ("steps", "attempts", "said"),
    [
        ([AWAY], 3, "^away$"),
        ([CUT, AWAY], 3, f"^away{DOUBT}$"),
        ([refusal("unavailable", "the write is applied, but"), AWAY], 3, f"^away{DOUBT}$"),
        ([(502, b"<h1>Bad Gateway</h1>")], 3, f"502.*Bad Gateway.*{DOUBT}"),
        ([(200, b"<html>")], 1, "not as Vicinal does"),
        ([(308, b"")], 1, "give the final address$"),
        ([refusal("not_found")], 1, "^no$"),
        ([refusal("resource_exhausted")], 1, "^no$"),
        ([refusal("resource_exhausted", wait_ms=1)], 3, "^no$"),
        ([refusal("unavailable", "model `m` is down")], 1, "down$"),
    ],
)
def test_a_write_is_repeated_with_its_id_while_that_can_help(
    start: Start, steps: list[Step], attempts: int, said: str
) -> None:
    node = start(*steps)
    with pytest.raises(vicinal.Error, match=said):
        call(vicinal.connect(node.address, retries=2))
    ids = [request["options"]["request_id"] for request in node.requests]
    assert ids == ids[:1] * attempts


def test_a_wait_beyond_the_timeout_is_reported(start: Start) -> None:
    node = start(refusal("resource_exhausted", wait_ms=300_250))
    with pytest.raises(vicinal.ResourceExhausted) as caught:
        call(vicinal.connect(node.address))
    assert (caught.value.retry_after, len(node.requests)) == (300.25, 1)


def test_an_overloaded_server_gets_one_retry_for_ten_answers(start: Start) -> None:
    busy = refusal("resource_exhausted", "the server is overloaded", wait_ms=0)
    node = start(*[busy] * 101, *[OK] * 10, busy)
    db = vicinal.connect(node.address, retries=1_000, timeout=None)
    for total in (101, 113):
        with pytest.raises(vicinal.ResourceExhausted):
            for _ in range(11):
                call(db)
        assert len(node.requests) == total


def test_a_session_never_goes_back_and_becomes_strong_when_too_long(start: Start) -> None:
    def at(index: int, shards: int = 1) -> list[object]:
        return [{"shard": shard + 1, "index": index} for shard in range(shards)]

    reads = [(200, {"readAt": it}) for it in (at(5), at(9), [], at(1, 1_025))]
    node = start((200, {"positions": at(7)}), *reads)
    db = vicinal.connect(node.address, consistency="session")
    call(db)
    for _ in range(3):
        call(db, "Rows/Count")
    call(db, "Rows/Count", options={"consistency": "eventual"})
    call(db, "Search/Explain", search={})
    assert [it.get("search", it)["options"] for it in node.requests[1:]] == [
        *({"consistency": "CONSISTENCY_SESSION", "session": at(index)} for index in (7, 7, 9)),
        {"consistency": "CONSISTENCY_EVENTUAL"},
        {"consistency": "CONSISTENCY_STRONG"},
    ]


@pytest.mark.parametrize("fault", [AWAY, CUT, HANG])
def test_the_next_node_takes_over(
    start: Start, monkeypatch: pytest.MonkeyPatch, fault: Step
) -> None:
    if fault == HANG:
        monkeypatch.setattr("vicinal._portable.nodes._WATCH_PAUSE_S", 0.5)
    first, second = start(fault), start(OK)
    db = vicinal.connect([first.address, second.address])
    call(db)
    assert first.requests == second.requests != []
    if fault != HANG:
        call(db)
        assert (len(first.requests), len(second.requests)) == (1, 2)


def test_no_request_reaches_another_cluster(start: Start) -> None:
    first, second, other = start(OK), start(OK, AWAY, AWAY, OK), start(OK, cluster="b")
    db = vicinal.connect([first.address, second.address], retries=1)
    first.cluster = "lone"
    call(db)
    with pytest.raises(vicinal.Unavailable, match=r"^away$"):
        call(db)
    with pytest.raises(vicinal.InvalidArgument, match="do not belong to one cluster"):
        call(vicinal.connect([second.address, other.address]))
    assert first.requests == other.requests == []


def test_a_stream_that_breaks_off_is_an_error(start: Start) -> None:
    stream = call(vicinal.connect(start((200, b'{"rowCount":"7"}\n{"ro')).address), "Rows/Export")
    assert stream.next().wait()["row_count"] == 7
    with pytest.raises(vicinal.Unavailable, match="broke off"):
        stream.next().wait()


def test_wrong_addresses_name_the_way_out(
    db: vicinal.Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr("vicinal._portable.link.on_thread")  # No name is looked up.
    for address, said in {
        grpc_address(db): "needs the HTTP port",
        f"https://{db.address}": "TLS",
        "127.0.0.1": "names no port",
        f"{db.address},": "names no host",
        f"ada:secret@{db.address}": "^an address holds no credentials",
        "db.invalid:1": "not sent to db.invalid without TLS",
    }.items():
        with pytest.raises(vicinal.Error, match=said):
            vicinal.connect(address, key="any").list()


@pytest.mark.parametrize(
    ("cursor_bytes", "said"),
    [(0, "does not speak HTTP/1.1.*needs the HTTP port"), (1 << 20, "needs the HTTP port")],
)
def test_the_grpc_port_is_recognised_at_every_attempt(
    db: vicinal.Database, cursor_bytes: int, said: str
) -> None:
    with vicinal.connect(grpc_address(db), retries=0) as wrong:
        for _ in range(30):
            with pytest.raises(vicinal.Error, match=said):
                call(wrong, "History/Changes", cursor=bytes(cursor_bytes))


def test_a_body_beyond_the_limit_is_refused_in_words(db: vicinal.Database) -> None:
    with pytest.raises(vicinal.ResourceExhausted, match=r"limits\.message_bytes"):
        call(db, "History/Changes", cursor=bytes(49 << 20))


async def test_many_tasks_share_few_connections(
    db: vicinal.Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    lookups, look_up = list[str](), socket.getaddrinfo

    def counted(host: str, port: None, type: int) -> object:
        lookups.append(host)
        return look_up("127.0.0.1", port, type=type)

    monkeypatch.setattr(socket, "getaddrinfo", counted)
    async with vicinal.connect_async(db.address.replace("127.0.0.1", "localhost")) as shared:
        assert await asyncio.gather(*(shared.list() for _ in range(300))) == [[]] * 300
    assert 1 <= len(lookups) <= 32
