"""Declarations, aliases, snapshots and errors."""

import pickle
from pathlib import Path

import pytest

import vicinal
from vicinal import Collection, Column, Database, Vector
from vicinal.types import Applied, Description, Snapshot


def test_apply_creates_and_then_changes(db: Database) -> None:
    assert db.apply("a", vector=Vector(2, "ip"))["created"]
    graph = Vector(2, "ip", index={"kind": "HNSW", "m": 32})
    planned = db.apply("a", vector=graph, dry_run=True)
    assert planned.keys() == Applied.__required_keys__
    assert db.apply("a", vector=graph)["changes"] == planned["changes"] != []
    assert db["a"].describe()["spec"]["vectors"][0]["index"]["m"] == 32
    assert "a" in db
    db.drop("a")
    db.drop("a", missing_ok=True)
    assert db.list() == []


def test_rows_are_spread_over_shards(db: Database) -> None:
    spread = db.create("spread", vector=Vector(2, "l2"), shards=3)
    spread.insert([[at, 0] for at in range(60)], ids=list(range(60)))
    assert spread.insert([[0, 0], [60, 0], [7, 0]], ids=[0, 60, 7]).skipped == [0, 7]
    assert spread.search([20.2, 0], k=3).ids.tolist() == [20, 21, 19]
    description = spread.describe()
    rows = [shard["rows"] for shard in description["shards"]]
    assert description["spec"]["shards"] == len(rows) == 3
    assert min(rows) > 0
    assert sum(rows) == 61
    assert db.apply("spread", vector=Vector(2, "l2"), shards=3)["changes"] == []
    assert db.apply("spread", vector=Vector(2, "l2"))["changes"] == []
    for wrong in (0, 2):
        with pytest.raises(vicinal.InvalidArgument, match="shards"):
            db.apply("spread", vector=Vector(2, "l2"), shards=wrong)


def test_columns_come_and_go(line: Collection) -> None:
    line.add_column("sizes", Column("array<int16>", default=[1, 2]))
    line.drop_column("note")
    line.update({"id": 1, "sizes": []})
    assert list(line.get([0, 1])) == [
        {"id": 0, "tens": 0, "sizes": [1, 2]},
        {"id": 1, "tens": 0, "sizes": []},
    ]


def test_an_added_vector_column_is_null_at_first(line: Collection) -> None:
    line.add_column("image", Vector(3, "l2"))
    line.update([{"id": 5, "image": [1, 2, 3]}, {"id": 6, "image": None}])
    assert line.search([0, 0, 0], vector_column="image").ids.tolist() == [5]
    assert line.get([5, 6], columns="image")["image"].tolist() == [[1, 2, 3], [None] * 3]
    assert line.search([6, 0], k=1)[0]["id"] == 6


def test_a_handle_follows_its_alias_to_another_schema(db: Database, line: Collection) -> None:
    assert db.set_alias("live", line.name) is None
    reader, writer = db["live"], db["live"]
    assert reader.search([3, 0])[0]["id"] == writer.get(3)[0]["id"] == 3
    db.create("new", id=str, vector=Vector(3, "l2", element="u8"))
    assert db.set_alias("live", "new") == "line"
    writer.insert([[1, 2, 3]], ids=["a"])
    assert list(reader.search([1, 2, 5])) == [{"id": "a", "score": 4}]
    assert db.aliases() == {"live": "new"}
    db.drop_alias("live")
    assert "live" not in db


def test_a_renamed_collection_keeps_its_rows_and_aliases(db: Database, line: Collection) -> None:
    db.set_alias("live", "line")
    db.rename("line", "row")
    assert (db.list(), db.aliases(), db["row"].count()) == (["row"], {"live": "row"}, 100)
    with pytest.raises(vicinal.NotFound):
        line.count()
    db.drop_alias("live")
    db.rename("row", "line", database="attic")
    assert db.list() == []
    with vicinal.connect(db.address, database="attic") as attic:
        assert attic["line"].count() == 100
        attic.rename("line", "line", database="default")
    db.drop_database("attic")
    assert line.count() == 100


def test_a_database_exists_until_it_is_dropped(db: Database) -> None:
    db.create_database("spare")
    db.create_database("spare", exist_ok=True)
    with pytest.raises(vicinal.AlreadyExists):
        db.create_database("spare")
    assert {"default", "spare"} <= set(db.databases())
    db.drop_database("spare")
    db.drop_database("spare", missing_ok=True)
    with pytest.raises(vicinal.NotFound):
        db.drop_database("spare")
    assert "spare" not in db.databases()


def test_flush_waits_for_indexes(line: Collection) -> None:
    line.flush(wait_indexed=True)
    description = line.describe()
    assert description.keys() >= Description.__required_keys__
    assert description["fully_indexed"]
    assert description["segments"][0]["state"] == "sealed"


def test_a_snapshot_is_restored(db: Database, line: Collection, tmp_path: Path) -> None:
    snapshot = db.create_snapshot("line", store=tmp_path, label="before")
    assert snapshot.keys() >= Snapshot.__required_keys__
    assert line.delete(filter="true") == 100
    assert [found["label"] for found in db.snapshots(store=tmp_path)] == ["before"]
    assert db.verify_snapshot(snapshot["id"], store=tmp_path) == []
    assert db.restore_snapshot(snapshot["id"], store=tmp_path, collection="line", into="old") == [
        "old"
    ]
    assert db["old"].count() == 100
    db.delete_snapshot(snapshot["id"], store=tmp_path)
    assert db.snapshots(store=tmp_path) == []
    everything = db.create_snapshot(store=tmp_path, all_databases=True)
    assert {"line", "old"} <= {found["collection"] for found in everything["collections"]}


def test_errors_have_a_class_and_the_text_of_the_server(db: Database, line: Collection) -> None:
    with pytest.raises(vicinal.NotFound, match="`lime`"):
        db["lime"].count()
    with pytest.raises(vicinal.AlreadyExists):
        db.create("line", vector=Vector(2, "l2"))
    with pytest.raises(vicinal.InvalidArgument) as caught:
        line.count("tenz = 1")
    text = "filter, line 1, column 1: there is no column `tenz`; did you mean `tens`?"
    assert str(pickle.loads(pickle.dumps(caught.value))).splitlines()[0] == text


@pytest.mark.parametrize(
    ("column", "message"),
    [
        (list, "cannot have the type"),
        (int | str, "cannot have the type"),
        (Column(int, default="x"), "default of `c`"),
        (Vector(2, "l2", index="tree"), "choose from auto, flat, hnsw"),
        (Vector(2, "l2", index={"M": 1}), "no `M`; choose from kind, m"),
        (Vector(-2, "l2"), "`dimension` cannot be -2"),
    ],
)
def test_a_wrong_declaration_is_explained(db: Database, column: object, message: str) -> None:
    with pytest.raises(vicinal.InvalidArgument, match=message):
        db.create("a", vector=Vector(2, "l2"), columns={"c": column})
