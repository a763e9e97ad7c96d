"""The measurements of postgres.sh."""

import json
import os
import random
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import chdir, contextmanager
from pathlib import Path
from urllib.request import Request, urlopen

import psycopg
from mocks import Model
from systems import (
    PROGRAM,
    Postgres,
    Process,
    free_port,
    pooler,
    postgres,
    serving,
    started,
    vicinal,
)

HTTP = f"127.0.0.1:{free_port()}"

ROWS, RATE, KILLS = (int(os.environ.get(*of)) for of in [("ROWS", "0"), ("RATE", "1000"), ("KILLS", "3")])
# A transaction of ten changes.
CHANGES = f"""\\set id random(1, {ROWS - 8})
BEGIN;
UPDATE docs SET n = n + 1 WHERE id BETWEEN :id AND :id + 7;
INSERT INTO docs SELECT nextval('more'), n, NULL, v FROM docs WHERE id = :id;
DELETE FROM docs WHERE id = (SELECT currval('more') - 100) AND id > {ROWS};
COMMIT;
"""
MIGRATIONS = {
    "a changed type": "ALTER TABLE docs ALTER n TYPE bigint USING n + 1",
    "a lost slot": """SELECT pg_terminate_backend(active_pid, 5000), pg_drop_replication_slot(slot_name)
        FROM pg_replication_slots""",
}


def row(name: str, value: str) -> None:
    print(f"| {name} | {value} |", flush=True)


def peak_mib(pid: int) -> int:
    status = Path(f"/proc/{pid}/status").read_text()
    return sum(map(int, re.findall(r"VmHWM:\s*(\d+)", status))) // 1024


def is_found(collection: str, condition: str, dimension: int) -> bool:
    """By a search under a filter."""
    vector = {"floats": {"values": [1] * dimension}}
    body = {"collection": collection, "k": 1, "vector": vector, "filter": {"text": condition}}
    url = f"http://{HTTP}/vicinal.v1.Search/Search"
    with urlopen(Request(url, json.dumps(body).encode(), {"content-type": "application/json"})) as answer:
        return bool(re.search(rb'"scores":\s*\[[^]]', answer.read()))


@contextmanager
def syncing(sql: Postgres, table: str, flags: str) -> Iterator[Process]:
    line = f"sync --from {sql.url} --table {table} -c {table} {flags}"
    with started(line) as sync:
        yield sync
    vicinal(f"{line} --remove")
    vicinal(f"drop -c {table} --erase --yes")


def measured(command: list[str]) -> tuple[float, int]:
    """Its rows a second, and its peak of memory in MiB."""
    began, peak = time.monotonic(), 0
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            peak = max(peak, peak_mib(process.pid))
            time.sleep(0.02)
    assert process.returncode == 0, command
    return ROWS / (time.monotonic() - began), peak


def copy(sql: Postgres, _server: Process, _model: Model) -> None:
    sync, psql = f"sync --from {sql.url} --table docs -c docs", [f"{sql.programs}/psql", sql.url, "-c"]
    ways = {
        "`sync --once`": [PROGRAM, *f"{sync} --once --overwrite".split()],
        "`import postgres://`": [PROGRAM, "import", "-c", "docs", sql.url, "--table", "docs"],
        "`import` of Parquet": [PROGRAM, "import", "-c", "docs", "docs.parquet"],
        "`COPY … TO STDOUT`": [*psql, "COPY docs TO STDOUT"],
        "`COPY … TO STDOUT`, binary": [*psql, "COPY docs TO STDOUT (FORMAT binary)"],
    }
    runs: dict[str, list[tuple[float, int]]] = {name: [] for name in ways}
    for name in [*ways] * 3:
        runs[name].append(measured(ways[name]))
        if not Path("docs.parquet").exists():
            vicinal("export -c docs docs.parquet")
        if "COPY" not in name:
            vicinal("drop -c docs --erase --yes")
    for name, three in runs.items():
        row(name, f"{sorted(three)[1][0]:,.0f} rows/s, {max(of[1] for of in three)} MiB")
    vicinal(f"{sync} --remove")


def pairs(sql: Postgres, _server: Process, _model: Model) -> None:
    """The first copy beside that of BEFORE. They take turns in going first, after one run that warms Postgres."""
    programs = {"now": PROGRAM, "before": os.environ["BEFORE"]}
    sync = f"sync --from {sql.url} --table docs -c docs"

    def rate(name: str) -> float:
        sql("CHECKPOINT")
        os.sync()
        rows_per_s, _ = measured([programs[name], *f"{sync} --once".split()])
        vicinal(f"{sync} --remove")
        Path("docs.sync.json").unlink(missing_ok=True)
        vicinal("drop -c docs --erase --yes")
        return rows_per_s

    rate("now")
    ratios = []
    for turn in range(int(os.environ.get("PAIRS", "15"))):
        rates = {name: rate(name) for name in sorted(programs, reverse=turn % 2 == 0)}
        ratios.append(rates["now"] / rates["before"])
    spread = f"{min(ratios):.2f} to {max(ratios):.2f}"
    row(f"`sync --once` ÷ that of BEFORE, the median of {len(ratios)}", f"{statistics.median(ratios):.2f} ({spread})")


def log(sql: Postgres, _server: Process, _model: Model) -> None:
    def read() -> int:
        ours = sql("SELECT pid FROM pg_stat_activity WHERE application_name = 'vicinal'")
        return sum(int(Path(f"/proc/{pid}/io").read_text().split()[1]) for (pid,) in ours)

    with syncing(sql, "texts", "--text body") as sync:
        sync.says("following")
        time.sleep(2)
        before, [(start,)] = read(), sql("SELECT pg_current_wal_lsn()")
        for _ in range(200):
            sql("INSERT INTO other SELECT generate_series(1, 500)")
            time.sleep(0.2)
        [(written,)] = sql("SELECT (pg_current_wal_lsn() - %s)::int8", start)
        row("bytes that Postgres reads for us ÷ the log of other tables", f"{(read() - before) / written:.2f}")


def migration(sql: Postgres, _server: Process, model: Model) -> None:
    model.delay_s, waits = 2, []
    with syncing(sql, "texts", "--embed mini --embed-from body") as sync, psycopg.connect(sql.url, autocommit=True) as session:
        sync.says("copying")
        for n in range(20):
            began = time.monotonic()
            session.execute(f"ALTER TABLE texts ADD x{n} int".encode())
            waits.append(time.monotonic() - began)
            time.sleep(0.05 * n)
    model.reset()
    row("`ADD COLUMN` during a first copy with a slow model, the longest of 20", f"{max(waits):.3f} s")


def pooled(sql: Postgres, _server: Process, _model: Model) -> None:
    sql("""CREATE ROLE guest; CREATE TABLE guarded (n int); GRANT SELECT ON guarded TO guest;
        ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY every ON guarded USING (true)""")
    queries = failures = 0
    with pooler(sql, 4) as url, psycopg.connect(url, autocommit=True, prepare_threshold=None) as session:
        for _ in range(10):
            with started(f"import -c pooled {url} --table docs --limit 20000") as process:
                left = 200
                while left := left - (process.running.poll() is not None):
                    queries += 1
                    try:
                        session.execute("SET LOCAL ROLE guest; TABLE guarded")
                    except psycopg.Error:
                        failures += 1
                process.ended(0)
            vicinal("drop -c pooled --erase --yes")
    row("failed queries beside ten imports through one pooler", f"{failures} of {queries:,}")


def outage(sql: Postgres, _server: Process, model: Model) -> None:
    sql("""CREATE TABLE notes (id int PRIMARY KEY, body text);
        INSERT INTO notes SELECT -n, 'text ' || n FROM generate_series(1, 50) n""")
    with syncing(sql, "notes", "--embed mini --embed-from body") as sync:
        sync.says("following")
        sync.until(lambda: all(is_found("notes", f"id = -{n}", 4) for n in range(1, 51)))
        model.is_down, delays = True, []
        for n in range(1, 21):
            sql("UPDATE notes SET body = 'anew' WHERE id = %s", -n - 25)
            time.sleep(0.3)
            sql("DELETE FROM notes WHERE id = %s", -n)
            began = time.monotonic()
            while is_found("notes", f"id = -{n}", 4):
                time.sleep(0.005)
            delays.append(time.monotonic() - began)
        row("a delete while the model is down, the longest of 20", f"{max(delays):.2f} s")
        sql(f"INSERT INTO notes SELECT n, repeat(md5(n::text), 8) FROM generate_series(1, {ROWS}) n")
        sync.until(lambda: str(ROWS + 30) in vicinal("count -c notes --json"))
        row(f"memory then, through a transaction of {ROWS:,} texts", f"{peak_mib(sync.running.pid)} MiB")
    model.reset()
    sql("DROP TABLE notes")


def lag(sql: Postgres, server: Process, _model: Model) -> None:
    line = f"sync --from {sql.url} --table docs -c docs"
    Path("changes.sql").write_text(CHANGES)
    load = f"{sql.programs}/pgbench -n -M prepared -c 8 -T 9999 -R {RATE / 10} -f changes.sql {sql.url}"

    def delay() -> float:
        """From a commit until a search shows it."""
        time.sleep(random.uniform(0, 0.1))
        sql("UPDATE docs SET n = %s WHERE id = 0", mark := random.randrange(10**8, 10**9))
        began = time.monotonic()
        while not is_found("docs", f"id = 0 and n = {mark}", 128):
            sync.until(lambda: True)
            time.sleep(0.01)
        return time.monotonic() - began

    def changes() -> int:
        return 10 * int(sql("SELECT last_value FROM more")[0][0])

    vicinal(f"{line} --once")
    delays, returns, rates = list[float](), [], []
    with started(line) as sync, Process(*load.split()) as writer:
        for party in [sync, server, writer] * KILLS:
            began = time.monotonic()
            party.kill()
            if party is writer:
                sql.crash()
            party.start()
            server.says(" serves ")
            while delay() > 1:
                pass
            returns.append(time.monotonic() - began)
            before, began = changes(), time.monotonic()
            delays += [delay() for _ in range(50)]
            rates.append((changes() - before) / (time.monotonic() - began))
        cuts = statistics.quantiles(delays, n=100, method="inclusive")
        row(
            f"lag between kills, at {statistics.mean(rates):,.0f} changes/s",
            f"p50 {cuts[49]:.2f} s, p99 {cuts[98]:.2f} s",
        )
        row(f"from a kill to a lag below 1 s, the longest of {len(returns)}", f"{max(returns):.1f} s")
        for name, statement in MIGRATIONS.items():
            before = sync.log.read_text().count("following")
            sql(statement)
            began = time.monotonic()
            while delay() > 1 or sync.log.read_text().count("following") == before:
                pass
            row(f"until all rows are compared after {name}", f"{time.monotonic() - began:.1f} s")
        writer.kill()
        delay()
    row("`--check`", vicinal(f"{line} --check").splitlines()[-1])


def main() -> None:
    model = Model()
    settings = {"MODELS__MINI__URL": f"http://{model.host}/v1", "MODELS__MINI__MODEL": "mini", "HTTP__ADDRESS": HTTP}
    with postgres() as sql, chdir(sql.folder), serving(**settings) as server:
        sql(f"""CREATE SEQUENCE more START {ROWS + 1}; CREATE TABLE docs AS
            SELECT n AS id, n, CASE n % 100 WHEN 1 THEN 'text ' || n END AS body,
                ARRAY(SELECT random() FROM generate_series(n, n + 127))::vector(128) AS v
            FROM generate_series(0, {ROWS - 1}) n; ALTER TABLE docs ADD PRIMARY KEY (id)""")
        sql("""CREATE TABLE other (n int); CREATE TABLE texts (id int PRIMARY KEY, body text);
            INSERT INTO texts SELECT n, n || repeat(' word', 600) FROM generate_series(1, 9000) n""")
        sql("VACUUM ANALYZE")
        parts = {"copy": copy, "pairs": pairs, "log": log, "migration": migration, "pooler": pooled, "outage": outage, "lag": lag}
        for part in sys.argv[1:]:
            parts[part](sql, server, model)


main()
