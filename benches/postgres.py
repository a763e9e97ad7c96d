"""The measurements of postgres.sh."""

import os
import random
import re
import statistics
import subprocess
import sys
import time
from contextlib import chdir
from pathlib import Path

from mocks import Model
from systems import PROGRAM, Postgres, Process, postgres, serving, started, vicinal

ROWS, RATE, KILLS = (int(os.environ.get(*of)) for of in [("ROWS", "0"), ("RATE", "2000"), ("KILLS", "3")])
# A transaction of ten changes, of which none has a new text.
CHANGES = f"""\\set id random(1, {ROWS - 8})
BEGIN;
UPDATE docs SET n = n + 1 WHERE id BETWEEN :id AND :id + 7;
INSERT INTO docs SELECT nextval('more'), n, NULL, v FROM docs WHERE id = :id;
DELETE FROM docs WHERE id = (SELECT currval('more') - 100) AND id > {ROWS};
COMMIT;
"""
MIGRATIONS = {
    "a changed type": "ALTER TABLE docs ALTER n TYPE bigint USING n + 1",
    "a lost slot": "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active",
}


def row(name: str, value: str) -> None:
    print(f"| {name} | {value} |", flush=True)


def measured(command: list[str]) -> tuple[float, int]:
    """Its rows a second, and its peak of memory in MiB."""
    began, peak = time.monotonic(), 0
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            status = Path(f"/proc/{process.pid}/status").read_text()
            peak = max([peak, *map(int, re.findall(r"VmHWM:\s*(\d+)", status))])
            time.sleep(0.02)
    assert process.returncode == 0, command
    return ROWS / (time.monotonic() - began), peak // 1024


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


def lag(sql: Postgres, server: Process, model: Model) -> None:
    line = f"sync --from {sql.url} --table docs -c docs --embed mini --embed-from body"
    Path("changes.sql").write_text(CHANGES)
    load = f"{sql.programs}/pgbench -n -M prepared -c 8 -T 9999 -R {RATE / 10} -f changes.sql {sql.url}"

    def delay() -> float:
        """From a commit until a read shows it."""
        time.sleep(random.uniform(0, 0.3))
        sql("UPDATE docs SET n = %s WHERE id = 0", mark := random.randrange(10**8, 10**9))
        began = time.monotonic()
        sync.until(lambda: str(mark) in vicinal("get -c docs 0 --columns n --json"))
        return time.monotonic() - began

    def changes() -> int:
        return 10 * int(sql("SELECT last_value FROM more")[0][0])

    vicinal(f"{line} --once")
    delays, returns, rates, texts = list[float](), [], [], len(model.texts)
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
            delays += [delay() for _ in range(25)]
            rates.append((changes() - before) / (time.monotonic() - began))
        cuts = statistics.quantiles(delays, n=100, method="inclusive")
        row(
            f"lag between kills, at {statistics.mean(rates):,.0f} changes/s",
            f"p50 {cuts[49]:.2f} s, p99 {cuts[98]:.2f} s",
        )
        row(f"from a kill to a lag below 1 s, the longest of {len(returns)}", f"{max(returns):.1f} s")
        for name, statement in MIGRATIONS.items():
            before = sync.log.read_text().count("following")
            while not sql(statement) and "slot" in name:
                pass
            began = time.monotonic()
            while delay() > 1 or sync.log.read_text().count("following") == before:
                pass
            row(f"the same after {name}", f"{time.monotonic() - began:.1f} s")
        writer.kill()
        delay()
    row("texts that were embedded again", f"{len(model.texts) - texts} of {texts}")
    row("`--check`", vicinal(f"{line} --check").splitlines()[-1])


def main() -> None:
    model = Model()
    settings = {"MODELS__MINI__URL": f"http://{model.host}/v1", "MODELS__MINI__MODEL": "mini"}
    with postgres() as sql, chdir(sql.folder), serving(**settings) as server:
        sql(f"""CREATE SEQUENCE more START {ROWS + 1}; CREATE TABLE docs AS
            SELECT n AS id, n, CASE n % 100 WHEN 1 THEN 'text ' || n END AS body,
                ARRAY(SELECT random() FROM generate_series(n, n + 127))::vector(128) AS v
            FROM generate_series(0, {ROWS - 1}) n; ALTER TABLE docs ADD PRIMARY KEY (id)""")
        sql("VACUUM ANALYZE docs")
        for part in sys.argv[1:]:
            {"copy": copy, "lag": lag}[part](sql, server, model)


main()
