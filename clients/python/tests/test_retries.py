"""The cases of clients/retries.json, which the Rust and TypeScript clients pass too."""

import base64
import json
import select
import socket
import threading
import time
from collections.abc import Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import BaseRequestHandler, ThreadingTCPServer
from typing import Any
from unittest.mock import AsyncMock, Mock, patch

import grpc
import pandas as pd
import pytest
from google.protobuf.duration_pb2 import Duration

import vicinal
from vicinal._api.handles import Remote, channel_of
from vicinal._api.waiting import call_patiently
from vicinal._blocking import run
from vicinal._portable.failures import REASONS
from vicinal._progress import Meter
from vicinal._wheel import IS_PORTABLE
from vicinal.errors import from_code

TABLE = json.loads((Path(__file__).parents[2] / "retries.json").read_text())


class Script:
    """Gives its answers in turn, and the last one from then on."""

    def __init__(self, answers: list[str]) -> None:
        self.attempts = 0
        self._answers = answers
        self._lock = threading.Lock()

    def next(self) -> str:
        with self._lock:
            self.attempts += 1
            return self._answers[: self.attempts][-1]


class Listener(ThreadingTCPServer):
    daemon_threads = True
    request_queue_size = 128


def field(number: int, value: str | bytes) -> bytes:
    """A short field of protobuf that holds a text or a message."""
    data = value.encode() if isinstance(value, str) else value
    assert len(data) < 128
    return bytes([number << 3 | 2, len(data)]) + data


def details_of(refusal: dict[str, Any]) -> Iterator[tuple[str, bytes]]:
    if "retry_after_ms" in refusal:
        wait = Duration()
        wait.FromMilliseconds(refusal["retry_after_ms"])
        yield "google.rpc.RetryInfo", field(1, wait.SerializeToString())
    if "reason" in refusal:
        entry = field(1, "may_be_applied") + field(2, json.dumps(refusal["may_be_applied"]))
        info = field(1, refusal["reason"]) + field(2, "vicinal") + field(3, entry)
        yield "google.rpc.ErrorInfo", info


@contextmanager
def listening(handler: type[BaseRequestHandler]) -> Generator[str]:
    with Listener(("127.0.0.1", 0), handler) as listener:
        threading.Thread(target=listener.serve_forever, args=(0.01,)).start()
        try:
            yield f"127.0.0.1:{listener.server_address[1]}"
        finally:
            listener.shutdown()


@contextmanager
def http_mock(script: Script) -> Generator[str]:
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.rfile.read(int(self.headers["content-length"]))
            if (answer := script.next()) == "ok":
                self.reply(200, {})
            elif answer != "cut":
                refusal = TABLE["refusals"][answer]
                details = [
                    {"type": name, "value": base64.b64encode(value).decode().rstrip("=")}
                    for name, value in details_of(refusal)
                ]
                self.reply(TABLE["codes"][refusal["code"]]["http"], refusal | {"details": details})

        def reply(self, status: int, body: object) -> None:
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

    with listening(Handler) as address:
        yield address


@contextmanager
def grpc_mock(script: Script) -> Generator[str]:
    """A server of grpcio behind a relay, since only that can break a connection."""
    connections: list[socket.socket] = []

    def delete(_request: bytes, context: Any) -> bytes:
        if (answer := script.next()) == "cut":
            connections[-1].shutdown(socket.SHUT_RDWR)
        elif answer != "ok":
            refusal = TABLE["refusals"][answer]
            status = b"".join(
                field(3, field(1, f"type.googleapis.com/{name}") + field(2, value))
                for name, value in details_of(refusal)
            )
            context.set_trailing_metadata([("grpc-status-details-bin", status)])
            context.abort(grpc.StatusCode[refusal["code"].upper()], refusal["message"])
        return b""

    methods: dict[str, Any] = {"Delete": grpc.unary_unary_rpc_method_handler(delete)}
    service = grpc.method_handlers_generic_handler("vicinal.v1.Rows", methods)
    server = grpc.server(ThreadPoolExecutor(2), [service])
    port = server.add_insecure_port("127.0.0.1:0")

    class Relay(BaseRequestHandler):
        def handle(self) -> None:
            connections.append(self.request)
            with socket.create_connection(("127.0.0.1", port)) as inner, suppress(ConnectionError):
                other_end = {self.request: inner, inner: self.request}
                while True:
                    for ready in select.select(list(other_end), [], [])[0]:
                        if not (data := ready.recv(65_536)):
                            return
                        other_end[ready].sendall(data)

    server.start()
    try:
        with listening(Relay) as address:
            yield address
    finally:
        server.stop(None)


def outcome_of_write(db: vicinal.Database) -> dict[str, object] | None:
    async def write() -> None:
        await channel_of(db).call("Rows/Delete", {"collection": "rows"})

    try:
        run(write())
    except vicinal.Error as error:
        wait = error.retry_after
        return {
            "reason": error.reason,
            "may_be_applied": error.may_be_applied,
            "retry_after_ms": None if wait is None else round(wait * 1000),
        }
    return None


@pytest.mark.parametrize("case", TABLE["cases"], ids=lambda case: case["name"])
def test_retries_are_those_of_the_shared_table(case: dict[str, Any]) -> None:
    script = Script(case["answers"])
    calls = case.get("calls", 1)
    mock = http_mock if IS_PORTABLE else grpc_mock
    with mock(script) as address, vicinal.connect(address, retries=2) as db:
        start = time.monotonic()
        with ThreadPoolExecutor(calls) as threads:
            assert list(threads.map(outcome_of_write, [db] * calls)) == [case["error"]] * calls
        assert time.monotonic() - start >= case.get("waits_ms", 0) / 1000
    assert script.attempts == case["attempts"]


def test_a_wait_for_a_model_keeps_the_doubt_of_earlier_attempts() -> None:
    limited = from_code(8, "later", retry_after=1, reason="MODEL_FAILED", may_be_applied=True)
    channel = AsyncMock()
    channel.call.side_effect = [limited, vicinal.Unavailable("away")]
    with pytest.raises(vicinal.Unavailable) as raised:
        run(call_patiently(channel, "Rows/Insert", {}, Meter(False, "rows", "rows")))
    assert raised.value.may_be_applied


def test_a_new_schema_keeps_the_doubt_of_earlier_attempts() -> None:
    remote = Remote(AsyncMock(), "rows")
    partly = from_code(3, "one shard refused", may_be_applied=True)
    attempt = AsyncMock(side_effect=[partly, vicinal.Unavailable("away")])
    with patch("vicinal._api.handles.Schema", side_effect=[Mock(), Mock()]):
        run(remote.fresh_schema())
        with pytest.raises(vicinal.Unavailable) as raised:
            run(remote.with_schema(attempt))
    assert raised.value.may_be_applied


def test_all_reasons_are_known() -> None:
    assert list(REASONS) == TABLE["reasons"]


def test_a_load_that_fails_after_some_rows_may_be_applied(line: vicinal.Collection) -> None:
    good = {"id": [100], "vector": [[1.0, 0.0]], "tens": [0]}
    wrong = {"id": [101], "vector": [[1.0, 0.0, 0.0]], "tens": [0]}
    for tables, may_be_applied in [([wrong], False), ([good, wrong], True)]:
        with pytest.raises(vicinal.InvalidArgument) as raised:
            line.insert(pd.DataFrame(table) for table in tables)
        assert raised.value.may_be_applied == may_be_applied
