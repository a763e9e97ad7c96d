"""Chunks, folders, and the application of the manual with real models."""

import json
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import cross_encoder
import pytest
from wheels import grpc_address

import vicinal
from vicinal import Collection, Database, Folder, InvalidArgument
from vicinal._program import program
from vicinal.onnx import Model, Reranker

NAME = "Xenova/all-MiniLM-L6-v2"
LONG = "# Größe\n\n" + "\n\n".join(
    f"Antidisestablishmentarianism {n}, again. " * 9 for n in range(20)
)


@pytest.fixture(scope="module")
def reranker(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return cross_encoder.export(tmp_path_factory.mktemp("reranker"))


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    (tmp_path / "notes/pets").mkdir(parents=True)
    (tmp_path / "notes/pets/dog.md").write_text(
        "# Dogs\n\nA puppy chases balls.\n\n## Food\n\nIt eats meat twice a day."
    )
    (tmp_path / "notes/pasta.TXT").write_text("Boil the pâtes.\r\nDrain them.", encoding="utf-16")
    (tmp_path / "notes/.hidden.md").write_text("Nobody reads this.")
    return tmp_path / "notes"


def test_chunks_fit_the_model_and_cut_texts_are_counted(db: Database) -> None:
    model = Model(NAME)
    chunks = vicinal.chunks(LONG, model, name="long")
    assert all(LONG[it.start :].startswith(it.text) and it.heading == "Größe" for it in chunks)
    assert (
        128
        < max(model.count_tokens(f"{it.heading}\n\n{it.text}") for it in chunks)
        <= model.tokens_max
    )
    assert all(any(f" {n}," in it.text for it in chunks) for n in range(20))
    docs = db.create("docs", chunks, embed=model, embed_from=["heading", "text"])
    assert (len(docs), model.cut_count) == (len(chunks), 0)
    with pytest.warns(UserWarning, match="2 texts have more than 256 tokens"):
        docs.insert([it._replace(id=it.id[::-1], text=LONG) for it in chunks[:2]])


def test_a_second_import_writes_only_what_has_changed(db: Database, folder: Path) -> None:
    embedded: list[str] = []

    def embed(texts: list[str]) -> list[list[int]]:
        embedded.extend(texts)
        return [[1, len(text)] for text in texts]

    notes = db.create("notes", Folder(folder, language="english"), embed=embed, shards=2)
    assert notes.search(text="pates", columns="text")["text"].tolist() == [
        "Boil the pâtes.\nDrain them."
    ]
    assert notes.import_folder(folder) == (0, 0, 2, 0, 0)
    embedded.clear()
    dog = folder / "pets/dog.md"
    dog.write_text(dog.read_text().replace("balls", "cats"))
    (folder / "pasta.TXT").unlink()
    assert db.collection("notes", embed=embed).import_folder(folder) == (0, 1, 0, 1, 2)
    assert (embedded, len(notes)) == (["dog › Dogs\n\nA puppy chases cats."], 2)
    (folder / "old.txt").write_bytes("déjà".encode("cp1252"))
    with pytest.raises(InvalidArgument, match=r"old\.txt.*encoding"):
        notes.import_folder(folder)
    assert notes.import_folder(Folder(folder, encoding="cp1252")).added == 1


# Each letter is a section of its file.
Files = dict[str, str]
Import = Callable[[Database, Folder], None]


def imported_by_command(db: Database, folder: Folder) -> None:
    flags = ["--prefix", folder.prefix] if folder.prefix else []
    flags += ["--delete-most"] * folder.delete_most
    line = [program(), "import", "-c", "docs", str(folder.path), *flags]
    line += ["--address", grpc_address(db)]
    done = subprocess.run(line, capture_output=True, text=True, check=False)
    if done.returncode:
        raise InvalidArgument(done.stderr)


def imported_by_python(db: Database, folder: Folder) -> None:
    db.collection("docs").import_folder(folder)


def filled(path: Path, files: Files) -> Path:
    path.mkdir(parents=True)
    for name, sections in files.items():
        (path / f"{name}.md").write_text("".join(f"# {it}\n\nOn {it}.\n\n" for it in sections))
    return path


def rows_of(docs: Collection, *columns: str) -> list[tuple[Any, ...]]:
    pages = docs.scroll(columns=list(columns))
    return sorted(tuple(row[name] for name in columns) for page in pages for row in page)


BOTH = pytest.mark.parametrize("imported", [imported_by_command, imported_by_python])


@BOTH
@pytest.mark.parametrize(
    ("first", "second", "is_refused"),
    [
        ({"api": "a"}, {"web": "b"}, True),
        ({"index": "a", "api": "b"}, {"index": "c", "web": "d"}, True),
        ({"a": "a", "b": "b", "c": "c"}, {"a": "x", "b": "y", "c": "z"}, True),
        ({"small": "a", "other": "b", "large": "cde"}, {"small": "a", "other": "b"}, True),
        ({"index": "a", "readme": "b"}, {"index": "x", "readme": "y", "c": "c"}, True),
        ({"a": "a", "b": "b"}, {"a": "", "b": ""}, True),
        ({"a": "a", "b": "b"}, {"a": "a", "b": "b"}, False),
        ({"a": "a", "b": "b"}, {"a": "a"}, False),
        ({"a": "a", "b": "b"}, {"a": "x", "b": "y"}, False),
        ({"a": "a"}, {"a": "x", "c": "c", "d": "d"}, False),
        ({"a": "ab", "b": "cd", "c": "ef"}, {"a": "a", "b": "c", "c": "e"}, False),
    ],
)
def test_another_folder_of_the_same_name_deletes_most_rows_only_if_asked(
    db: Database, tmp_path: Path, imported: Import, first: Files, second: Files, is_refused: bool
) -> None:
    def rows(name: str, files: Files) -> list[tuple[str, str]]:
        return [(f"{name}/{file}.md", f"On {it}.") for file in files for it in files[file]]

    docs = db.create("docs", Folder(filled(tmp_path / "api/docs", first)))
    other, beside = Folder(filled(tmp_path / "web/docs", second)), []
    if is_refused:
        with pytest.raises(InvalidArgument, match=r"nothing was changed.*prefix.*delete.most"):
            imported(db, other)
        with pytest.raises(InvalidArgument, match="without a slash"):
            imported(db, other._replace(prefix="web/docs"))
        imported(db, other._replace(prefix="web-docs/"))
        beside = rows("web-docs", second)
        assert rows_of(docs, "path", "text") == sorted(rows("docs", first) + beside)
    imported(db, other._replace(delete_most=is_refused))
    assert rows_of(docs, "path", "text") == sorted(rows("docs", second) + beside)


@BOTH
@pytest.mark.parametrize("shard_key", [None, "path", "folder"])
def test_unchanged_chunks_keep_the_columns_of_the_user(
    db: Database, tmp_path: Path, imported: Import, shard_key: str | None
) -> None:
    folder = Folder(filled(tmp_path / "docs", {"a": "abc"}))
    file = tmp_path / "docs/a.md"
    keyed: dict[str, Any] = {"shard_key": shard_key} if shard_key else {}
    docs = db.create("docs", folder, columns={"team": str | None}, shards=2, **keyed)
    docs.update_where("path = 'docs/a.md' and folder = 'docs'", {"team": "billing"})
    text = file.read_text().replace("On b.", "Much more on b.")
    file.write_text(text)
    imported(db, folder)
    assert rows_of(docs, "text", "team", "start") == [
        (it, team, text.index(it))
        for it, team in [("Much more on b.", None), ("On a.", "billing"), ("On c.", "billing")]
    ]
    assert docs.import_folder(folder).unchanged == 1


def test_the_command_makes_the_same_rows(db: Database, folder: Path) -> None:
    (folder / "long.md").write_text(LONG)
    db.create("notes", Folder(folder))
    command = [
        program(),
        "import",
        "-c",
        "notes",
        "--json",
        str(folder),
    ]
    counts = json.loads(subprocess.check_output([*command, "--address", grpc_address(db)]))
    assert (counts["unchanged"], counts["chunks"]) == (3, 0)


def test_the_reranker_gives_the_scores_of_its_model_card(reranker: Path) -> None:
    texts = [
        "Berlin had a population of 3,520,031 registered inhabitants in an area of 891.82 square kilometers.",
        "Berlin is well known for its museums.",
    ]
    scores = Reranker(reranker)("How many people live in Berlin?", texts)
    assert scores.tolist() == pytest.approx([8.607138, -4.320078], abs=1e-3)
    with pytest.raises(InvalidArgument, match="cross-encoder"):
        Reranker(NAME)


def test_the_application_of_the_manual(folder: Path, reranker: Path) -> None:
    page = (Path(__file__).parents[3] / "docs/documents.md").read_text()
    source = re.findall(r"(?s)```python\n(.*?)```", page)[0]
    assert len(source.splitlines()) <= 15

    def ask() -> str:
        command = [
            sys.executable,
            "-c",
            source.replace(cross_encoder.NAME, str(reranker)),
            "what do dogs eat?",
        ]
        return subprocess.check_output(command, text=True, cwd=folder.parent)

    assert re.search(r"'notes/pets': 2.*\nnotes/pets/dog.md .*\*\*eats\*\* meat", ask())
    (folder / "pets/dog.md").write_text("# Dogs\n\nThey eat fish.")
    assert "fish" in (answer := ask()) and "meat" not in answer
