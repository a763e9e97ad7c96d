"""A sync under kills, migrations and the traps of logical decoding."""

import random
import re
import threading

import psycopg
import pytest
from systems import exported, is_equal, started, until, vicinal


def test_changes_that_log_no_rows_arrive_and_embed_nothing_again(sql, line, model):
    with started(line) as sync:
        for change in (
            "UPDATE docs SET n = n + 1",
            "ALTER TABLE docs ALTER n TYPE bigint USING n * 10000000000",
            "ALTER TABLE docs DROP n, ADD n int DEFAULT 7",
            "CREATE TEMP TABLE kept AS TABLE docs; TRUNCATE docs; INSERT INTO docs SELECT * FROM kept WHERE id > 5",
            """CREATE TABLE new AS SELECT id, body, -id AS n FROM docs WHERE id > 9;
                DROP TABLE docs; ALTER TABLE new RENAME TO docs; ALTER TABLE docs ADD PRIMARY KEY (id)""",
            f"DROP PUBLICATION {sql('SELECT pubname FROM pg_publication')[0][0]}; UPDATE docs SET n = 1",
            "ALTER TABLE docs REPLICA IDENTITY FULL, ADD twice int GENERATED ALWAYS AS (2 * n) STORED; UPDATE docs SET n = 2",
            "UPDATE docs SET body = 'text anew' WHERE id = 10",
        ):
            sql(change)
            sync.until(lambda: is_equal(sql))
        assert model.texts[50:] == ["text anew"] and all(row["vector"] for row in exported("docs").values())
        sql("DROP TABLE docs")
        assert "there is no table `docs`" in sync.ended(1) and len(exported("docs")) == 41


def test_a_vector_that_the_log_leaves_out_stays(sql):
    sql("""CREATE TABLE docs (id int PRIMARY KEY, n int, v vector(768), h halfvec(768));
        INSERT INTO docs SELECT 1, 1, array_agg(random()), array_agg(random()) FROM generate_series(1, 768)""")
    line = f"sync --from {sql.url} --table docs -c docs --metric cosine --once"
    for change, written in (("n = 1", 1), ("n = 1", 0), ("n = 2", 1), ("v = v + v", 1)):
        sql(f"UPDATE docs SET {change}")
        assert f"in step: {written} rows written" in vicinal(line)
        assert exported("docs")[1]["v"] == pytest.approx(sql("SELECT v::real[] FROM docs")[0][0])


@pytest.mark.parametrize("bug", ["", "early-select"])
def test_a_commit_that_waits_for_a_standby_is_not_lost(sql, line, bug):
    writer = threading.Thread(target=sql, args=("SET synchronous_commit = on; UPDATE docs SET n = 0",))
    writer.start()
    waiting, asked = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'", set()
    until(lambda: sql(f"SELECT 1 {waiting}"))

    def has_waited():
        asked.update(sql("SELECT query_start FROM pg_stat_activity WHERE query ~ 'pg_xact_[s]tatus'"))
        return len(asked) > 3

    with started(f"{line} --once", VICINAL_PLANTED=bug) as sync:
        until(lambda: sync.running.poll() is not None or has_waited())
        sql(f"SELECT pg_cancel_backend(pid) {waiting}")
        writer.join()
        sync.ended(0)
    vicinal(f"{line} --once")
    assert is_equal(sql) != bool(bug)


@pytest.mark.parametrize("flags", ["", "--stop-at-bad"])
def test_a_kill_before_the_acknowledgement_loses_nothing(sql, line, model, flags):
    model.is_down = True
    sql("UPDATE docs SET body = 'text anew' WHERE id = 1")
    with started(f"{line} {flags}") as sync:
        sync.says("waiting")
    assert not is_equal(sql)
    model.is_down = False
    assert "comparing" not in vicinal(f"{line} --once") and is_equal(sql)


def test_kills_of_all_three_leave_equal_rows(sql, line, server):
    draw = random.Random(1)
    with started(line) as sync:
        for party in [sync, server, None, sync] * 2:
            for _ in range(10):
                key, n = draw.randrange(80), draw.randrange(100, 10**9)
                sql(f"""DELETE FROM docs WHERE id = {n % 80}; UPDATE docs SET id = {n} WHERE id = {n % 79};
                    INSERT INTO docs VALUES ({key}, 'text {n}') ON CONFLICT (id) DO UPDATE SET n = {n}""")
            if party is None:
                sql.crash()
            else:
                party.kill()
                party.start()
        server.says(" serves ")
        sync.until(lambda: is_equal(sql))


def test_the_slot_passes_other_tables_and_may_be_lost(sql, line, model):
    sql("INSERT INTO other VALUES (1)")
    [(end,)] = sql("SELECT pg_current_wal_flush_lsn()")
    assert "comparing" not in vicinal(f"{line} --once")
    assert sql("SELECT confirmed_flush_lsn >= %s FROM pg_replication_slots", end) == [(True,)]
    sql.set("max_slot_wal_keep_size", "0")
    while sql("SELECT wal_status FROM pg_replication_slots") != [("lost",)]:
        sql("DELETE FROM docs WHERE id = 1; UPDATE docs SET n = n + 1; SELECT pg_switch_wal()")
        sql("CHECKPOINT")
    sql.set("max_slot_wal_keep_size", "-1")
    assert "the slot is lost" in vicinal(f"{line} --once") and is_equal(sql) and len(model.texts) == 50


def test_a_backlog_of_several_batches_arrives_whole(sql, line):
    sql(
        "DO $$ BEGIN FOR i IN 1..17000 LOOP UPDATE docs SET n = i WHERE id = i / 340; COMMIT; END LOOP; END $$"
    )
    assert "comparing" not in vicinal(f"{line} --once") and is_equal(sql)


def test_a_truncate_can_be_undone_and_check_sees_that(sql, line):
    before = exported("docs")
    sql("TRUNCATE docs")
    [undo] = re.findall("vicinal (undo .*)", vicinal(f"{line} --once"))
    assert not exported("docs")
    vicinal(undo)
    assert exported("docs") == before
    sql("INSERT INTO docs VALUES (1, 'text 1', 1), (2, 'text 2', 0), (99, '', 0)")
    assert "2 rows are different or missing, and 48 surplus" in vicinal(f"{line} --check", 1)
    assert "2 rows written, 48 deleted" in vicinal(f"{line} --repair") and is_equal(sql)


@pytest.mark.parametrize("body", ["'poison'", "repeat('x', 5000000)"])
def test_flags_stop_at_a_refused_row_or_leave_it_out(sql, line, body):
    sql(f"UPDATE docs SET n = 0, body = CASE id WHEN 7 THEN {body} ELSE body END")
    assert re.search("id 7 is refused.*--stop-at-bad", vicinal(f"{line} --stop-at-bad", 1))
    assert "bad row: id 7" in vicinal(f"{line} --once --skip-bad")
    sql("DELETE FROM docs WHERE id = 7")
    assert is_equal(sql)


def test_no_slip_wipes_a_collection(sql, line, model):
    line += " --once"
    vicinal(f"{line} --state kept.json")
    assert "is for public.docs to default/docs" in vicinal(line.replace("-c docs", "-c b --state kept.json"), 1)
    assert "check --from" in vicinal(line.replace("/postgres ", "/template1 "), 1)
    assert "check --table" in vicinal(line.replace("--table docs", "--table other"), 1)
    sql("ALTER TABLE docs ADD words text; UPDATE docs SET n = 0, words = body; ALTER TABLE docs DROP body")
    assert "--rename COLUMN=body" in vicinal(line, 1)
    line += " --rename words=body"
    assert "in step: 50 rows written" in vicinal(line) and len(model.texts) == 50
    vicinal("clone -c docs --into copied")
    vicinal("drop -c docs --yes")
    assert "is gone" in vicinal(line, 1)
    vicinal("rename -c copied docs")
    assert "--overwrite" in vicinal(line, 1)
    assert "in step: 0 rows written" in vicinal(f"{line} --overwrite")
    assert len(sql("TABLE pg_replication_slots")) == 1


def test_harmless_migrations_compare_nothing_and_wait_for_no_writer(sql):
    sql("""CREATE TYPE tone AS ENUM ('low'); CREATE TABLE other (n int);
        CREATE TABLE docs (id int PRIMARY KEY, body text, n int, tone tone, secret text) PARTITION BY RANGE (id);
        CREATE TABLE first PARTITION OF docs FOR VALUES FROM (0) TO (9); INSERT INTO docs VALUES (1, 'a', 0)""")
    line = f"sync --from {sql.url} --table docs -c docs --text body --leave-out secret --once"
    vicinal(line)
    with psycopg.connect(sql.url) as writer:
        writer.execute("INSERT INTO other VALUES (1)")
        for n, change in enumerate(
            (
                "ALTER TABLE docs ADD note text",
                "ALTER TYPE tone ADD VALUE 'high'",
                "ALTER TABLE docs RENAME body TO words",
                "ALTER TABLE docs DROP secret",
                "CREATE TABLE second PARTITION OF docs DEFAULT",
            )
        ):
            sql(f"{change}; UPDATE docs SET n = {n}")
            assert "comparing" not in vicinal(line), change
            assert exported("docs") == {1: {"body": "a", "n": n, "tone": None}}
        sql("ALTER TABLE docs DROP n")
        assert "`n` is null in all rows" in vicinal(line) and exported("docs")[1]["n"] is None
    assert "not copied: note" in vicinal(f"{line} --check")


@pytest.mark.parametrize("flags", ["", "--skip-bad"])
def test_a_new_type_is_followed(sql, line, model, flags):
    sql("ALTER TABLE docs ALTER n TYPE text USING CASE id WHEN 1 THEN 'open' ELSE '0' || n END")
    assert flags or "changed from int64 to string" in vicinal(f"{line} --check", 1)
    assert "0 deleted" in vicinal(f"{line} --once {flags}") and is_equal(sql) and len(model.texts) == 50


def test_a_table_that_does_not_fit_is_awaited(sql, line):
    with started(line) as sync:
        sync.says("following")
        sql("ALTER TABLE docs REPLICA IDENTITY FULL, DROP CONSTRAINT docs_pkey; UPDATE docs SET id = -id")
        sync.says("waiting: public.docs has no primary key")
        assert len(exported("docs")) == 50
        sql("ALTER TABLE docs ADD PRIMARY KEY (id)")
        sync.until(lambda: is_equal(sql))


def test_texts_that_come_back_are_not_paid_again(sql, line, model):
    with started(line) as sync:
        for change in (
            "CREATE TABLE articles AS TABLE docs; TRUNCATE docs",
            "INSERT INTO docs TABLE articles",
            "UPDATE docs SET id = id + 100",
        ):
            sql(change)
            sync.until(lambda: is_equal(sql))
    assert len(model.texts) == 50 and len({str(row["vector"]) for row in exported("docs").values()}) == 50


def test_a_column_stays_left_out_under_another_name(sql):
    sql("""CREATE TABLE docs (id int PRIMARY KEY, body text, note text, secret text);
        INSERT INTO docs VALUES (1, 'a', 'b', 'c')""")
    line = f"sync --from {sql.url} --table docs -c docs --text body --leave-out secret --once"
    vicinal(line)
    sql("ALTER TABLE docs DROP note; ALTER TABLE docs RENAME secret TO note")
    vicinal(line)
    assert exported("docs") == {1: {"body": "a", "note": None}}


def test_a_name_that_is_used_again_changes_no_source_silently_93(sql):
    sql("""CREATE TABLE docs (id int PRIMARY KEY, body text, acl text);
        INSERT INTO docs VALUES (1, 'a', 'secret')""")
    line = f"sync --from {sql.url} --table docs -c reused --text body --once"
    vicinal(line)
    vicinal("roles grant reused read --on reused --rows 'acl is null'")
    sql("ALTER TABLE docs RENAME body TO words; ALTER TABLE docs RENAME acl TO owner")
    vicinal(line)
    sql("ALTER TABLE docs ADD body text DEFAULT 'b'")
    assert "another column is now called `body`" in vicinal(line)
    sql("ALTER TABLE docs ADD acl text")
    assert "another column is now called `acl`" in vicinal(line, 1)
    assert exported("reused") == {1: {"body": "b", "acl": "secret"}}
    sql("UPDATE docs SET acl = 'new'; ALTER TABLE docs DROP owner")
    assert "new column `acl`" in vicinal(line) and exported("reused")[1]["acl"] == "new"
