"""Chunks, folders, and the application of the manual with real models."""

import json
import re
import subprocess
import sys
from pathlib import Path

import cross_encoder
import pytest
from wheels import grpc_address

import vicinal
from vicinal import Database, Folder, InvalidArgument, _local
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
    assert (embedded, len(notes)) == (["Dogs\n\nA puppy chases cats."], 2)
    (folder / "old.txt").write_bytes("déjà".encode("cp1252"))
    with pytest.raises(InvalidArgument, match=r"old\.txt.*encoding"):
        notes.import_folder(folder)
    assert notes.import_folder(Folder(folder, encoding="cp1252")).added == 1


def test_the_command_makes_the_same_rows(db: Database, folder: Path) -> None:
    (folder / "long.md").write_text(LONG)
    db.create("notes", Folder(folder))
    command = [
        _local.program(),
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
    program = re.findall(r"(?s)```python\n(.*?)```", page)[0]
    assert len(program.splitlines()) <= 15

    def ask() -> str:
        command = [
            sys.executable,
            "-c",
            program.replace(cross_encoder.NAME, str(reranker)),
            "what do dogs eat?",
        ]
        return subprocess.check_output(command, text=True, cwd=folder.parent)

    assert re.search(r"'notes/pets': 2.*\nnotes/pets/dog.md .*\*\*eats\*\* meat", ask())
    (folder / "pets/dog.md").write_text("# Dogs\n\nThey eat fish.")
    assert "fish" in (answer := ask()) and "meat" not in answer
