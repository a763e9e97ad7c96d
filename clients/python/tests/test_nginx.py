"""Loads and searches behind nginx: the compiled wheel by `grpc_pass`, the other by `proxy_pass`."""

import contextlib
import json
import re
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pytest
from wheels import compiled_only

import vicinal
from vicinal import Database, MultiVector, ResourceExhausted, SparseVector, Vector
from vicinal._build import IS_PORTABLE

MANUAL = Path(__file__).parents[3] / "docs/tls.md"
# Debian's settings, with all files in the test's folder.
MAIN = """
daemon off;
master_process off;
pid nginx.pid;
events {{ worker_connections 768; }}
http {{
    sendfile on;
    tcp_nopush on;
    gzip on;
    access_log access.log;
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    scgi_temp_path scgi;
    uwsgi_temp_path uwsgi;
    {server}
}}
"""
VECTORS = np.random.default_rng(1).standard_normal((3_000, 768), np.float32)
WAY_OUT = r"proxy.*413.*client_max_body_size"


class Proxy(NamedTuple):
    db: Database
    log: Path

    def logged(self, method: str, status: int) -> int:
        return len(re.findall(rf'/{method} HTTP/\S+" {status} ', self.log.read_text()))


def manual_server() -> str:
    """The manual's configuration for this wheel."""
    servers: list[str] = re.findall(r"(?ms)^server \{.*?^\}", MANUAL.read_text())
    [own] = (it for it in servers if ("proxy_pass" if IS_PORTABLE else "grpc_pass") in it)
    return own


@contextlib.contextmanager
def nginx(server: str, db: Database, folder: Path) -> Iterator[Proxy]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    server = re.sub(r"127\.0\.0\.1:787[89]", db.address, server)
    server = re.sub(r"listen \d+", f"listen 127.0.0.1:{port}", server)
    (folder / "nginx.conf").write_text(MAIN.format(server=server))
    command = ["/usr/sbin/nginx", "-p", str(folder), "-c", "nginx.conf", "-e", "stderr"]
    with subprocess.Popen(command) as process:
        try:
            # nginx writes this file when it listens.
            while not (folder / "nginx.pid").exists():
                assert process.poll() is None, "nginx did not start"
                time.sleep(0.01)
            with vicinal.connect(f"127.0.0.1:{port}") as through:
                yield Proxy(through, folder / "access.log")
        finally:
            process.terminate()


@pytest.fixture
def proxy(db: Database, tmp_path: Path) -> Iterator[Proxy]:
    with nginx(manual_server(), db, tmp_path) as running:
        yield running


@pytest.mark.parametrize("is_bare", [False, True])
def test_loads_and_searches_pass(db: Database, tmp_path: Path, is_bare: bool) -> None:
    server = manual_server()
    if is_bare:
        server = re.sub(r"(?m)^ *(grpc|proxy)_(?!pass).*\n", "", server)
    with nginx(server, db, tmp_path) as proxy:
        rows, ids = proxy.db.create("rows", vector=Vector(768, "l2")), np.arange(3_000)
        assert rows.insert(VECTORS[:600], ids=ids[:600]).inserted == 600
        written = rows.insert(VECTORS, ids=ids)
        assert (written.inserted, written.skipped) == (2_400, list(range(600)))
        assert 2 <= proxy.logged("Insert", 413) <= 6, "each load keeps the size that passes"
        assert rows.upsert(-VECTORS, ids=ids).updated == 3_000
        assert rows.update(VECTORS, ids=ids).updated == 3_000
        assert np.array_equal(rows.get(ids, columns="vector")["vector"], VECTORS)
        assert sum(map(len, rows.export())) == 3_000
        assert rows.search(VECTORS[7], k=1, exact=True).ids.tolist() == [7]


def test_batches_of_searches_keep_their_order(proxy: Proxy) -> None:
    rows = proxy.db.create("rows", {"vector": VECTORS[:7]}, metric="l2")
    wanted = [at % 7 for at in range(600)]
    for queries in VECTORS[wanted], [vicinal.query.Nearest(it) for it in VECTORS[wanted]]:
        refused = proxy.logged("SearchBatch", 413)
        assert [hits.ids[0] for hits in rows.search_batch(queries, k=1)] == wanted
        assert proxy.logged("SearchBatch", 413) > refused


def test_a_batch_in_flight_is_halved_as_it_was_given(db: Database, proxy: Proxy) -> None:
    """The source changes its array after each table, and the last table overwrites a row."""

    def tables() -> Iterator[dict[str, object]]:
        yield {"id": [0], "vector": VECTORS[:1]}
        reused = np.empty((600, 768), np.float32)
        for start in range(1, 1_801, 600):
            reused[:] = VECTORS[start : start + 600]
            yield {"id": np.arange(start, start + 600), "vector": reused}
        yield {"id": [1_800], "vector": VECTORS[:1]}

    written = proxy.db.create("rows", vector=Vector(768, "l2")).upsert(tables())
    assert (written.inserted, written.updated) == (1_801, 1)
    stored = db["rows"].get(range(1_801), columns="vector")["vector"]
    assert np.array_equal(stored, VECTORS[[*range(1_800), 0]])


def test_halves_keep_columns_of_every_kind(db: Database, proxy: Proxy) -> None:
    def row(at: int) -> dict[str, object]:
        values: dict[str, object] = {
            "vector": VECTORS[at, :4],
            "bits": VECTORS[at, :16] > 0,
            "sparse": {at + place: 1.0 + at for place in range(1 + at % 3)},
            "multi": VECTORS[at : at + 1 + at % 4, :2],
            "number": at,
            "tags": [f"{at}-{place}" for place in range(at % 3)],
            "extra": {"at": at},
        }
        return values | {"id": f"row {at}", "text": f"{at:7}" * 1_000, list(values)[at % 7]: None}

    declared: dict[str, Any] = {
        "id": str,
        "vector": Vector(4, "l2", nullable=True),
        "columns": {
            "bits": Vector(16, "hamming", element="binary", nullable=True),
            "sparse": SparseVector(nullable=True),
            "multi": MultiVector(2, "ip", nullable=True),
            "text": str,
            "number": int | None,
            "tags": list[str] | None,
            "extra": dict | None,
        },
    }
    given = [row(at) for at in range(333)]
    parts = given[:1], given[1:]
    for name, through in ("direct", db), ("halved", proxy.db):
        # Behind a small first batch, the large one is in flight when it is refused.
        tables = iter([{key: [it[key] for it in of] for key in of[0]} for of in parts])
        assert through.create(name, **declared).insert(tables).inserted == 333
    assert proxy.logged("Insert", 413)
    direct, halved = (
        list(db[name].get([it["id"] for it in given], columns="**"))
        for name in ("direct", "halved")
    )
    np.testing.assert_equal(halved, direct)


async def test_long_ids_pass_with_a_model_and_with_asyncio(proxy: Proxy) -> None:
    ids = [f"{at:0200}" for at in range(8_000)]
    async with vicinal.connect_async(proxy.db.address) as db:
        rows = await db.create(
            "rows", {"id": ["first"], "text": ["a"]}, embed=lambda texts: np.ones((len(texts), 2))
        )
        assert (await rows.insert({"id": ids, "text": ["a"] * 8_000})).inserted == 8_000
        assert await rows.delete(ids) == 8_000
    assert proxy.logged("Get", 413) and proxy.logged("Delete", 413)


@pytest.mark.parametrize("place", [0, 5, 9])
def test_a_row_that_is_too_large_is_named_with_the_way_out(proxy: Proxy, place: int) -> None:
    rows = proxy.db.create("rows", vector=Vector(1, "l2"), columns={"a": str, "b": str})
    texts = ["x" * (600_000 if at == place else 1) for at in range(10)]
    data = {"id": range(100, 110), "vector": np.ones((10, 1)), "a": texts, "b": texts}
    with pytest.raises(ResourceExhausted, match=rf"id {100 + place} alone.*{WAY_OUT}") as caught:
        rows.insert(data)
    assert len(rows) == place
    assert caught.value.may_be_applied or not place


def test_a_request_that_cannot_be_halved_tells_the_way_out(proxy: Proxy) -> None:
    rows = proxy.db.create("rows", vector=Vector(768, "l2"))
    with pytest.raises(ResourceExhausted, match=WAY_OUT):
        rows.replace("true", VECTORS[:600], ids=range(600))
    assert len(rows) == 0


def test_a_higher_limit_takes_whole_batches(db: Database, tmp_path: Path) -> None:
    [setting] = re.findall(r"`(client_max_body_size \w+;)`", MANUAL.read_text())
    with nginx(manual_server().replace("{", f"{{ {setting}", 1), db, tmp_path) as proxy:
        assert len(proxy.db.create("rows", {"vector": VECTORS}, metric="l2")) == 3_000
        assert not proxy.logged("Insert", 413)


def test_the_files_of_a_folder_go_in_smaller_groups(proxy: Proxy, tmp_path: Path) -> None:
    (folder := tmp_path / "notes").mkdir()
    for at in range(150):
        (folder / f"{at}.md").write_text(f"Note {at}.")
    notes = proxy.db.create(
        "notes", vicinal.Folder(folder), embed=lambda texts: np.ones((len(texts), 3_072))
    )
    assert len(notes) == 150 and proxy.logged("Upsert", 413)
    (folder / "long.md").write_text("".join(f"# Part {at}\n\nText {at}.\n\n" for at in range(100)))
    with pytest.raises(ResourceExhausted, match=rf"`notes/long.md` alone.*{WAY_OUT}"):
        notes.import_folder(folder)


def test_the_limit_of_the_server_halves_batches_too() -> None:
    settings = {"search.profile_machine": False, "limits.message_bytes": 20_000}
    with vicinal.local(settings=settings) as db:
        assert len(db.create("rows", {"vector": VECTORS[:14]}, metric="l2")) == 14


def imported(proxy: Proxy, *words: object) -> dict[str, Any]:
    command = [sys.executable, "-P", "-m", "vicinal", "import", "-c", "rows", "--json"]
    output = subprocess.check_output([*command, "--address", proxy.db.address, *map(str, words)])
    report: dict[str, Any] = json.loads(output)
    return report


@compiled_only("the commands speak gRPC")
def test_the_command_imports_files(db: Database, proxy: Proxy, tmp_path: Path) -> None:
    file = tmp_path / "rows.npy"
    np.save(file, VECTORS[:1_000])
    assert imported(proxy, "--metric", "l2", file)["rows"] == 1_000
    # The halves of one batch have known and new rows.
    np.save(file, VECTORS)
    report = imported(proxy, file)
    assert (report["rows"], report["already_there"]) == (2_000, 1_000)
    for mode, vectors in ("--upsert", -VECTORS), ("--update", VECTORS):
        np.save(file, vectors)
        imported(proxy, mode, "--first-id", 0, file)
        assert np.array_equal(db["rows"].get(range(3_000), columns="vector")["vector"], vectors)
    assert all(proxy.logged(method, 413) for method in ("Insert", "Upsert", "Update"))


@compiled_only("the commands speak gRPC")
def test_the_command_imports_a_folder(db: Database, tmp_path: Path) -> None:
    (folder := tmp_path / "notes").mkdir()
    for at in range(60):
        (folder / f"{at}.md").write_text(f"Note {at}. " * 50)
    server = manual_server().replace("{", "{ client_max_body_size 8k;", 1)
    with nginx(server, db, tmp_path) as proxy:
        imported(proxy, folder)
        assert len(db["rows"]) == 60 and proxy.logged("Upsert", 413)
        (folder / "long.md").write_text("A long note. " * 2_000)
        with pytest.raises(subprocess.CalledProcessError):
            imported(proxy, folder)
        assert len(db["rows"]) == 60


@compiled_only("the portable one has no multiplexed stream")
def test_busy_searches_go_as_plain_calls(proxy: Proxy) -> None:
    rows = proxy.db.create("rows", {"vector": VECTORS[:8, :4]}, metric="l2")

    def nearest(at: int) -> int:
        return int(rows.search(VECTORS[at % 8, :4], k=1).ids[0])

    with ThreadPoolExecutor(16) as threads:
        assert list(threads.map(nearest, range(3_200))) == [at % 8 for at in range(3_200)]
    # nginx logs a call just after its answer, and before it takes the next.
    assert len(rows) == 8
    assert proxy.logged("Search", 200) == 3_200
