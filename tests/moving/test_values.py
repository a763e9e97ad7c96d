"""Neither one value nor the model stops the other changes."""

from urllib.request import urlopen

import psycopg
import pytest
from systems import exported, free_port, is_equal, serving, started, vicinal


def test_a_row_stays_without_its_bad_value_and_is_counted(sql):
    sql("CREATE TABLE docs (id int PRIMARY KEY, body text, at timestamp, tags text[], blob bytea, v vector(1))")
    line = f"sync --from {sql.url} --table docs -c docs --text body --embed mini --metric cosine"
    port = free_port()
    with started(f"{line} --http 127.0.0.1:{port}") as sync:
        sync.says("following")
        sql("""INSERT INTO docs VALUES (1, 'poison', NULL, NULL, NULL, '[1]'), (2, 'a', 'infinity', '{a}', NULL, NULL),
            (3, 'a', NULL, '{a,NULL}', NULL, NULL), (4, 'a', NULL, NULL, repeat('x', 2200000)::bytea, NULL),
            (5, 'a', NULL, NULL, NULL, '[0]')""")
        sync.says("cut_bytes")
        sync.until(lambda: b'lacks="value"} 4' in urlopen(f"http://127.0.0.1:{port}/metrics").read())
        said = vicinal(f"{line} --check", 1)
        sync.says("0 failures, 4 rows without a value, 1 row without an embedding")
    assert all(f"id {n}: " in said for n in range(1, 6)) and "are equal" not in said
    assert len(exported("docs")) == 5 and exported("docs")[2]["tags"] == ["a"]
    sql("UPDATE docs SET at = NULL WHERE id = 2; DELETE FROM docs WHERE id = 3")
    assert "2 rows without a value, 1 row without an embedding" in vicinal(f"{line} --once")
    assert "3 rows left out" in vicinal(f"{line} --once --skip-bad") and list(exported("docs")) == [2]


def test_a_row_is_left_out_if_a_rule_reads_its_bad_value(sql):
    sql("""CREATE TABLE docs (id int PRIMARY KEY, body text, hidden_until date);
        INSERT INTO docs VALUES (1, 'a', 'infinity'), (2, 'a', NULL)""")
    line = f"sync --from {sql.url} --table docs -c ruled --text body"
    with started(line) as sync:
        sync.says("following")
        assert len(exported("ruled")) == 2
        vicinal("roles grant guest read --on ruled --rows 'hidden_until is null'")
        sync.until(lambda: list(exported("ruled")) == [2])
    for change in ("ALTER hidden_until TYPE text", "DROP hidden_until"):
        sql(f"ALTER TABLE docs {change}")
        assert "hidden_until" in vicinal(f"{line} --once", 1) and list(exported("ruled")) == [2]


def test_changes_go_on_while_the_model_is_down(sql, line, model):
    with started(line) as sync:
        model.is_down = True
        sql("UPDATE docs SET body = 'text anew', n = 0 WHERE id = 1")
        sync.says("waiting")
        sql("DELETE FROM docs WHERE id > 2; UPDATE docs SET n = 0")
        sync.until(lambda: [row["n"] for row in exported("docs").values()] == [0, 0])
        assert exported("docs")[2]["vector"] and not exported("docs")[1]["vector"]
        sync.says("1 failure (model mini)")
        model.is_down = False
        sync.until(lambda: is_equal(sql))
    assert model.texts[50:] == ["text anew"]


def test_a_text_at_which_the_model_fails_holds_up_no_other(sql, line):
    with started(line) as sync:
        sql("UPDATE docs SET body = CASE id WHEN 7 THEN 'fatal' ELSE body || ' anew' END")
        sync.says("no embedding: id 7")
        sync.until(lambda: [key for key, row in exported("docs").items() if not row["vector"]] == [7])


def test_a_row_at_which_the_condition_fails_is_left_out(sql, line):
    line += " --where '100 / n > 0' --once"
    for key in (1, 2):
        sql(f"UPDATE docs SET n = CASE WHEN id <= {key} THEN 0 ELSE n + 1 END")
        assert f"bad row: id {key}: --where: Postgres says: division" in vicinal(line)
        assert len(exported("docs")) == 50 - key
    sql("UPDATE docs SET n = 0")
    assert "division by zero" in vicinal(line, 1) and len(exported("docs")) == 48


def test_a_text_does_not_become_another_number(sql, line):
    vicinal(f"import -c once {sql.url} --table docs --text body")
    sql("ALTER TABLE docs ALTER n TYPE text USING CASE id WHEN 7 THEN '007' ELSE n::text END")
    line = f"sync --from {sql.url} --table docs -c once"
    assert "1 row without a value" in vicinal(f"{line} --once --overwrite")
    assert [exported("once")[key]["n"] for key in (6, 7)] == [6, None]
    vicinal(f"{line} --check", 1)


def test_a_row_that_leaves_the_rule_of_the_syncs_key_is_taken_out(sql, line, monkeypatch):
    # This server gets keys. The next test has the first again.
    monkeypatch.setenv("VICINAL_ADDRESS", "")
    with serving(SEARCH__PROFILE_MACHINE="false", STORAGE__DISK_RESERVE_BYTES="1048576"):
        vicinal(f"import -c docs {sql.url} --table docs --text body")
        vicinal("roles grant some write --on docs --rows 'n > 0'")
        vicinal("keys create root --role admin --out root")
        vicinal("keys create some --role some --out some --key-file root")
        monkeypatch.setenv("VICINAL_KEY_FILE", "some")
        sql("UPDATE docs SET n = 0 WHERE id = 7")
        said = vicinal(f"sync --from {sql.url} --table docs -c docs --once --overwrite")
        assert "only in a file" in said and "bad row: id 7" in said and len(exported("docs")) == 49


@pytest.mark.parametrize("role", ["postgres", "polling"])
@pytest.mark.parametrize("encoding", ["SQL_ASCII", "WIN1252"])
def test_a_byte_without_a_utf8_form_stops_nothing_93(sql, encoding, role):
    sql("DROP DATABASE IF EXISTS legacy WITH (FORCE)")
    sql(f"CREATE DATABASE legacy ENCODING '{encoding}' TEMPLATE template0")
    sql("""DROP ROLE IF EXISTS polling; CREATE ROLE polling LOGIN PASSWORD 'x' IN ROLE postgres;
        ALTER ROLE polling SET role = postgres""")
    url = sql.url.removesuffix("postgres") + "legacy"
    line = f"sync --from {url.replace('postgres@', f'{role}:x@')} --table größe -c docs --text body --only body,n"
    with psycopg.connect(url, autocommit=True, client_encoding="UTF8") as legacy:
        legacy.execute("""CREATE TYPE "tön" AS ENUM ('a');
            CREATE TABLE größe (clé text PRIMARY KEY, body text, n int, unread text, tone "tön");
            INSERT INTO größe VALUES ('a', 'a', 0), ('é€', 'é', 0), ('z', 'z', 0)""")
        assert ("polls" in vicinal(f"{line} --once")) == (role == "polling")
        legacy.execute(r"""UPDATE größe SET n = 1, unread = E'\x81';
            INSERT INTO größe VALUES (E'k\x81', 'k', 1), ('ü', 'ü', 1)""")
        said = vicinal(f"{line} --once")
        assert r"bad row: id \x6b81" in said and "comparing" not in said
        assert {key: row["n"] for key, row in exported("docs").items()} == dict.fromkeys(["a", "é€", "z", "ü"], 1)
        legacy.execute(r"INSERT INTO größe SELECT E'm\x81' || n FROM generate_series(1, 40) n")
        assert "41 rows left out" in vicinal(f"{line} --check", 1)
        legacy.execute("DELETE FROM größe WHERE clé <> 'é€'")
        assert "rows left out" not in vicinal(f"{line} --once") and list(exported("docs")) == ["é€"]
        vicinal(f"{line} --remove")


def test_a_row_stays_without_a_value_that_postgres_cannot_give_93(sql):
    sql("DROP DATABASE IF EXISTS legacy WITH (FORCE)")
    sql("CREATE DATABASE legacy ENCODING 'WIN1252' TEMPLATE template0")
    url = sql.url.removesuffix("postgres") + "legacy"
    line = f"sync --from {url} --table docs -c docs --text body"
    with psycopg.connect(url, autocommit=True) as legacy:
        legacy.execute(r"""CREATE TABLE docs (id int PRIMARY KEY, body text, day date, n int);
            INSERT INTO docs SELECT n, E'\x81', NULL, n FROM generate_series(1, 70) n;
            INSERT INTO docs VALUES (0, 'a', '5000000-01-01', 0)""")
    assert "`vicinal sync --once`" in vicinal(f"import -c whole {url} --table docs --only body,n", 1)
    vicinal(f"import -c part {url} --table docs --only n --type n=string --text n")
    assert len(exported("part")) == 71
    said = vicinal(f"{line} --once")
    assert "71 rows without a value" in said and "id 0: column `day`" in said
    assert [exported("docs")[n] for n in (0, 1)] == [
        {"body": "a", "day": None, "n": 0},
        {"body": None, "day": None, "n": 1},
    ]
    assert "71 rows left out" in vicinal(f"{line} --once --skip-bad")
    vicinal(f"{line} --remove")


def test_a_condition_that_fails_at_many_rows_ends_no_running_sync_93(sql, line):
    sql("INSERT INTO docs SELECT n, 'text', n FROM generate_series(51, 200) n")
    with started(f"{line} --where '1000 / n > 0'") as sync:
        sync.says("following")
        sql("UPDATE docs SET n = 0")
        sync.says("waiting: --where: Postgres says: division")
        assert len(exported("docs")) == 200
        sql("UPDATE docs SET n = 1")
        sync.until(lambda: is_equal(sql))
        sql("UPDATE docs SET n = 0 WHERE id <= 60")
        sync.until(lambda: len(exported("docs")) == 140)


@pytest.mark.parametrize(
    ("name", "kind", "bad"),
    [("wide", "numeric(20)", "1234567890123456769"), ("digits", "numeric", "NaN"), ("floats", "float8", "NaN")],
)
def test_a_row_is_left_out_if_a_rule_reads_a_value_that_would_change_93(sql, name, kind, bad):
    sql(f"""CREATE TABLE docs (id int PRIMARY KEY, body text, org {kind}, price {kind});
        INSERT INTO docs VALUES (1, 'a', '{bad}', 1), (2, 'a', 12.50, '{bad}'), (3, 'a', NULL, 1)""")
    line = f"sync --from {sql.url} --table docs -c {name} --text body"
    vicinal(f"{line} --once")
    assert "becomes null, in: org, price" in vicinal(f"{line} --check") and len(exported(name)) == 3
    vicinal(f"roles grant {name} read --on {name} --rows 'org is null'")
    assert "bad row: id 1: column `org`" in vicinal(f"{line} --once") and sorted(exported(name)) == [2, 3]
    assert "becomes null, in: price" in vicinal(f"{line} --check", 1)


def test_a_failing_model_is_named_at_once_and_holds_up_no_other_text_93(sql, line, model, monkeypatch):
    # This server repeats a call of its model.
    monkeypatch.setenv("VICINAL_ADDRESS", "")
    attempts = 3
    settings = {"MODELS__MINI__URL": f"http://{model.host}/v1", "MODELS__MINI__MODEL": "mini"}
    settings["MODELS__MINI__ATTEMPTS"] = str(attempts)
    with (
        serving(SEARCH__PROFILE_MACHINE="false", STORAGE__DISK_RESERVE_BYTES="1048576", **settings),
        started(line) as sync,
    ):
        sync.says("following")
        sync.until(lambda: is_equal(sql))
        sql("UPDATE docs SET body = CASE id WHEN 7 THEN 'fatal' ELSE body || ' anew' END")
        sync.says("waiting: model")
        sync.says("no embedding: id 7")
        sync.until(lambda: [key for key, row in exported("docs").items() if not row["vector"]] == [7])
        # Each call that fails costs seconds. The 50 texts need three: all, seven and one.
        assert model.fatal_count <= 8 * attempts


def test_a_silent_model_is_named_and_holds_up_no_later_text_93(sql, line, model):
    model.held = "text held"
    with started(line) as sync:
        sql("UPDATE docs SET body = 'text held' WHERE id = 1")
        sync.until(lambda: model.is_holding)
        sql("UPDATE docs SET body = 'text later' WHERE id = 2")
        sync.until(lambda: "text later" in model.texts)
        sync.says("1 failure (model mini)")
        model.held = None
        sync.until(lambda: is_equal(sql))
    assert model.texts[50:] == ["text later", "text held"]
