"""Threads, asyncio, forks, signals and the life of a local server."""

import asyncio
import gc
import multiprocessing
import operator
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from wheels import compiled_only

import vicinal
from vicinal import Collection, Database, Vector

PATIENCE_S = 120
pytestmark = pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")


@pytest.fixture
def silent() -> Iterator[socket.socket]:
    """A port that takes connections and never answers."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener


def address_of(listener: socket.socket) -> str:
    return f"127.0.0.1:{listener.getsockname()[1]}"


def python(script: str) -> subprocess.Popen[str]:
    return subprocess.Popen([sys.executable, "-P", "-c", script], stdout=subprocess.PIPE, text=True)


def test_import_loads_no_heavy_library_and_starts_no_thread() -> None:
    script = "import os, sys, vicinal; print(len(os.listdir('/proc/self/task')), *sys.modules)"
    threads, *modules = python(script).communicate()[0].split()
    assert threads == "1"
    assert not {"numpy", "pandas", "asyncio", "subprocess", "grpc"} & set(modules)


def test_both_clients_have_the_same_methods() -> None:
    def public(of: type) -> set[str]:
        return {name for name in dir(of) if not name.startswith("_")}

    assert public(Database) == public(vicinal.AsyncDatabase)
    assert public(Collection) == public(vicinal.AsyncCollection)


def test_threads_share_a_collection(line: Collection) -> None:
    with ThreadPoolExecutor(8) as pool:
        assert list(pool.map(lambda x: line.search([x, 0]).ids[0], range(100))) == list(range(100))


async def test_tasks_share_a_collection(db: Database) -> None:
    async with vicinal.connect_async(db.address) as database:
        points = await database.create("a", vector=Vector(1, "l2"))
        await points.insert({"id": [x], "vector": [[x]]} for x in range(20))
        found = await asyncio.gather(*(points.search([x]) for x in range(20)))
        assert [hits.ids[0] for hits in found] == list(range(20))
        assert [len(page) async for page in points.scroll(page_rows=15)] == [15, 5]
        assert sum([len(page) async for page in points.export()]) == 20
        assert [len(page) for page in db["a"].scroll()] == [20]
    with pytest.raises(vicinal.InvalidArgument, match="closed"):
        await points.count()


def test_a_connection_outlives_event_loops(db: Database, line: Collection) -> None:
    points = vicinal.connect_async(db.address)[line.name]
    before = len(os.listdir("/proc/self/fd"))
    assert [asyncio.run(points.count()) for _ in range(50)] == [100] * 50
    assert len(os.listdir("/proc/self/fd")) < before + 10


async def test_a_waiting_task_can_be_cancelled(silent: socket.socket) -> None:
    database = await vicinal.connect_async(address_of(silent), timeout=None)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(database.list(), 0.05)


def test_a_call_ends_at_its_timeout(silent: socket.socket) -> None:
    with pytest.raises(vicinal.DeadlineExceeded):
        vicinal.connect(address_of(silent), timeout=0.05).list()


def test_a_waiting_call_frees_the_gil_and_takes_ctrl_c(silent: socket.socket) -> None:
    child = python(f"""
import signal, threading, vicinal
signal.signal(signal.SIGINT, signal.default_int_handler)
db = vicinal.connect({address_of(silent)!r}, timeout=None)
try:
    threading.Timer(0.2, signal.raise_signal, [signal.SIGINT]).start()
    db.list()
except KeyboardInterrupt:
    print("interrupted")
""")
    try:
        assert child.communicate(timeout=PATIENCE_S)[0] == "interrupted\n"
    finally:
        child.kill()


@compiled_only("HTTP/1.1 has no pings")
def test_an_idle_connection_answers_pings(silent: socket.socket) -> None:
    settings, ping = b"\0\0\0\4\0\0\0\0\0", b"\0\0\x08\6\0\0\0\0\0" + b"anybody?"
    with vicinal.connect(address_of(silent)), silent.accept()[0] as peer:
        peer.settimeout(PATIENCE_S)
        peer.sendall(settings + ping)
        assert any(b"anybody?" in part for part in iter(lambda: peer.recv(4096), b""))


def test_a_write_whose_answer_is_lost_happens_once(db: Database, line: Collection) -> None:
    """A relay cuts the connection in place of the first answer after the write."""
    cuts: list[bytes] = []

    async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while data := await reader.read(65_536):
            if not cuts and line.count() == 99:
                cuts.append(data)
                break
            writer.write(data)
        writer.close()

    async def relay(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        host, port = db.address.split(":")
        answers, requests = await asyncio.open_connection(host, port)
        await asyncio.gather(copy(reader, requests), copy(answers, writer))

    async def delete() -> int:
        relaying = await asyncio.start_server(relay, "127.0.0.1", 0)
        async with relaying, vicinal.connect_async(address_of(relaying.sockets[0])) as database:
            return await database["line"].delete(filter="id = 5")

    assert asyncio.run(delete()) == 1
    assert cuts


def test_forked_workers_use_an_inherited_collection(db: Database, line: Collection) -> None:
    def work(worker: int) -> None:
        # Workers that drew the same request ids would lose writes here.
        line.insert({"id": 100 + worker, "vector": [0, 1], "tens": 0})
        assert asyncio.run(vicinal.connect_async(db.address).list()) == ["line"]
        db.close()
        gc.collect()

    workers = [
        multiprocessing.get_context("fork").Process(target=work, args=[n], daemon=True)
        for n in range(4)
    ]
    with ThreadPoolExecutor() as pool:
        searches = pool.map(lambda _: len(line.search([0, 0])), range(300))
        for worker in workers:
            worker.start()
        assert set(searches) == {10}
    for worker in workers:
        worker.join(PATIENCE_S)
        assert worker.exitcode == 0
    assert line.count() == 104


def test_spawned_workers_get_handles_and_return_hits(db: Database, line: Collection) -> None:
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        assert pool.apply(operator.methodcaller("search", [7, 0]), [line])[0]["id"] == 7
        assert pool.apply(operator.methodcaller("list"), [db]) == ["line"]


@pytest.mark.parametrize("end", ["pass", f"os.kill(os.getpid(), {signal.SIGKILL})"])
def test_a_local_server_ends_with_its_process(end: str) -> None:
    child = python(f"import os, vicinal; print(vicinal.local().log_path, flush=True); {end}")
    log = Path(child.communicate()[0].strip())
    assert log.name == "log"
    deadline = time.monotonic() + PATIENCE_S
    # The folder is removed only after the server has ended.
    while log.parent.exists():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def test_a_closed_port_is_reported_at_once() -> None:
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        with pytest.raises(vicinal.Unavailable, match="cannot reach"):
            vicinal.connect(address_of(unused))
