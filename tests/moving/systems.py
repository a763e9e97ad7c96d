"""Real servers on loopback, each in a temporary folder."""

import json
import os
import random
import shlex
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import psycopg

PROGRAM = os.environ["VICINAL_PROGRAM"]
PG_BIN = {18: os.environ.get("PG_BIN"), 13: os.environ.get("PG_BIN_13")}
PACKAGES = {18: "postgresql=18 pgvector=0.8", 13: "postgresql=13"}
PATIENCE_S = int(os.environ.get("PATIENCE_S", "600"))
# Nothing of the caller's may point a command at another server.
for variable in list(os.environ):
    if variable.startswith(("VICINAL", "PG")) or variable.lower().endswith("_proxy"):
        del os.environ[variable]
os.environ.update(ANONYMIZED_TELEMETRY="False", PGPASSFILE="/nonexistent")


def until(holds: Callable[[], object]) -> None:
    end = time.monotonic() + PATIENCE_S
    while not holds():
        assert time.monotonic() < end, "gave up waiting"
        time.sleep(0.1)


def is_open(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def free_port() -> int:
    """Below the ports that the system hands out, so that it stays free during a restart."""
    while True:
        try:
            with socket.create_server(("127.0.0.1", port := random.randrange(29000, 32000))):
                return port
        except OSError:
            continue


class Process:
    """A command in the background, which can be killed and started again."""

    def __init__(self, *command: str, **variables: str) -> None:
        self.command, self.variables = command, variables
        self.folder = tempfile.TemporaryDirectory()
        self.log = Path(self.folder.name) / "log"
        self.start()

    def start(self) -> None:
        with self.log.open("w") as log:
            variables = os.environ | self.variables
            self.running = subprocess.Popen(self.command, env=variables, stdout=log, stderr=log)

    def until(self, holds: Callable[[], object]) -> None:
        until(lambda: self.running.poll() is not None or holds())
        assert self.running.poll() is None, self.log.read_text()

    def says(self, text: str) -> None:
        self.until(lambda: text in self.log.read_text())

    def ended(self, code: int) -> str:
        assert self.running.wait(PATIENCE_S) == code, self.log.read_text()
        return self.log.read_text()

    def kill(self) -> None:
        self.running.kill()
        self.running.wait()

    def __enter__(self) -> "Process":  # noqa: PYI034
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        print(self.log.read_text()[-3000:] if _[0] else "", end="")
        self.folder.cleanup()


def started(line: str, **variables: str) -> Process:
    return Process(PROGRAM, *shlex.split(line), **variables)


def vicinal(line: str, code: int = 0, /, **variables: str) -> str:
    """Runs a command, and returns all that it has printed."""
    with started(line, **variables) as process:
        return process.ended(code)


def printed(line: str) -> list[Any]:
    """The JSON Lines of a command."""
    return [json.loads(text) for text in vicinal(line).split("\n") if text.startswith("{")]


def exported(name: str) -> dict[Any, Any]:
    return {row.pop("id"): row for row in printed(f"export -c {name} - --format jsonl")}


@contextmanager
def serving(**settings: str) -> Iterator[Process]:
    """The server that all commands then talk to."""
    with tempfile.TemporaryDirectory() as folder:
        os.environ["VICINAL_ADDRESS"] = address = f"127.0.0.1:{free_port()}"
        settings |= {"SERVER__ADDRESS": address, "STORAGE__DIRECTORY": folder}
        settings.setdefault("HTTP__ADDRESS", "127.0.0.1:0")
        with started("serve", **{f"VICINAL_{key}": value for key, value in settings.items()}) as server:
            server.says(" serves ")
            yield server


class Postgres:
    """It trusts the user postgres, and asks all others for a password."""

    def __init__(self, folder: Path, release: int = 18) -> None:
        self.folder, self.port = folder, free_port()
        self.programs = Path(PG_BIN[release] or folder / "programs" / "bin")
        self.url = f"postgres://postgres@127.0.0.1:{self.port}/postgres"
        # It refuses to run as root, whose folders nobody else may enter.
        self.user = "nobody" if os.geteuid() == 0 else None
        if self.user:
            shutil.chown(folder, self.user)
        if not PG_BIN[release]:
            assert shutil.which("micromamba"), "install micromamba, or name PostgreSQL's programs in PG_BIN"
            install = f"micromamba create -yq --override-channels -c conda-forge {PACKAGES[release]} -p"
            subprocess.run([*install.split(), self.programs.parent], check=True)
        self.run("initdb -D data -U postgres -A trust -E UTF8 --no-locale --no-sync")
        # The ids of its transactions have wrapped around, as those of a busy server have.
        self.run("pg_resetwal --epoch 3 data")
        (folder / "data/pg_hba.conf").write_text(
            "host all postgres all trust\nhost all all all scram-sha-256\n"
        )
        settings = (
            f"port={self.port} listen_addresses='127.0.0.1' unix_socket_directories='' wal_level=logical"
        )
        (folder / "data/postgresql.auto.conf").write_text(settings.replace(" ", "\n") + "\n")

    def run(self, line: str) -> None:
        variables = os.environ | {"PATH": f"{self.programs}:{os.environ['PATH']}"}
        subprocess.run(
            line.split(),
            check=True,
            user=self.user,
            cwd=self.folder,
            env=variables,
            stdout=subprocess.DEVNULL,
        )

    def crash(self) -> None:
        self.run(f"pg_ctl restart -D data -l log -m immediate -t {PATIENCE_S}")

    def __call__(self, statements: str, *values: object) -> list[Any]:
        with psycopg.connect(self.url, autocommit=True) as session:
            answer = session.execute(statements, values or None)
            return answer.fetchall() if answer.description else []

    def set(self, name: str, value: str) -> None:
        self(f"ALTER SYSTEM SET {name} = '{value}'")
        self("SELECT pg_reload_conf()")
        until(lambda: self(f"SHOW {name}") == [(value,)])


@contextmanager
def postgres(release: int = 18) -> Iterator[Postgres]:
    with tempfile.TemporaryDirectory() as folder:
        sql = Postgres(Path(folder), release)
        sql.run(f"pg_ctl start -D data -l log -t {PATIENCE_S}")
        try:
            if "pgvector" in PACKAGES[release]:
                sql("CREATE EXTENSION vector")
            yield sql
        finally:
            sql.run("pg_ctl stop -D data -m immediate")


@contextmanager
def pooler(sql: Postgres, connections: int) -> Iterator[str]:
    """The URL of a PgBouncer in transaction mode."""
    port = free_port()
    settings = sql.folder / "pgbouncer.ini"
    settings.write_text(
        f"[databases]\npostgres = host=127.0.0.1 port={sql.port} user=postgres\n"
        f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_type = any\n"
        f"pool_mode = transaction\ndefault_pool_size = {connections}\n"
    )
    with Process("/usr/sbin/pgbouncer", *(["-u", sql.user] if sql.user else []), str(settings)) as process:
        process.until(lambda: is_open(port))
        yield sql.url.replace(str(sql.port), str(port))


def is_equal(sql: Postgres) -> bool:
    """Whether the collection `docs` has the rows of that table, each with a vector."""
    ours = [(key, row["body"], row["n"], bool(row["vector"])) for key, row in exported("docs").items()]
    return sorted(ours) == sql("SELECT id, body, n, body <> '' FROM docs ORDER BY id")
