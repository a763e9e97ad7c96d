"""Compression, pools and traces."""

import asyncio
import contextlib
import json
import socket
import sys
import threading
import time
from collections.abc import Generator
from pathlib import Path
from types import SimpleNamespace

import pytest
from wheels import compiled_only

import vicinal
from vicinal._api.handles import channel_of
from vicinal._wheel import IS_PORTABLE


@contextlib.contextmanager
def proxy(address: str) -> Generator[tuple[str, list[list[int]]], None, None]:
    """Gives its own address, and the bytes that each connection has sent and received."""
    traffic: list[list[int]] = []
    host, port = address.rsplit(":", 1)

    def copy(source: socket.socket, sink: socket.socket, counts: list[int], way: int) -> None:
        with source, contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                counts[way] += len(data)
                sink.sendall(data)

    def serve(listener: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, server = listener.accept()[0], socket.create_connection((host, int(port)))
                traffic.append([0, 0])
                for way, ends in enumerate([(client, server), (server, client)]):
                    arguments = (*ends, traffic[-1], way)
                    threading.Thread(target=copy, args=arguments, daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, args=(listener,), daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}", traffic
        listener.shutdown(socket.SHUT_RDWR)


@pytest.mark.parametrize("compress", [False, True])
def test_texts_are_compressed_on_request(db: vicinal.Database, compress: bool) -> None:
    db.create("texts", vector=vicinal.Vector(1, "l2"), columns={"text": str})
    text = "the same words again " * 2_000
    with (
        proxy(db.address) as (address, traffic),
        vicinal.connect(address, compress=compress) as far,
    ):
        far["texts"].insert({"id": [1], "vector": [[0]], "text": [text]})
        assert list(far["texts"].get([1], columns=["text"])["text"]) == [text]
        # The HTTP port takes no compressed request.
        expected = [compress and not IS_PORTABLE, compress]
        assert [count < len(text) for count in traffic[0]] == expected


@compiled_only("over HTTP/1.1, a connection is opened only when all others are busy")
def test_all_connections_of_a_pool_get_calls(db: vicinal.Database) -> None:
    with proxy(db.address) as (address, traffic), vicinal.connect(address, connections=3) as far:
        for _ in range(60):
            far.list()
        assert [sent > 20 * 9 for sent, _ in traffic] == [True] * 3


def test_wrong_options_of_connections_are_refused(db: vicinal.Database) -> None:
    with pytest.raises(vicinal.InvalidArgument, match="`connections`"):
        vicinal.connect(db.address, connections=0)
    with pytest.raises(vicinal.InvalidArgument, match="`keep_alive`"):
        vicinal.connect(db.address, keep_alive=0)


@compiled_only("HTTP/1.1 has no shared streams")
def test_small_calls_share_a_stream_unless_that_is_turned_off(db: vicinal.Database) -> None:
    db.create("points", vector=vicinal.Vector(1, "l2")).insert([[0], [5]], ids=[1, 2])

    def bytes_received(multiplex: bool) -> int:
        with (
            proxy(db.address) as (address, traffic),
            vicinal.connect(address, multiplex=multiplex) as far,
        ):
            assert all(list(far["points"].search([4], k=1).ids) == [2] for _ in range(200))
            return traffic[0][1]

    # Each plain answer has two more frames of 9 bytes, and the id of its request.
    assert bytes_received(False) - bytes_received(True) > 100 * 2 * 9


@compiled_only("HTTP/1.1 has no pings")
def test_an_idle_connection_sends_pings(db: vicinal.Database) -> None:
    with proxy(db.address) as (address, traffic), vicinal.connect(address, keep_alive=0.01) as far:
        far.list()
        # A ping has 17 bytes.
        enough, end = traffic[0][0] + 2 * 17, time.monotonic() + 10
        while traffic[0][0] < enough:
            assert time.monotonic() < end
            time.sleep(0.05)


def test_calls_carry_the_given_trace_or_that_of_opentelemetry(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def header(trace_id: int) -> str:
        return f"00-{trace_id:032x}-{7:016x}-01"

    def create(name: str) -> None:
        db.create(name, vector=vicinal.Vector(1, "l2"))

    async def drop(name: str, trace_id: int) -> None:
        with vicinal.trace(header(trace_id)):
            await vicinal.connect_async(db.address).drop(name)

    async def drop_both() -> None:
        await asyncio.gather(drop("given", 4), drop("none", 5))

    settings = {"search.profile_machine": False, "audit.enabled": "always"}
    with vicinal.local(tmp_path, settings=settings) as db:
        with vicinal.trace(header(1)):
            create("given")
        create("none")
        asyncio.run(drop_both())
        context = SimpleNamespace(is_valid=True, trace_id=2, span_id=7, trace_flags=1)
        span = SimpleNamespace(get_span_context=lambda: context)
        module = SimpleNamespace(get_current_span=lambda: span)
        monkeypatch.setitem(sys.modules, "opentelemetry.trace", module)
        create("current")
        with vicinal.trace(header(3)):
            create("both")
        with vicinal.trace("yesterday"), pytest.raises(vicinal.InvalidArgument, match="tracepar"):
            db.list()

    files = sorted((tmp_path / "audit").iterdir())
    lines = [json.loads(line) for file in files for line in file.read_text().splitlines()]
    traces = [int(line.get("trace_id") or "0", 16) for line in lines if "Collection" in str(line)]
    assert (traces[:2], set(traces[2:4]), traces[4:]) == ([1, 0], {4, 5}, [2, 3])


@compiled_only("Python's own limit on recursion holds in the portable wheel")
def test_a_request_that_contains_itself_is_refused(db: vicinal.Database) -> None:
    stage: dict[str, object] = {}
    stage["inputs"] = [stage]
    with pytest.raises(vicinal.InvalidArgument, match="deeper than 100 levels"):
        asyncio.run(channel_of(db).call("Search/Search", {"query": stage}))
