"""The application that owns the database must not notice us."""

import os
import random
import signal
import threading
import time
import zlib
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest
import systems
from systems import exported, is_equal, pooler, printed, started, until, vicinal

SEEDS = range(int(os.environ.get("SEEDS", "1")))
LEFT_BEHIND = """SELECT pg_backend_pid()::text UNION ALL SELECT name || setting FROM pg_settings
    WHERE name !~ '^(hnsw|ivfflat)' -- These come with the first use of pgvector.
    UNION ALL SELECT name FROM pg_prepared_statements"""
MIGRATIONS = [
    "ALTER TABLE docs ADD c{n} int DEFAULT {n}",
    "ALTER TABLE docs ALTER n TYPE bigint USING n + 1",
    "ALTER TABLE docs DROP extra, ADD extra int DEFAULT 1",
    "ALTER TABLE docs ALTER extra DROP DEFAULT, ALTER extra TYPE text USING 'x{n}'",
    "CREATE INDEX CONCURRENTLY ON docs (n)",
    "VACUUM FULL docs",
    "TRUNCATE docs",
]
WRITES = [
    "INSERT INTO docs VALUES ({key}, 'text {n}', 0) ON CONFLICT (id) DO UPDATE SET body = excluded.body",
    "UPDATE docs SET n = {n} WHERE id BETWEEN {key} AND {key} + 20",
    "UPDATE docs SET id = {n} WHERE id = {key}",
    "DELETE FROM docs WHERE id = {key}",
    "BEGIN; DELETE FROM docs; ROLLBACK",
]


def test_an_import_through_a_pooler_leaves_nothing_and_a_new_sync_is_refused(sql):
    sql("CREATE TABLE docs (id int PRIMARY KEY, body text, v vector(1)); INSERT INTO docs VALUES (1, 'a', '[1]')")
    with pooler(sql, 1) as url, psycopg.connect(url, autocommit=True, application_name="shop") as application:
        before = application.execute(LEFT_BEHIND).fetchall()
        assert "direct connection" in vicinal(f"sync --from {url} --table docs -c docs", 1)
        assert not printed("list --json") and not sql("TABLE pg_publication")
        for name, flags in (("plain", ""), ("embedded", "--embed mini --embed-from body")):
            vicinal(f"import -c {name} {url} --table docs {flags}")
            assert exported(name)[1]["v"] == [1]
            assert application.execute(LEFT_BEHIND).fetchall() == before


@pytest.mark.parametrize("command", ["sync --once --from", "import"])
def test_no_lock_waits_for_the_model(sql, model, command):
    sql("""CREATE TABLE docs (id int PRIMARY KEY, body text, n int, filler text);
        INSERT INTO docs SELECT n, 'text ' || n % 100, n, repeat('x', 6000) FROM generate_series(1, 6000) n""")
    # Each batch has this text, and the rest of the rows overfills the sockets.
    model.held = "text 1"
    with started(f"{command} {sql.url} --table docs -c docs --embed mini --embed-from body") as process:
        process.until(lambda: model.is_holding)
        sql("SET lock_timeout = '20s'; ALTER TABLE docs ADD x int")
        model.held = None
        process.ended(0)
    assert is_equal(sql)


@pytest.mark.parametrize("moment", ["before the rows", "among the rows"])
def test_no_lock_of_an_import_waits_for_vicinal_93(sql, server, moment):
    sql("""CREATE TABLE docs (id int PRIMARY KEY, v vector(1), body text);
        INSERT INTO docs SELECT n, ARRAY[n], repeat('x', 9000) || n FROM generate_series(1, 6000) n""")
    sql("""CREATE OR REPLACE FUNCTION gate(id int, at text) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN
        IF id = 2000 AND current_query() ~ at THEN PERFORM pg_advisory_xact_lock_shared(1); END IF; RETURN true; END $$""")
    statement = "count" if moment == "before the rows" else "LIMIT ALL"
    # The import waits within that statement until the server is frozen.
    with psycopg.connect(sql.url, autocommit=True) as keeper:
        keeper.execute("SELECT pg_advisory_lock(1)")
        # The pattern must not match itself.
        where = f"gate(id, '{statement[:-1]}[{statement[-1]}]')"
        with started(f'import -c docs {sql.url} --table docs --where "{where}"') as load:
            load.until(lambda: sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'advisory'"))
            server.running.send_signal(signal.SIGSTOP)
            try:
                keeper.execute("SELECT pg_advisory_unlock(1)")
                sql("SET lock_timeout = '15s'; ALTER TABLE docs ADD x int; UPDATE docs SET v = '[0]'")
            finally:
                server.running.send_signal(signal.SIGCONT)
            load.ended(0)
    assert {key: row["v"] for key, row in exported("docs").items()} == {n: [n] for n in range(1, 6001)}


def test_postgres_shuts_down_while_changes_are_unconfirmed(sql, line, model):
    model.held = "text anew"
    with started(f"{line} --stop-at-bad") as sync:
        sync.says("following")
        sql("INSERT INTO other VALUES (1)")
        [(end,)] = sql("SELECT pg_current_wal_flush_lsn()")
        sync.until(lambda: sql("SELECT 1 FROM pg_replication_slots WHERE confirmed_flush_lsn >= %s", end))
        sql("UPDATE docs SET body = 'text anew' WHERE id = 1")
        sync.until(lambda: model.is_holding)
        sql.run("pg_ctl restart -D data -l log -m fast -t 60")
        model.held = None
        sql("UPDATE docs SET n = 0")
        sync.until(lambda: is_equal(sql))


def test_the_stream_never_counts_as_a_synchronous_standby(sql, line):
    with started(line) as sync:
        sync.says("following")
        try:
            sql.set("synchronous_standby_names", "ANY 1 (away, *)")
            sync.says("name the standbys")
            sql("UPDATE docs SET n = 0")
            sync.until(lambda: is_equal(sql))
            assert not sql("SELECT 1 FROM pg_stat_replication WHERE sync_priority > 0")
        finally:
            sql.set("synchronous_standby_names", "away")


def test_a_publication_that_fails_updates_is_dropped_until_the_table_fits(sql, line):
    with started(line) as sync:
        sync.says("following")
        sql("ALTER TABLE docs REPLICA IDENTITY FULL, ADD twice int GENERATED ALWAYS AS (2 * n) VIRTUAL")
        sync.says("REPLICA IDENTITY DEFAULT")
        sql("UPDATE docs SET n = 0")
        sql("ALTER TABLE docs REPLICA IDENTITY DEFAULT")
        sync.until(lambda: is_equal(sql))


def application(url, draw, has_ended, done):
    """Any failure ends it. The model may hang for longer than a lock is awaited."""
    with psycopg.connect(url, autocommit=True, prepare_threshold=None, options="-c lock_timeout=20s") as session:
        while not has_ended.wait(0.02):
            statement = draw.choice(MIGRATIONS if draw.random() < 0.03 else WRITES + WRITES[:1] * 4)
            session.execute(statement.format(key=draw.randrange(300), n=1000 + len(done)))
            done.append(statement)


@pytest.mark.parametrize("release", [13, 18])
@pytest.mark.parametrize("seed", SEEDS)
def test_two_syncs_beside_an_application(server, model, release, seed):
    draw, has_ended = random.Random(f"{release} {seed}"), threading.Event()
    done: list[str] = []
    with systems.postgres(release) as sql, ThreadPoolExecutor() as threads:
        sql("""CREATE TABLE docs (id int PRIMARY KEY, body text, n int, extra int);
            INSERT INTO docs SELECT n, 'text ' || n, n FROM generate_series(1, 300) n""")
        line = f"sync --from {sql.url} --table docs -c docs --text body --embed mini"
        with started(line) as first, started(line) as second:
            until(lambda: printed("list --json"))
            running = threads.submit(application, sql.url, random.Random(draw.random()), has_ended, done)
            try:
                for step in range(1, 13):
                    model.is_down, model.delay_s = draw.random() < 0.3, draw.choice([0, 0.5])
                    model.held = draw.choice([None, f"text {1001 + len(done)}"])
                    while not running.done() and len(done) < 40 * step:
                        time.sleep(0.05)
                    if party := draw.choice([first, second, first, second, server, None, None]):
                        party.until(lambda: True)
                        party.kill()
                        party.start()
                        server.says(" serves ")
            finally:
                has_ended.set()
                model.reset()
            running.result()
            first.until(lambda: is_equal(sql))
            for row in exported("docs").values():
                made = [byte + 1 for byte in zlib.crc32(row["body"].encode()).to_bytes(4)]
                assert row["vector"] == pytest.approx(made, rel=1e-4)
            second.until(lambda: True)
        vicinal(f"{line} --once")
        assert "all rows are equal" in vicinal(f"{line} --check")
