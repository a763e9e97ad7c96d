"""Tables and roles as people have them."""

import re
import shlex
from pathlib import Path

import pytest
from systems import exported, printed, vicinal

UUID = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"
MOMENT = "1999-01-02T03:04:05.000006Z"
TYPES = [
    ("smallint", "-7", -7),
    ("bigint", "9007199254740993", 9007199254740993),
    ("real", "0.1", 0.1),
    ("float8", "0.30000000000000004", 0.30000000000000004),
    ("float8", "NaN", None),
    ("numeric(10,2)", "12.50", 12.5),
    ("numeric(18)", "999999999999999999", 999999999999999999),
    ("money", "1,234.50", 1234.5),
    ("boolean", "f", False),
    ("text", " NULL\r\n'ü' ", " NULL\r\n'ü' "),
    ("varchar(9)", "", ""),
    ("char(4)", "ab", "ab"),
    ("citext", "Ab", "Ab"),
    ("uuid", UUID, UUID),
    ("bytea", r"\x00ff", r"\x00ff"),
    ("date", "1969-07-20", "1969-07-20T00:00:00Z"),
    ("timestamp", MOMENT, MOMENT),
    ("timestamptz", "1999-01-02 05:04:05.000006+02", MOMENT),
    ("time", "03:04", "03:04:00"),
    ("interval", "P1DT2H", "1 day 02:00:00"),
    ("inet", "10.0.0.1", "10.0.0.1"),
    ("int4range", "[1,2]", "[1,3)"),
    ("point", "(1,2)", "(1,2)"),
    ("tsvector", "a b", "'a' 'b'"),
    ("json", '{"b": [1, null],  "a": "ü"}', {"a": "ü", "b": [1, None]}),
    ("jsonb", '{"a": "none"}', {"a": "none"}),
    ("hstore", "a=>1", {"a": "1"}),
    ("mood", "so so", "so so"),
    ("amount", "5", 5),
    ("pair", "(1,x)", {"n": 1, "s": "x"}),
    ("text[]", '{"a,b","NULL","","\\"\\\\\n\x01😀"}', ["a,b", "NULL", "", '"\\\n\x01😀']),
    ("int[]", "{}", []),
    ("int[]", "{1,NULL}", [1, None]),
    ("int[][]", "{{1},{2}}", [[1], [2]]),
    ("amount[]", "{1,2}", [1, 2]),
    ("mood[]", "{good}", ["good"]),
    ("real[]", "{0.1,2}", [0.1, 2]),
    ("bool[]", "{t,f}", [True, False]),
    ("timestamptz[]", f"{{{MOMENT}}}", [MOMENT]),
    ("jsonb[]", '{"{}",1}', [{}, 1]),
    ("bit(3)", "101", "101"),
    ("bit(64)", "11000000" * 8, [192] * 8),
    ("vector(2)", "[0.1,-2]", [0.1, -2]),
    ("vector", "[1,2,3]", [1, 2, 3]),
    ("halfvec(2)", "[0.5,-2]", [0.5, -2]),
    ("sparsevec(9)", "{1:0.5,9:2}/9", {"indices": [0, 8], "values": [0.5, 2]}),
    ("vector(2)[]", '{"[1,2]","[3,4]"}', [[1, 2], [3, 4]]),
]


def test_every_type_arrives_by_import_and_by_sync(sql):
    sql(f"""CREATE EXTENSION citext; CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('good', 'so so');
        CREATE DOMAIN amount AS int; CREATE TYPE pair AS (n int, s text);
        CREATE TABLE docs (id int PRIMARY KEY, {", ".join(f"c{at} {of[0]}" for at, of in enumerate(TYPES))})""")
    sql(f"INSERT INTO docs VALUES (0{', %s' * len(TYPES)})", *(of[1] for of in TYPES))
    sql("INSERT INTO docs VALUES (1)")
    wanted = {f"c{at}": of[2] for at, of in enumerate(TYPES)}
    url = f"'{sql.url}?options=-c%20TimeZone=Asia/Tokyo%20-c%20extra_float_digits=0' --table docs --metric ip"
    vicinal(f"import -c once {url}")
    vicinal(f"sync -c docs --once --from {url}")
    assert exported("once") == exported("docs") == {0: wanted, 1: dict.fromkeys(wanted)}
    sql("UPDATE docs SET id = id")
    assert "in step: 0 rows written" in vicinal(f"sync -c docs --once --from {url}")
    sql("ALTER TYPE mood RENAME VALUE 'good' TO 'fine'")
    assert "in step: 1 rows written" in vicinal(f"sync -c docs --once --from {url}")


@pytest.mark.parametrize(("kind", "old", "new"), [("uuid", UUID, "b" + UUID[1:]), ("char(9)", "a'b", '{"},')])
def test_names_stay_names(sql, kind, old, new):
    table, key = f'"My {kind}"."Do.cs""; DROP TABLE other; --"', '"K\'ey"") %I \\"'
    sql(f"""CREATE TABLE other (); CREATE SCHEMA "My {kind}";
        CREATE TABLE {table} ({key} {kind} PRIMARY KEY, "Größe €" int, "select" text, t int)""")
    line = f"sync --from {sql.url} --table {shlex.quote(table)} -c My-docs --text select --once"
    vicinal(line)
    for change in (
        f"INSERT INTO {table} VALUES ($${old}$$, 5, 'x', 1)",
        f"UPDATE {table} SET {key} = $${new}$$",
    ):
        sql(change)
        assert "in step: 1 rows written" in vicinal(line)
    assert {key: set(row.values()) for key, row in exported("My-docs").items()} == {new: {new, 5, "x", 1}}
    assert sql("SELECT count(*) FROM other") == [(0,)]


def test_partitions_with_tenants(sql):
    sql("""CREATE TABLE docs (tenant int, id int, v vector(1), PRIMARY KEY (tenant, id)) PARTITION BY LIST (tenant);
        CREATE TABLE first PARTITION OF docs FOR VALUES IN (1, 2);
        CREATE TABLE other (v vector(1), id int NOT NULL, tenant int NOT NULL); INSERT INTO other VALUES ('[3]', 7, 3);
        INSERT INTO docs SELECT n % 2 + 1, n / 2, ARRAY[n] FROM generate_series(0, 8999) n""")
    line = f"sync --from {sql.url} --table Public.DOCS -c docs --once"
    for change in (
        "SELECT",
        "DELETE FROM docs WHERE id > 9 OR (tenant, id) = (2, 5)",
        "ALTER TABLE docs ATTACH PARTITION other DEFAULT",
        "UPDATE docs SET tenant = 4 WHERE id = 5",
        "TRUNCATE first",
    ):
        sql(change)
        vicinal(f"{line} --shard-key tenant")
        rows = sorted(
            (row["tenant"], row["id"], row["v"]) for row in printed("export -c docs - --format jsonl")
        )
        assert rows == sql("SELECT tenant, id, v::real[] FROM docs ORDER BY 1, 2"), change


def test_views_arrays_and_bad_rows_are_imported_as_files_are(sql):
    sql("""CREATE TABLE docs AS SELECT n AS id, ARRAY[n, 1]::real[] AS e, 'infinity'::date AS ends FROM generate_series(1, 3) n;
        CREATE VIEW seen AS TABLE docs""")
    assert "public.docs" in vicinal(f"import -c docs {sql.url}", 1)
    line = f"import -c docs {sql.url} --table seen"
    assert "--vector COLUMN" in vicinal(line, 1)
    assert re.search("id 1: column `ends`.*--type", vicinal(f"{line} --vector e", 1))
    vicinal(f"{line} --vector e --type ends=string --limit 2")
    assert exported("docs") == {n: {"e": [n, 1], "ends": "infinity"} for n in (1, 2)}
    assert "no primary key" in vicinal(f"sync --from {sql.url} --table docs -c other --once", 1)
    assert not sql("SELECT 1 FROM pg_publication")


def test_the_printed_statements_are_all_that_a_role_needs(sql):
    sql("ALTER SYSTEM SET wal_level = replica")
    sql.crash()
    sql("""CREATE ROLE "App" LOGIN PASSWORD 's3:cret'; CREATE UNLOGGED TABLE docs (id int PRIMARY KEY, v vector(1));
        INSERT INTO docs VALUES (1, '[1]'); ALTER TABLE docs ENABLE ROW LEVEL SECURITY, REPLICA IDENTITY NOTHING""")
    line = f"sync --from {sql.url.replace('postgres@', 'App@')} --table docs -c docs"
    assert "PGPASSWORD" in vicinal(line, 1)
    for _ in range(3):
        for statement in re.findall(
            r"(?:GRANT|ALTER|CREATE|DROP) [^;]+;", vicinal(f"{line} --once", 1, PGPASSWORD="s3:cret")
        ):
            sql(statement)
    sql.crash()
    said = vicinal(line.replace("App@", "App:s3%3Acret@") + " --once --state docs.sync.json")
    assert exported("docs") == {1: {"v": [1]}} and "cret" not in said + Path("docs.sync.json").read_text()
    Path("passwords").write_text("*:1:*:App:wrong\n127.0.0.1:*:postgres:App:s3\\:cret\n")
    Path("passwords").chmod(0o600)
    assert "have an admin run: DROP PUBLICATION" in vicinal(f"{line} --remove", 1, PGPASSFILE="passwords")
    assert not sql("SELECT 1 FROM pg_replication_slots")


def test_a_key_of_several_columns_is_joined(sql):
    sql(r"""CREATE TABLE docs (path text, at timestamptz, ok bool, body text, PRIMARY KEY (path, at, ok));
        INSERT INTO docs VALUES ('a/b\', '2020-01-01 02:00+02', true, 'x'), ('', 'infinity', false, 'y')""")
    line = f"sync --from '{sql.url}?options=-c%20TimeZone=Asia/Tokyo' --table docs -c docs --text body --leave-out at"
    vicinal(f"{line} --once")
    assert set(exported("docs")) == {r"a\/b\\/2020-01-01 00:00:00+00/t", "/infinity/f"}
    sql("DELETE FROM docs WHERE NOT ok; UPDATE docs SET path = 'c'")
    assert "in step: 1 rows written, 2 deleted" in vicinal(f"{line} --once")
    Path("foreign.csv").write_text("id,path,ok,body\nc/never/t,c,true,x\nc,c,true,x\n")
    vicinal("import -c docs foreign.csv")
    assert "0 rows written, 2 deleted" in vicinal(f"{line} --repair")
    assert list(exported("docs")) == ["c/2020-01-01 00:00:00+00/t"]


def test_a_tenant_outside_the_key_may_change(sql, model):
    sql("""CREATE TABLE docs (id int PRIMARY KEY, org text, title text, body text);
        INSERT INTO docs SELECT n, 'org' || n % 3, 'text ' || n, 'more' FROM generate_series(1, 9) n""")
    line = f"sync --from {sql.url} --table docs -c docs --shard-key org --embed mini --embed-from title,body --once"
    for change in (
        "SELECT",
        "UPDATE docs SET org = 'new' WHERE id < 3; DELETE FROM docs WHERE id = 5",
        "ALTER TABLE docs ALTER org TYPE text USING upper(org)",
        "UPDATE docs SET org = NULL WHERE id = 9",
    ):
        sql(change)
        said = vicinal(line)
        rows = sorted((row["id"], row["org"]) for row in printed("export -c docs - --format jsonl"))
        assert rows == sql("SELECT id, org FROM docs WHERE org IS NOT NULL ORDER BY 1"), change
    assert "1 row left out" in said and sorted(model.texts) == [f"text {n}\n\nmore" for n in range(1, 10)]


def test_a_condition_chooses_rows_and_a_vector_comes_with_its_first_value(sql):
    sql("CREATE TABLE docs (id varchar PRIMARY KEY, kind int, embedding vector, document text)")
    flags = f"{sql.url} --table docs --where 'kind = 1 -- ours' --text document"
    assert "--where: Postgres says" in vicinal(f"sync -c docs --once --from {flags.replace('kind', 'sort')}", 1)
    for change, wanted in (
        ("SELECT", {}),
        ("INSERT INTO docs VALUES ('a', 2, '[1,2,3]'), ('b', 1, '[1,2]'), ('c', 3, '[3,4]')", {"b": [1, 2]}),
        ("UPDATE docs SET kind = 4 - kind", {"c": [3, 4]}),
    ):
        sql(change)
        vicinal(f"sync -c docs --once --from {flags}")
        assert {key: row["embedding"] for key, row in exported("docs").items()} == wanted
    vicinal(f"import -c once {flags}")
    assert exported("once") == exported("docs")
    assert "fail --where" in vicinal(f"sync -c docs --check --from {flags}")


@pytest.mark.parametrize("flag", ["--leave-out password", "--only body"])
def test_a_role_needs_only_the_columns_that_are_read(sql, flag):
    sql("""DROP ROLE IF EXISTS narrow; CREATE ROLE narrow LOGIN REPLICATION PASSWORD 'x';
        CREATE TABLE docs (id int PRIMARY KEY, body text, password text); INSERT INTO docs VALUES (1, 'a', 'b');
        GRANT SELECT (id, body) ON docs TO narrow""")
    flags = f"{sql.url.replace('postgres@', 'narrow:x@')} --table docs --text body"
    assert 'GRANT SELECT ("password")' in vicinal(f"import -c once {flags}", 1)
    vicinal(f"import -c once {flags} {flag}")
    line = f"sync -c docs --once --from {flags} {flag}"
    sql(re.findall("CREATE PUBLICATION [^;]+", vicinal(line, 1))[0])
    vicinal(line)
    assert exported("once") == exported("docs") == {1: {"body": "a"}}
    sql("ALTER TABLE docs ADD token text; UPDATE docs SET body = 'c'")
    assert "in step: 1 rows written" in vicinal(line)


def test_rows_that_grow_are_read_in_smaller_pages(sql):
    sql("""CREATE TABLE docs (id int PRIMARY KEY, v vector(1), body text);
        INSERT INTO docs SELECT n, '[1]', repeat('x', n / 100 * 900000) FROM generate_series(1, 120) n""")
    line = f"sync --from {sql.url} --table docs -c docs --once"
    assert "in step: 120 rows written" in vicinal(line)
    sql("UPDATE docs SET v = '[2]'")
    assert "in step: 120 rows written, 0 deleted" in vicinal(line)


def test_a_read_only_owner_and_a_lack_of_slots_get_their_statements_93(sql):
    sql("""CREATE ROLE careful LOGIN SUPERUSER PASSWORD 'x'; ALTER ROLE careful SET default_transaction_read_only = on;
        CREATE TABLE docs (id int PRIMARY KEY, body text); INSERT INTO docs VALUES (1, 'a')""")
    sql("SELECT pg_create_physical_replication_slot('other' || n) FROM generate_series(1, 10) n")
    line = f"sync --from {sql.url.replace('postgres@', 'careful:x@')} --table docs -c docs --text body --once"
    said = vicinal(line, 1)
    assert "max_replication_slots = 11" in said and "keeps the log" not in said
    sql(re.findall("CREATE PUBLICATION [^;]+", said)[0])
    sql("SELECT pg_drop_replication_slot('other1')")
    assert "in step: 1 rows written" in vicinal(line)
