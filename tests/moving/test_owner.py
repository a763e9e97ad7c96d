"""A collection has one sync, and keeps its state."""

import json
import signal
from pathlib import Path

import pytest
from systems import exported, is_equal, pooler, serving, started, until, vicinal
from xxhash import xxh3_64_hexdigest


def test_a_second_sync_waits_and_neither_needs_a_file(sql, line):
    with started(line) as first:
        first.says("following")
        with started(line) as second:
            second.says("waiting: another sync")
            assert "stop it first" in vicinal(f"{line} --remove", 1)
            first.kill()
            sql("UPDATE docs SET n = 0")
            second.until(lambda: is_equal(sql))
            assert "comparing" not in second.log.read_text()
    assert not list(Path().iterdir())
    vicinal("drop -c docs --yes")
    sql("DROP TABLE docs")
    vicinal(f"{line} --remove")
    assert not sql("SELECT 1 FROM pg_replication_slots UNION SELECT 1 FROM pg_publication")
    assert "has no slot" in vicinal(f"{line} --remove", 1)


@pytest.mark.parametrize("flags", ["", "--stop-at-bad"])
def test_a_former_owners_late_write_changes_nothing(sql, line, model, flags):
    model.held = "text first"
    sql("UPDATE docs SET body = 'text first' WHERE id = 1")
    with started(f"{line} --once {flags}") as first:
        first.until(lambda: model.is_holding)
        first.running.send_signal(signal.SIGSTOP)
        # As its timeout would.
        sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
        sql("UPDATE docs SET body = 'text second' WHERE id = 1")
        vicinal(f"{line} --once --stop-at-bad")
        rows = exported("docs")
        model.held = None
        until(lambda: "text first" in model.texts)
        first.running.send_signal(signal.SIGCONT)
        if flags:
            assert "belongs to another sync" in first.ended(1)
        else:
            # It fails at its lost stream, or first hears of the other, and then takes over and catches up.
            until(lambda: first.running.poll() is not None)
    assert exported("docs") == rows and is_equal(sql)


def test_a_collection_that_is_behind_its_slot_is_compared(sql, line):
    sql("UPDATE docs SET n = 0")
    sql("SELECT pg_replication_slot_advance(slot_name, pg_current_wal_lsn()) FROM pg_replication_slots")
    assert "position is not in the slot" in vicinal(f"{line} --once") and is_equal(sql)


def test_a_state_file_without_a_position_goes_on(sql, line, model):
    vicinal(f"{line} --once --state new.json")
    new = json.loads(Path("new.json").read_text())["table"]
    # A clone has no state, and the next number.
    for command in ("rename -c docs first", "clone -c first --into docs"):
        vicinal(command)
    cluster, number = new["owned"].split("/")
    old = {name: new[name] for name in ("slot", "origin", "pair", "columns")}
    old["owned"] = f"{cluster}/{int(number) + 1}"
    [(table,)] = sql(Path(__file__).with_name("shape.sql").read_text())
    collection = f'{int(number) + 1} ["body", "n", "vector"] [Some(String), Some(Int64)]'
    both = f'{table} {old["owned"]} ["body", "n"] [] {collection} {new["publication"]} false'
    old["shape"] = xxh3_64_hexdigest(both.encode())
    Path("docs.sync.json").write_text(json.dumps({"clusters": [], "copies": {}, "table": old}))
    for n in range(2):
        sql(f"UPDATE docs SET n = {n}")
        assert "all rows" not in vicinal(f"{line} --once") and is_equal(sql) and len(model.texts) == 50
        Path("docs.sync.json").unlink(missing_ok=True)


def test_without_a_stream_a_sync_polls_and_says_why(sql, line):
    sql("CREATE ROLE member LOGIN PASSWORD 'x' IN ROLE postgres; ALTER ROLE member SET role = postgres")
    with pooler(sql, 2) as pooled:
        for url, reason in ((pooled, "pooler"), (sql.url.replace("postgres@", "member:x@"), "")):
            sql("UPDATE docs SET n = n + 1")
            said = vicinal(f"{line.replace(sql.url, url)} --once")
            assert reason in said and "polls" in said and "comparing" not in said and is_equal(sql)
    assert "REPLICATION" in said


def test_a_running_sync_waits_at_a_refused_login_93(sql, line):
    sql("CREATE ROLE locked LOGIN SUPERUSER PASSWORD 'x'")
    line = line.replace("postgres@", "locked:x@")
    with started(line) as sync:
        sync.says("following")
        sql("ALTER ROLE locked NOLOGIN")
        sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'locked'")
        sync.says("1 failure (changes)")
        assert "not permitted to log in" in vicinal(line, 1)
        sql("ALTER ROLE locked LOGIN; UPDATE docs SET n = 0")
        sync.until(lambda: is_equal(sql))


def test_a_spare_sync_waits_at_a_refused_login_93(sql, line):
    sql("CREATE ROLE spare LOGIN SUPERUSER PASSWORD 'x'")
    with started(line) as first:
        first.says("following")
        with started(line.replace("postgres@", "spare:x@")) as second:
            second.says("waiting: another sync")
            sql("ALTER ROLE spare NOLOGIN")
            sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'spare'")
            second.says("not permitted to log in")
            first.kill()
            sql("ALTER ROLE spare LOGIN; UPDATE docs SET n = 0")
            second.until(lambda: is_equal(sql))


def test_a_running_sync_waits_for_a_new_key_93(sql, line, monkeypatch):
    monkeypatch.setenv("VICINAL_ADDRESS", "")
    with serving(SEARCH__PROFILE_MACHINE="false", STORAGE__DISK_RESERVE_BYTES="1048576"):
        vicinal("keys create root --role admin --out root")
        monkeypatch.setenv("VICINAL_KEY_FILE", "root")
        for name in ("old", "new"):
            vicinal(f"keys create {name} --role admin --out {name}")
        with started(f"sync --from {sql.url} --table docs -c docs --text body --key-file old") as sync:
            sync.says("following")
            vicinal("keys drop old")
            sync.says("waiting: the key is not known")
            Path("new").replace("old")
            sql("DELETE FROM docs WHERE id > 1")
            sync.until(lambda: list(exported("docs")) == [1])


def test_a_sync_goes_on_under_the_new_name_of_its_collection_93(sql, line):
    vicinal("rename -c docs moved")
    assert "new name with -c" in vicinal(f"{line} --once", 1)
    assert "comparing" not in vicinal(f"{line.replace('-c docs', '-c moved')} --once")
