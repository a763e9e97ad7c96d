"""One table of URLs, variables and certificates, on which psql and `vicinal import` must agree."""

import os
import shlex
import shutil
import socket
import subprocess
from pathlib import Path
from typing import NamedTuple

import pytest
import systems
from systems import PATIENCE_S, vicinal


class Case(NamedTuple):
    url: str
    refusal: str = ""  # A part of our error. Without it, we connect.
    variables: str = ""
    home: str = ""  # Files of the home folder, as NAME=SOURCE.
    shown: str = "named"  # The server's certificate.
    note: str = ""
    differs: bool = False  # psql decides otherwise, and the manual says so.


def url(query: str = "", login: str = "postgres", hosts: str = "127.0.0.1:{port}") -> str:
    return f"postgresql://{login}@{hosts}/postgres?{query}"


def full(root: str = "ca", more: str = "", host: str = "db.test") -> str:
    return url(f"host={host}&hostaddr=127.0.0.1&sslmode=verify-full&sslrootcert={root}.crt{more}")


OWN = ".postgresql/postgresql.crt=client.crt .postgresql/postgresql.key=client.key"
CASES = [
    # Finding the server.
    Case(url(hosts="127.0.0.1"), variables="PGPORT={port}"),
    Case("postgres://", variables="PGHOST=127.0.0.1 PGPORT={port} PGUSER=postgres"),
    Case("host=127.0.0.1 port = {port} user=scram dbname='postgres' password=pw"),
    Case(url(hosts="127.0.0.1:{closed},127.0.0.1:{port}")),
    Case(url("load_balance_hosts=random", hosts="127.0.0.1:{port},127.0.0.1:{closed}")),
    Case(url("connect_timeout=1", hosts="127.0.0.1:{silent},127.0.0.1:{port}")),
    Case(url("port={port},{port}"), "equally many"),
    Case(url("host={folder}&sslmode=require&requirepeer={owner}")),
    Case(url("host={folder}&requirepeer=root"), "requirepeer"),
    Case("service=shop", variables="PGUSER=absent", home=".pg_service.conf=services"),
    Case("postgres://", variables="PGSERVICE=shop PGSERVICEFILE=services"),
    Case(url("service=absent"), "not defined"),
    Case(url("target_session_attrs=primary")),
    Case(url("target_session_attrs=prefer-standby")),
    Case(url("target_session_attrs=standby"), "does not fit"),
    Case(url("target_session_attrs=read-write"), "not fit", "PGOPTIONS=-cdefault_transaction_read_only=on"),
    # Parameters.
    Case(url("ssl=true&gssencmode=disable&application_name=a@b&keepalives_count=3&sslsni=0")),
    Case(url("gssencmode=require"), "gssencmode"),
    Case(url("sslmod=require"), "`sslmod` is unknown"),
    Case(url("sslmode="), "sslmode"),
    Case(url("schema=public&pgbouncer=true"), note="`pgbouncer` is passed over", differs=True),
    Case(url("min_protocol_version=3.2"), "min_protocol_version", differs=True),
    # Passwords.
    Case(url(login="scram"), "PGPASSWORD"),
    Case(url(login="scram:wrong"), "authentication failed"),
    Case(url(login="scram"), home=".pgpass=passwords"),
    Case(url("passfile=open-passwords", "scram"), "chmod 600"),
    Case(url("require_auth=md5", "hashed"), variables="PGPASSWORD=pw"),
    Case(url("require_auth=!md5,!none", "clear:pw")),
    Case(url("require_auth=!password", "clear:pw"), "require_auth"),
    Case(url(), "require_auth", "PGREQUIREAUTH=scram-sha-256"),
    Case(url("channel_binding=require", "scram:pw")),
    Case(url("channel_binding=disable", "scram:pw")),
    Case(url("channel_binding=require&sslmode=disable", "scram:pw"), "channel_binding"),
    Case(url(login="clear:pw"), "channel_binding", "PGCHANNELBINDING=require"),
    # With TLS or without.
    Case(url("sslmode=allow", "encrypted")),
    Case(url("sslmode=disable", "encrypted"), "pg_hba.conf"),
    Case(url(login="plain"), note="not encrypted"),
    Case(url(login="plain"), "pg_hba.conf", "PGREQUIRESSL=1"),
    Case(url("sslrootcert=self.crt"), note="not encrypted"),
    Case(url("sslnegotiation=direct&sslmode=require")),
    Case(url("sslnegotiation=direct"), "needs sslmode"),
    # Our certificate.
    Case(url("sslcertmode=require", "client"), home=OWN),
    Case(url("sslcertmode=disable", "client"), "client certificate", home=OWN),
    Case(url("sslcertmode=require"), "sslcertmode"),
    Case(url("sslcert=client.crt&sslkey=client.der", "client")),
    Case(url("sslcert=client.crt&sslkey=open-client.key", "client"), "chmod 600"),
    Case(url("sslcert=client.crt&sslkey=locked.key&sslpassword=word", "client"), "decrypt", differs=True),
    # The server's certificate.
    Case(full()),
    Case(full(host="common.test"), "not valid for name"),
    Case(url("sslmode=verify-ca"), home=".postgresql/root.crt=ca.crt"),
    Case(url("sslmode=require"), "UnknownIssuer", home=".postgresql/root.crt=self.crt"),
    Case(url("sslmode=verify-full"), "--from-ca"),
    Case(url("sslrootcert=system"), "--from-ca"),
    Case(url("sslmode=require&sslrootcert=absent.crt"), "absent.crt", differs=True),
    Case(full(more="&sslcrl=empty.crl")),
    Case(full(more="&sslcrl=twin.crl"), "UnknownRevocationStatus"),
    Case(full(more="&sslcrldir=lists"), "Revoked"),
    Case(full(), "Revoked", home=".postgresql/root.crl=lists/revoked.crl"),
    Case(url("channel_binding=require", "scram:pw"), shown="first"),
    Case(full(), shown="first"),
    Case(full(more="&ssl_max_protocol_version=TLSv1.2"), shown="first"),
    Case(full(host="other.test"), "not valid for name", shown="first"),
    Case(full("twin"), "UnknownIssuer", shown="first"),
    Case(full("self"), shown="self"),
    Case(full(), "UnknownIssuer", shown="self"),
    Case(full(), shown="below-middle"),
    Case(full(), "UnknownIssuer", shown="below-first"),
    Case(full(), "UnknownIssuer", shown="below-named"),
    Case(full(), "UnknownIssuer", shown="below-deep"),
    Case(full(), "CriticalExtension", shown="below-limited"),
    Case(full(), "InvalidPurpose", shown="mail"),
    Case(full(), "Expired", shown="expired"),
    Case(url("sslmode=require"), shown="expired"),
    Case(url(), shown=""),
    Case(url("sslmode=require"), "does not support TLS", shown=""),
]
RULES = """local all postgres trust
host all postgres all trust
host all scram all scram-sha-256
host all hashed all md5
host all clear all password
hostssl all encrypted all trust
hostnossl all plain all trust
hostssl all client all cert
"""
AUTHORITY = """[ca]
default_ca=own
[own]
database=index
new_certs_dir=.
rand_serial=yes
unique_subject=no
default_md=sha256
default_days=2
default_crl_days=2
policy=names
[names]
commonName=supplied
"""


def openssl(line: str) -> None:
    subprocess.run(["openssl", *line.split()], check=True)


def make_certificates() -> None:
    request = "req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"

    def by(issuer: str) -> str:
        return f"ca -batch -config authority -cert {issuer}.crt -keyfile {issuer}.key"

    def issue(name: str, extensions: str = "", issuer: str = "ca", common: str = "", more: str = "") -> None:
        """Without extensions, OpenSSL before 3.2 makes it of version 1."""
        Path("extensions").write_text(extensions)
        more += " -extfile extensions" if extensions else ""
        openssl(f"{request} -subj /CN={common or name} -keyout {name}.key -out request")
        openssl(f"{by(issuer)} -in request -out issued {more}")
        Path(f"{name}.crt").write_text(Path("issued").read_text() + Path(f"{issuer}.crt").read_text())

    Path("authority").write_text(AUTHORITY)
    Path("index").touch()
    for name in ["ca", "twin"]:
        openssl(f"{request} -x509 -subj /CN=ca -keyout {name}.key -out {name}.crt")
    openssl("req -x509 -newkey rsa:2048 -nodes -subj /CN=db.test -keyout self.key -out self.crt")
    issue("named", "subjectAltName=DNS:db.test\nbasicConstraints=CA:FALSE", common="common.test")
    issue("first", common="db.test")
    issue("expired", common="db.test", more="-startdate 200101000000Z -enddate 200102000000Z")
    issue("mail", "extendedKeyUsage=emailProtection", common="db.test")
    issue("middle", "basicConstraints=CA:TRUE,pathlen:0")
    issue("deep", "basicConstraints=CA:TRUE", "middle")
    issue("limited", "basicConstraints=CA:TRUE\nnameConstraints=permitted;DNS:other.test")
    for issuer in ["middle", "first", "named", "deep", "limited"]:
        issue(f"below-{issuer}", issuer=issuer, common="db.test")
    issue("client")
    openssl("pkey -in client.key -outform DER -out client.der")
    openssl("pkey -in client.key -aes128 -passout pass:word -out locked.key")
    Path("lists").mkdir()
    openssl(f"{by('twin')} -gencrl -out twin.crl")
    for step in ["-gencrl -out empty.crl", "-revoke named.crt", "-gencrl -out lists/revoked.crl"]:
        openssl(f"{by('ca')} {step}")
    openssl("rehash lists")


@pytest.fixture
def empty():
    """All cases share one collection."""


@pytest.fixture(scope="module")
def own(server):
    with systems.postgres() as sql, pytest.MonkeyPatch.context() as patch:
        patch.chdir(sql.folder)
        make_certificates()
        Path("services").write_text(f"[shop]\nhost=127.0.0.1\nport={sql.port}\nuser=postgres\n")
        Path("passwords").write_text(f"*:1:*:*:wrong\n127.0.0.1:{sql.port}:postgres:scram:pw\n")
        for name in ["passwords", "client.key"]:
            Path(name).chmod(0o600)
            Path(shutil.copy(name, f"open-{name}")).chmod(0o644)
        for path in [*sql.folder.glob("*.key"), *sql.folder.glob("*.crt")]:
            shutil.chown(path, sql.folder.owner())
        sql("CREATE TABLE docs (id int PRIMARY KEY, v vector(1))")
        for role in ["scram", "clear", "hashed", "encrypted", "plain", "client"]:
            sql(f"CREATE ROLE {role} LOGIN SUPERUSER PASSWORD 'pw'")
        sql("SET password_encryption = md5; ALTER ROLE hashed PASSWORD 'pw'")
        sql(f"ALTER SYSTEM SET unix_socket_directories = '{sql.folder}'")
        sql("ALTER SYSTEM SET ssl_ca_file = '../ca.crt'")
        Path("data/pg_hba.conf").write_text(RULES)
        sql.run(f"pg_ctl restart -D data -l log -t {PATIENCE_S}")
        yield sql


@pytest.fixture
def places(own):
    with socket.socket() as closed, socket.create_server(("127.0.0.1", 0)) as silent:
        closed.bind(("127.0.0.1", 0))
        ports = {"port": own.port, "closed": closed.getsockname()[1], "silent": silent.getsockname()[1]}
        yield ports | {"folder": own.folder, "owner": own.folder.owner()}


def show(sql: systems.Postgres, name: str) -> None:
    if sql("SHOW ssl_cert_file") != [(f"../{name}.crt",)]:
        sql(f"ALTER SYSTEM SET ssl = {bool(name)}")
        sql(f"ALTER SYSTEM SET ssl_key_file = '../{name}.key'")
        sql.set("ssl_cert_file", f"../{name}.crt")


@pytest.mark.parametrize("case", CASES, ids=lambda case: f"{case.shown} {case.url} {case.variables}")
def test_psql_gives_the_same_verdict(own, places, case, tmp_path):
    show(own, case.shown)
    (tmp_path / ".postgresql").mkdir()
    for name, source in (pair.split("=") for pair in case.home.split()):
        shutil.copy(source, tmp_path / name)
    # Whoever misses the port must not reach a server at the usual one.
    usual = f"HOME={tmp_path} PGSYSCONFDIR={tmp_path} PGPASSFILE= PGPORT={places['closed']} "
    variables = dict(pair.split("=", 1) for pair in (usual + case.variables.format(**places)).split())
    text = case.url.format(**places)
    command = [own.programs / "psql", "-Xwc", "TABLE docs", text]
    psql = subprocess.run(command, env=os.environ | variables, check=False, timeout=PATIENCE_S)
    assert (psql.returncode == 0) == (bool(case.refusal) == case.differs)
    said = vicinal(f"import -c dialed --table docs {shlex.quote(text)}", int(bool(case.refusal)), **variables)
    assert case.refusal in said and case.note in said


def test_from_ca_checks_the_name(own):
    show(own, "named")
    line = f"import -c dialed --table docs {own.url}"
    assert "not valid for name" in vicinal(f"{line}?sslmode=disable --from-ca ca.crt", 1)
    vicinal(f"{line}?host=db.test&hostaddr=127.0.0.1 --from-ca ca.crt")
