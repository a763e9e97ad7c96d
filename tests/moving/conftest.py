import sys
from pathlib import Path

import chromadb
import mocks
import pytest
import systems
from pymilvus import MilvusClient
from systems import Process, free_port, is_open, printed, until, vicinal

BIN = Path(sys.executable).parent


@pytest.fixture(scope="session")
def model():
    return mocks.Model()


@pytest.fixture(scope="session")
def server(model):
    with systems.serving(
        MODELS__MINI__URL=f"http://{model.host}/v1",
        MODELS__MINI__MODEL="mini",
        MODELS__MINI__ATTEMPTS="1",
        SEARCH__PROFILE_MACHINE="false",
        STORAGE__DISK_RESERVE_BYTES="1048576",
        STORAGE__LOG_FILE_BYTES="1048576",
    ) as process:
        yield process


@pytest.fixture(autouse=True)
def empty(server, model, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    model.reset()
    for collection in printed("list --json"):
        vicinal(f"drop -c {collection['collection']} --yes")


@pytest.fixture(scope="session")
def postgres():
    with systems.postgres() as sql:
        sql.set("fsync", "off")
        # Only a session that asks for it waits for the standby, which never comes.
        sql.set("synchronous_commit", "local")
        sql.set("synchronous_standby_names", "away")
        yield sql


@pytest.fixture
def sql(postgres):
    until(lambda: not postgres("SELECT 1 FROM pg_stat_activity WHERE application_name = 'vicinal'"))
    postgres("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
    for (name,) in postgres("SELECT pubname FROM pg_publication"):
        postgres(f"DROP PUBLICATION {name}")
    postgres("DROP TABLE IF EXISTS docs, articles, other CASCADE")
    return postgres


@pytest.fixture
def line(sql):
    """The command of a sync that has copied 50 rows."""
    sql("""CREATE TABLE docs (id int PRIMARY KEY, body text, n int); CREATE TABLE other (n int);
        INSERT INTO docs SELECT n, 'text ' || n, n FROM generate_series(1, 50) n""")
    line = f"sync --from {sql.url} --table docs -c docs --text body --embed mini"
    vicinal(f"{line} --once")
    return line


@pytest.fixture
def qdrant():
    return mocks.Qdrant()


@pytest.fixture(scope="session")
def chroma(tmp_path_factory):
    port, folder = free_port(), str(tmp_path_factory.mktemp("chroma"))
    with Process(
        f"{BIN}/chroma", "run", "--path", folder, "--host", "127.0.0.1", "--port", str(port)
    ) as process:
        process.until(lambda: is_open(port))
        yield chromadb.HttpClient("127.0.0.1", port), f"127.0.0.1:{port}"


@pytest.fixture(scope="session")
def milvus(tmp_path_factory):
    port, folder = free_port(), str(tmp_path_factory.mktemp("milvus"))
    with Process(
        f"{BIN}/milvus-lite", "server", "--data-dir", folder, "--host", "127.0.0.1", "--port", str(port)
    ) as process:
        process.until(lambda: is_open(port))
        yield MilvusClient(f"http://127.0.0.1:{port}"), f"127.0.0.1:{port}"
