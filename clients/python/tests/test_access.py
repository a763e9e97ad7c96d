"""Keys, passwords and TLS."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
import trustme

import vicinal


def command(*arguments: str) -> str:
    return subprocess.check_output([sys.executable, "-P", "-m", "vicinal", *arguments], text=True)


def new_key(*arguments: str) -> str:
    return str(json.loads(command("keys", "create", "--json", *arguments))["secret"])


def test_credentials_decide_the_rights(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with vicinal.local() as db:
        monkeypatch.setenv("VICINAL_ADDRESS", db.address)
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


def test_both_sides_check_certificates(tmp_path: Path) -> None:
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
        with pytest.raises(vicinal.Unavailable, match="UnknownIssuer"):
            vicinal.connect(
                db.address, ca=trustme.CA().cert_pem.bytes().decode(), certificate=client
            )
