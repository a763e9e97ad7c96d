"""A sync and a standby that a release has set up go on with this program.

They need that release, 0.35.0 or later, and so run only when this file is named:

    OLD=$(benches/baseline.sh) tests/moving/check.sh PROGRAM upgrades.py
"""

import os
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from mocks import Model
from systems import PROGRAM, Postgres, Process, exported, free_port, is_equal

OLD = os.environ["OLD"]


class Site:
    """A server that keeps its address and its directory when its program changes."""

    def __init__(self, name: str, model: Model) -> None:
        self.address = f"127.0.0.1:{free_port()}"
        self.settings = {
            "VICINAL_SERVER__ADDRESS": self.address,
            "VICINAL_HTTP__ADDRESS": "127.0.0.1:0",
            "VICINAL_STORAGE__DIRECTORY": str(Path(name).resolve()),
            "VICINAL_STORAGE__DISK_RESERVE_BYTES": "1048576",
            "VICINAL_SEARCH__PROFILE_MACHINE": "false",
            "VICINAL_MODELS__MINI__URL": f"http://{model.host}/v1",
            "VICINAL_MODELS__MINI__MODEL": "mini",
        }

    @contextmanager
    def serving(self, program: str) -> Iterator[None]:
        with Process(program, "serve", **self.settings) as server:
            server.says(" serves ")
            yield

    def run(self, program: str, line: str, code: int = 0) -> str:
        with Process(program, *shlex.split(line), VICINAL_ADDRESS=self.address) as process:
            return process.ended(code)

    def write(self, program: str, ids: range, code: int = 0) -> str:
        Path("rows.csv").write_text("id,n,vector\n" + "".join(f"{n},{n},[{n} 1]\n" for n in ids))
        return self.run(program, "import -c docs rows.csv --metric l2", code)

    def rows(self, name: str = "docs") -> dict[Any, Any]:
        return exported(f"{name} -A {self.address}")


@pytest.mark.parametrize("first", ["server", "sync"])
@pytest.mark.parametrize("role", ["postgres", "streamless"])
def test_a_sync_copies_and_embeds_nothing_again(
    sql: Postgres, model: Model, role: str, first: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    sql("""CREATE TABLE docs (id int PRIMARY KEY, body text, n int);
        INSERT INTO docs SELECT n, 'text ' || n, n FROM generate_series(1, 500) n;
        DROP ROLE IF EXISTS streamless; CREATE ROLE streamless LOGIN PASSWORD 'x' IN ROLE postgres;
        ALTER ROLE streamless SET role = postgres""")
    url = sql.url.replace("postgres@", f"{role}:x@")
    line = f"sync --from {url} --table docs -c docs --text body --embed mini"
    site = Site("data", model)
    monkeypatch.setenv("VICINAL_ADDRESS", site.address)
    slots = "SELECT slot_name FROM pg_replication_slots"

    def go_on(program: str, turn: int) -> str:
        embedded = len(model.texts)
        sql(f"""UPDATE docs SET n = {turn} WHERE id < 100; DELETE FROM docs WHERE id = {200 + turn};
            UPDATE docs SET body = 'text of turn {turn}' WHERE id = 1""")
        said = site.run(program, f"{line} --once")
        assert is_equal(sql) and len(model.texts) == embedded + 1
        assert "copying" not in said and "in step: 99 rows written, 1 deleted" in said, said
        # To a sync that has run before it, the upgraded server looks as if it had lost the state.
        assert ("comparing" in said) == (first == "sync" and turn == 2), said
        return said

    with site.serving(OLD):
        site.run(OLD, f"{line} --once")
        slot = sql(slots)
        go_on(PROGRAM if first == "sync" else OLD, 1)
    with site.serving(PROGRAM):
        for turn in (2, 3):
            assert ("REPLICATION" in go_on(PROGRAM, turn)) == (role == "streamless")
        site.run(PROGRAM, f"{line} --check")
        assert sql(slots) == slot
        site.run(PROGRAM, f"{line} --remove")
    assert not sql(slots)


@pytest.mark.parametrize("takes_role", [False, True])
def test_a_standby_goes_on_fails_over_and_comes_back(model: Model, takes_role: bool) -> None:
    primary = Site("primary", model)
    standby = Site("standby", model)
    follow = f"sync --from vicinal://{primary.address} --state standby.json --once"

    def go_on(program: str, ids: range, flags: str = "") -> None:
        primary.write(PROGRAM, ids)
        said = standby.run(program, f"{follow} {flags}")
        assert "reading all" not in said and standby.rows() == primary.rows(), said

    with primary.serving(OLD), standby.serving(OLD):
        primary.write(OLD, range(500))
        assert "reading all" in standby.run(OLD, follow)
        go_on(PROGRAM, range(500, 510))
    with standby.serving(PROGRAM):
        with primary.serving(OLD):
            go_on(OLD, range(510, 520))
            go_on(PROGRAM, range(520, 530), "--standby" if takes_role else "")
            primary.write(OLD, range(530, 540))
            unsent = primary.rows()
        if takes_role:
            assert "standby" in standby.write(PROGRAM, range(600, 610), 1)
            standby.run(PROGRAM, "standby promote")
        else:
            Path("standby.json").unlink()
        standby.write(PROGRAM, range(600, 610))
        with primary.serving(PROGRAM):
            if takes_role:
                standby.run(PROGRAM, follow, 1)
                primary.run(PROGRAM, "standby demote")
            flags = "--standby" if takes_role else "--state back.json --overwrite"
            said = primary.run(PROGRAM, f"sync --from vicinal://{standby.address} {flags} --once")
            assert primary.rows() == standby.rows()
            assert sorted(primary.rows()) == [*range(530), *range(600, 610)]
            assert primary.rows(said.split("stay in default/")[1].split()[0]) == unsent
