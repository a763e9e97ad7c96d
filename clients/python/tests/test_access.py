"""Keys, passwords and TLS."""

import asyncio
import json
import os
import pickle
import subprocess
import sys
import threading
import time
from pathlib import Path

import numpy as np
import pytest
import trustme
from wheels import grpc_address

import vicinal
from vicinal._wheel import IS_PORTABLE


def use(db: vicinal.Database, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("VICINAL_ADDRESS", db.address)
    monkeypatch.setenv("ADDRESS_OF_COMMANDS", grpc_address(db))


def command(*arguments: str) -> str:
    arguments += ("--address", os.environ["ADDRESS_OF_COMMANDS"])
    return subprocess.check_output([sys.executable, "-P", "-m", "vicinal", *arguments], text=True)


def new_key(*arguments: str) -> str:
    return str(json.loads(command("keys", "create", "--json", *arguments))["secret"])


def test_credentials_decide_the_rights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with vicinal.local() as db:
        use(db, monkeypatch)
        monkeypatch.setenv("VICINAL_KEY", new_key("root", "--role", "admin"))
        vicinal.connect().create("a", vector=vicinal.Vector(1, "l2"))
        with pytest.raises(vicinal.Unauthenticated):
            db.list()

        password = tmp_path / "password"
        password.write_text("a long enough password\r\n")
        command("users", "create", "ada", "--role", "writer", f"--new-password-file={password}")
        monkeypatch.setenv("VICINAL_PASSWORD_FILE", str(password))
        vicinal.connect(user="ada")["a"].insert([[1]], ids=[1])

        reader = vicinal.connect(key=new_key("reader", "--role", "reader"))["a"]
        assert reader.search([0]).ids.tolist() == [1]
        with pytest.raises(vicinal.PermissionDenied):
            reader.delete(1)

        slow = vicinal.connect(
            key=new_key("slow", "--role=reader", "--requests-per-s=1"), retries=0
        )
        with pytest.raises(vicinal.ResourceExhausted) as caught:
            for _ in range(1000):
                slow["a"].count()
        assert caught.value.retry_after is not None


def rotated(name: str, overlap: str = "0") -> str:
    answer = command("keys", "rotate", "--json", name, f"--overlap={overlap}")
    return str(json.loads(answer)["secret"])


async def test_a_key_is_renewed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with vicinal.local() as db:
        use(db, monkeypatch)
        file = tmp_path / "root.key"
        command("keys", "create", "root", "--role=admin", f"--out={file}")
        monkeypatch.setenv("VICINAL_KEY_FILE", str(file))
        admin = vicinal.connect(retries=0)
        admin.create("a", vector=vicinal.Vector(1, "l2"))
        command("keys", "rotate", "root", "--overlap=0", f"--out={file}")
        assert admin.list() == pickle.loads(pickle.dumps(admin)).list() == ["a"]

        threads = threading.active_count()
        keys = [new_key("app", "--role=reader")]
        blocking = vicinal.connect(key=lambda: keys[0])
        awaited = await vicinal.connect_async(key=lambda: keys[0])
        keys[0] = rotated("app")
        assert blocking.list() == await awaited.list() == ["a"]
        rotated("app")
        keys.clear()
        with pytest.raises(vicinal.Unauthenticated, match="IndexError"):
            blocking.list()
        blocking.close()
        await awaited.close()
        deadline = time.monotonic() + 30
        while threading.active_count() > threads:
            assert time.monotonic() < deadline, "the threads of closed connections end"
            await asyncio.sleep(0.01)


def test_an_export_goes_on_with_a_new_key(monkeypatch: pytest.MonkeyPatch) -> None:
    with vicinal.local() as db:
        use(db, monkeypatch)
        rows = db.create("a", vector=vicinal.Vector(1024, "l2"))
        rows.insert(np.ones((10_000, 1024), np.float32), ids=np.arange(10_000))
        monkeypatch.setenv("VICINAL_KEY", new_key("root", "--role", "admin"))
        keys, asked = [new_key("app", "--role=reader")], threading.Semaphore(0)

        def fetch() -> str:
            key = keys[-1]
            if key != keys[0]:
                asked.release()
            return key

        renewed, fixed = (vicinal.connect(key=key)["a"].export() for key in (fetch, keys[0]))
        count = len(next(renewed))
        next(fixed)
        keys.append(rotated("app", "1h"))
        # The second question comes after the renewal. A further rotation then ends the first key.
        assert asked.acquire(timeout=30)
        assert asked.acquire(timeout=30)
        rotated("app", "1h")
        assert count + sum(map(len, renewed)) == 10_000
        with pytest.raises(vicinal.Unauthenticated):
            list(fixed)


def test_both_sides_check_certificates(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    authority = trustme.CA()
    ca, server, client = tmp_path / "ca.pem", tmp_path / "server.pem", tmp_path / "client.pem"
    authority.cert_pem.write_to_path(ca)
    authority.issue_cert("127.0.0.1").private_key_and_cert_chain_pem.write_to_path(server)
    authority.issue_cert("client.test").private_key_and_cert_chain_pem.write_to_path(client)
    tls = {"certificate": server, "key": server, "client_ca": ca, "clients": "required"}
    settings = {f"server.tls.{name}": value for name, value in tls.items()}
    with vicinal.local(settings=settings, ca=ca, certificate=client) as db:
        assert db.list() == []
        with pytest.raises(vicinal.Unavailable):
            vicinal.connect(db.address, ca=ca, retries=0).list()
        unknown = "CERTIFICATE_VERIFY_FAILED" if IS_PORTABLE else "UnknownIssuer"
        with pytest.raises(vicinal.Unavailable, match=unknown):
            vicinal.connect(db.address, certificate=client)
        with pytest.raises(vicinal.Unavailable, match="not valid for"):
            vicinal.connect(db.address.replace("127.0.0.1", "localhost"), ca=ca, certificate=client)
        with pytest.raises(vicinal.Unavailable, match=unknown):
            vicinal.connect(
                db.address, ca=trustme.CA().cert_pem.bytes().decode(), certificate=client
            )
        monkeypatch.setenv("SSL_CERT_FILE", str(ca))
        assert vicinal.connect(db.address, certificate=client).list() == []


def test_a_restore_warns_of_the_admin_that_it_leaves_out(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = {"snapshots.store": str(tmp_path), "snapshots.access": True}
    with vicinal.local(settings=settings) as lost:
        use(lost, monkeypatch)
        lost.create("a", vector=vicinal.Vector(1, "l2"))
        vicinal.connect(key=new_key("root", "--role", "admin")).create_snapshot(all_databases=True)
    with vicinal.local(settings=settings) as new:
        use(new, monkeypatch)
        db = vicinal.connect(key=new_key("root", "--role", "admin"))
        with pytest.warns(UserWarning, match="left out key/root"):
            assert db.restore_snapshot("latest", access=True) == ["a"]
