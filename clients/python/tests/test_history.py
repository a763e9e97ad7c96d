"""Undo, clones, undrop and erasure."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest

import vicinal


def test_a_result_takes_its_write_back(db: vicinal.Database, line: vicinal.Collection) -> None:
    deleted = line.delete(filter="tens < 3")
    written = line.upsert({"id": [0, 50], "vector": [[0, 1], [0, 2]], "tens": [7, 7]})
    counted = line.undo(db.history("line")["collections"][0]["writes"][0], dry_run=True)
    assert (counted["restored"], counted["skipped"], len(line)) == (29, 1, 71)
    assert (line.undo(written)["removed"], line.get(50)[0]["tens"]) == (1, 5)
    undone = line.undo(deleted, filter="tens = {n}", parameters={"n": 1})
    assert undone["restored"] == line.undo(undone)["removed"] == 10
    assert line.undo(line.delete([]))["restored"] == 0
    for since in ("20min", "1 Hour ago", timedelta(hours=2)):
        assert line.undo(since=since, dry_run=True)["removed"] == 70
    for wrong in (None, "soon", 1200, timedelta(-1)):
        with pytest.raises(vicinal.InvalidArgument):
            line.undo(since=wrong)


def test_the_past_lasts_until_it_is_erased(db: vicinal.Database, line: vicinal.Collection) -> None:
    async def use() -> None:
        before = datetime.now(UTC)
        async with vicinal.connect_async(db.address, consistency="session") as other:
            await asyncio.sleep(0.002)  # Moments are exact to a millisecond.
            await other["line"].delete(range(10))
            await other.drop("line")
            assert (await other.undrop("line"))["rows"] == 90
            assert (await other["line"].clone("then", at=before))["rows"] == 100
            assert (await other["line"].undo(since=str(before)))["restored"] == 10

    asyncio.run(use())
    assert line.verify() == []
    db.drop("line")
    assert "default/then" in line.erase(dropped=True)["clones"]
    with pytest.raises(vicinal.NotFound):
        db.undrop("line")


def test_the_feed_goes_on_from_an_export(db: vicinal.Database, line: vicinal.Collection) -> None:
    cursors: list[str] = []
    assert list(line.export("false", on_cursor=cursors.append)) == []
    line.upsert({"id": [1, 2], "vector": [[0, 1], [0, 2]], "tens": [0, 7]})
    (page,) = line.changes(cursors[0], filter="tens < 3", columns="tens")
    seen = {change.is_deleted: change.rows.to_list() for change in page.changes}
    assert seen == {False: [{"id": 1, "tens": 0}], True: [{"id": 2}]}
    assert next(line.changes(since="1h")).spec

    async def follow() -> None:
        async with vicinal.connect_async(db.address) as other:
            pages = other["line"].changes(page.cursor, follow=True)
            assert (await anext(pages)).changes == []
            later, _ = await asyncio.gather(anext(pages), other["line"].delete(5))
            assert later.changes[0].rows.to_list() == [{"id": 5}]

    asyncio.run(follow())
    line.erase(ids=5)
    (erased,) = line.changes(page.cursor)
    assert erased.changes[0].rows.to_list() == [{"id": 5}] and len(erased.erasures) == 1
    line.clone("without_a_past")
    with pytest.raises(vicinal.OutOfReach) as refusal:
        next(db["without_a_past"].changes(cursors[0]))
    assert refusal.value.earliest_us >= page.changes[0].time_us
    assert db.standby() == []
