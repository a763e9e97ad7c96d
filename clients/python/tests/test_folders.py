"""The files that the command and Python take from a folder, and the rows that they make of them."""

import json
import logging
import re
import subprocess
import warnings
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import papers
import pytest
from wheels import grpc_address

import vicinal
from vicinal import Database, Folder, InvalidArgument, TextIndex
from vicinal._cutting import Cutting
from vicinal._data.documents import cut
from vicinal._program import program

# It imports a folder into `docs`, and returns what was said.
Import = Callable[[Folder], str]


@pytest.fixture(params=["command", "python"])
def imported(request: Any, db: Database, caplog: pytest.LogCaptureFixture) -> Import:
    def by_command(folder: Folder) -> str:
        line = [program(), "import", "-A", grpc_address(db), "-c", "docs", str(folder.path)]
        line += [f"--exclude={it}" for it in folder.exclude] + ["--upgrade"] * folder.upgrade
        line += ["--no-ignore"] * (not folder.gitignore)
        line += [f"--read-seconds={folder.read_seconds}"] * (folder.read_seconds != 60)
        done = subprocess.run(line, capture_output=True, text=True, check=False)
        if done.returncode:
            raise InvalidArgument(done.stderr)
        return done.stderr

    def by_python(folder: Folder) -> str:
        caplog.clear()
        with caplog.at_level(logging.INFO, "vicinal"), warnings.catch_warnings(record=True) as said:
            warnings.simplefilter("always")
            db.create("docs", folder, exist_ok=True)
        return "\n".join([*caplog.messages, *(str(it.message) for it in said)])

    return by_command if request.param == "command" else by_python


def filled(path: Path, files: Mapping[str, str | bytes]) -> Folder:
    for name, content in files.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(content.encode() if isinstance(content, str) else content)
    return Folder(path)


def rows_of(db: Database, *columns: str) -> list[tuple[Any, ...]]:
    rows = [row for page in db["docs"].scroll(columns="*") for row in page]
    rows.sort(key=lambda row: (row["path"], row["start"]))
    return [tuple(row[name] for name in columns) for row in rows]


def paths_of(db: Database) -> list[str]:
    return [path.partition("/")[2] for (path,) in rows_of(db, "path")]


def basic_collection(db: Database, **own: Any) -> None:
    """As version 0.35.0 declared it."""
    columns = dict.fromkeys(["path", "folder", "heading", "text"], str) | {"start": int} | own
    db.create("docs", id=str, columns=columns, texts=TextIndex({"heading": 2, "text": 1}))


def test_the_cases_of_the_table_give_their_chunks() -> None:
    for case in json.loads((Path(__file__).parents[3] / "tests/data/chunks.json").read_text()):
        tokens, has_pages = case.get("tokens", 256), case.get("has_pages", False)
        cutting = Cutting(tokens, tokens // 8, is_markdown=not has_pages, has_pages=has_pages)
        text = case["text"].replace("{data}", "iVBORw0+" * 25_000)
        chunks = cut("name", case.get("title", ""), text, cutting, None)
        assert [[it.heading, it.text] for it in chunks] == case["chunks"], case["case"]


def test_titles_lead_and_front_matter_is_json(db: Database, tmp_path: Path, imported: Import) -> None:
    settings = "title: Refunds\nlang: no\nday: 2024-01-05\nweight: 3\ntags: [a, b]\ndraft: false"
    files = {
        "Quarterly budget.md": "Plenty.",
        "a.md": f"---\n{settings}\n---\n## Limits\nTen days.",
        "b.md": '+++\r\ntitle = "Über uns"\r\nday = 2024-01-05\r\n+++\r\nWir.',
        "c.md": "---\ntitle: a: b\n---\nMalformed.",
        "d.md": "---\ntitle: 404\n---\n",
        "shipping/index.md": "# Shipping\nBy boat.",
    }
    imported(filled(tmp_path / "docs", files))
    refunds = {"title": "Refunds", "lang": "no", "day": "2024-01-05", "weight": 3}
    assert rows_of(db, "heading", "text", "front_matter") == [
        ("Quarterly budget", "Plenty.", None),
        ("Refunds › Limits", "Ten days.", refunds | {"tags": ["a", "b"], "draft": False}),
        ("Über uns", "Wir.", {"title": "Über uns", "day": "2024-01-05"}),
        ("c", files["c.md"], None),
        ("404", files["d.md"].strip(), {"title": 404}),
        ("shipping", "By boat.", None),
    ]
    assert rows_of(db, "start")[1] == (files["a.md"].index("Ten"),)
    ids = rows_of(db, "id")
    imported(filled(tmp_path / "docs", {"a.md": files["a.md"].replace("[a, b]", "[c, d]")}))
    assert rows_of(db, "id") == ids
    assert db["docs"].count("contains(json_get(front_matter, '$.tags'), 'c')") == 1
    assert db["docs"].import_folder(tmp_path / "docs").unchanged == len(files)


def test_a_row_that_was_deleted_comes_back(db: Database, tmp_path: Path, imported: Import) -> None:
    folder = filled(tmp_path / "docs", {"a.md": "# A\na\n# B\nb"})
    imported(folder)
    db["docs"].delete(filter="text = 'b'")
    imported(folder)
    assert rows_of(db, "text") == [("a",), ("b",)]


def test_names_that_read_alike_are_refused(tmp_path: Path, imported: Import) -> None:
    folder = filled(tmp_path / "docs", {f"a{chr(0xDC00 + byte)}.md": "Text." for byte in b"\xfe\xff"})
    with pytest.raises(InvalidArgument, match="is not in UTF-8.*rename"):
        imported(folder)


def test_what_is_left_out_is_named(db: Database, tmp_path: Path, imported: Import) -> None:
    filled(tmp_path, {".git/HEAD": "", ".gitignore": "node_modules/\n*.txt\n", "far/a.md": "a"})
    names = ["a.md", "b.txt", "c/d.md", "c/e.txt", "c/old.md", "node_modules/x/f.md", "old.md"]
    files = dict.fromkeys([*names, "g.png", "~$h.docx"], "Text.")
    files |= {"c/.gitignore": "\ufeff!e.txt\r\n/old.md\r\n", "c/_category_.json": '{"label": "C"}'}
    folder = filled(tmp_path / "docs", files)
    (tmp_path / "docs/link").symlink_to(tmp_path / "far")
    said = imported(folder)
    assert paths_of(db) == ["a.md", "c/d.md", "c/e.txt", "old.md"]
    for note in ["3 left out by .gitignore", "2 left out as hidden", "2 left out as no documents"]:
        assert note in said
    assert "1 left out as links to folders" in said and "docs/node_modules" in said
    imported(folder._replace(gitignore=False))
    assert paths_of(db) == names
    filled(tmp_path / "docs", {"node_modules/x/new.md": "Text."})
    imported(folder)
    assert paths_of(db) == names, "what has rows stays, as in Git"
    assert "3 left out by" in imported(folder._replace(exclude=["node_modules", "old.md"]))
    assert paths_of(db) == names[:4]
    with pytest.raises(InvalidArgument, match="no documents to take"):
        imported(folder._replace(exclude=["*"]))


@pytest.mark.parametrize(
    "ignores",
    [{".gitignore": "data/"}, {".gitignore": "data/**"}, {"data/docs/.gitignore": "*\n!.gitignore"}],
)
def test_a_folder_that_git_wholly_ignores_is_taken(
    db: Database, tmp_path: Path, imported: Import, ignores: dict[str, str]
) -> None:
    filled(tmp_path, {".git/HEAD": "", **ignores})
    imported(filled(tmp_path / "data/docs", {"a.md": "a", "b/c.md": "c"}))
    assert paths_of(db) == ["a.md", "b/c.md"]


PAGE = """<!doctype html><meta charset="windows-1251"><title>Цены &amp; more</title>
<style>p { color: red }</style><nav><a href="/">Home</a></nav><script>track()</script>
<div role="navigation">Index</div><table summary="Navigation header"><tr><th>Prev</th></tr></table>
<h1>Limits<a href="#limits">¶</a></h1><p>Set <a href="/x">max_size</a> to $5 [net].<img src="a.png">
"""


def test_html_pdf_and_word_files_are_read(db: Database, tmp_path: Path, imported: Import) -> None:
    files = {
        "a.HTML": PAGE.encode("cp1251"),
        "b.pdf": papers.pdf("The first page.", "", "The third page."),
        "c.docx": papers.word("Leave", "Ask for days_off early."),
        "d.pdf": papers.encrypted(papers.pdf("Not to be printed."), ""),
    }
    folder = filled(tmp_path / "docs", files)
    imported(folder)
    assert rows_of(db, "heading", "text", "page") == [
        ("Цены & more › Limits", "Set max_size to $5 [net].", None),
        ("b", "The first page.", 1),
        ("b", "The third page.", 3),
        ("c › Leave", "Ask for days_off early.", None),
        ("d", "Not to be printed.", 1),
    ]
    assert db["docs"].import_folder(folder) == (0, 0, 4, 0, 0)
    ids = set(rows_of(db, "id"))
    imported(filled(tmp_path / "docs", {"b.pdf": papers.pdf("The third page.", "The first page.")}))
    assert set(rows_of(db, "id")) == ids
    assert rows_of(db, "text", "page")[1:3] == [("The third page.", 1), ("The first page.", 2)]


BAD: dict[str, tuple[Callable[[], bytes], str]] = {
    "scanned.pdf": (lambda: papers.pdf("", ""), "no text layer"),
    "secret.pdf": (lambda: papers.encrypted(papers.pdf("Text."), "word"), "encrypted"),
    "torn.pdf": (lambda: papers.pdf("Text.")[:100], "damaged"),
    "torn.docx": (lambda: papers.word("A", "a")[:100], "damaged"),
    "blank.html": (lambda: bytes(4_096), ""),
    "noise.html": (lambda: bytes(range(1, 128)) * 4, "damaged"),
    "swelling.pdf": (lambda: papers.swelling_pdf(b"q Q " * (1 << 20), 1_000), ""),
}


@pytest.mark.parametrize("name", BAD)
def test_a_bad_file_is_named_and_keeps_its_rows(
    db: Database, tmp_path: Path, imported: Import, name: str
) -> None:
    good = {".pdf": papers.pdf("Earlier."), ".docx": papers.word("A", "Earlier."), ".html": b"<p>Earlier."}
    imported(filled(tmp_path / "docs", {name: good[Path(name).suffix]}))
    make, cause = BAD[name]
    said = imported(filled(tmp_path / "docs", {name: make(), "z.md": "Later."}))
    assert any("skipped" in it and name in it and cause in it for it in said.splitlines()), said
    assert rows_of(db, "text") == [("Earlier.",), ("Later.",)]


@pytest.mark.parametrize("damage", [bytes(4_096), bytes(range(1, 128)) * 4], ids=["zeros", "noise"])
def test_damaged_markdown_stops_the_import(
    db: Database, tmp_path: Path, imported: Import, damage: bytes
) -> None:
    imported(filled(tmp_path / "docs", {"a.md": "Earlier."}))
    with pytest.raises(InvalidArgument, match="a.md"):
        imported(filled(tmp_path / "docs", {"a.md": damage}))
    assert rows_of(db, "text") == [("Earlier.",)]


def test_a_link_that_cannot_be_followed_is_not_gone(db: Database, tmp_path: Path, imported: Import) -> None:
    folder = filled(tmp_path / "docs", {"a.md": "A.", "b.html": "B.", "c.md": "C.", "d.md": "D."})
    imported(folder)
    # Root may enter any folder, but cannot follow a link to a name that is too long either.
    for name, target in {"b.html": "x" * 300, "c.md": "absent"}.items():
        (tmp_path / "docs" / name).unlink()
        (tmp_path / "docs" / name).symlink_to(target)
    assert "skipped" in imported(folder)
    assert paths_of(db) == ["a.md", "b.html", "d.md"]


def test_xhtml_may_close_any_element_at_once(db: Database, tmp_path: Path, imported: Import) -> None:
    head = '<head><title/><script src="a.js" /><style/></head>'
    page = f'<html xmlns="http://www.w3.org/1999/xhtml">{head}<body><nav/><p>Body.</p></body></html>'
    imported(filled(tmp_path / "docs", {"a.xhtml": page}))
    assert rows_of(db, "heading", "text") == [("a", "Body.")]


def test_files_without_text_are_named(tmp_path: Path, imported: Import) -> None:
    files = {"a.md": "Text.", "b.md": "Text.", "c.md": "Text.", "d.html": "<script>draw()</script>"}
    assert re.search(r"1 without any text: \S+d.html$", imported(filled(tmp_path / "docs", files)), re.MULTILINE)
    assert re.search(r"2 without any text: \S+c.md, ", imported(filled(tmp_path / "docs", {"c.md": ""})))


def test_a_slow_file_is_skipped(db: Database, tmp_path: Path, imported: Import) -> None:
    # Both parsers take far more than a second for so many elements.
    files = {"a.html": "<p>a <b>b</b></p>" * 4_000_000, "z.md": "Quick."}
    said = imported(filled(tmp_path / "docs", files)._replace(read_seconds=1))
    assert "more than 1 s" in said
    assert paths_of(db) == ["z.md"]


def test_a_basic_collection_changes_only_if_asked(
    db: Database, tmp_path: Path, imported: Import
) -> None:
    basic_collection(db)
    files = {f"{it}.md": f"---\ntitle: T\n---\n# Head\n{it}" for it in "abc"}
    folder = filled(tmp_path / "docs", {**files, "d.pdf": papers.pdf("d")})
    assert "1 left out as HTML, PDF or Word" in imported(folder)
    assert rows_of(db, "id", "heading", "text")[:2] == [
        ("707d74c18619077767294ee3eb7147ec", "", "---\ntitle: T\n---"),
        ("42fcd11bff4e01a0c406e06b0c899c3e", "Head", "a"),
    ]
    other = filled(tmp_path / "other/docs", dict.fromkeys(files, "Other."))
    with pytest.raises(InvalidArgument, match="nothing was changed"):
        imported(other._replace(upgrade=True))
    assert "page" not in next(iter(db["docs"].scroll(columns="*")))[0]
    imported(folder._replace(upgrade=True))
    assert rows_of(db, "heading", "page") == [("T › Head", None)] * 3 + [("d", 1)]
    assert db["docs"].import_folder(folder).unchanged == 4


def test_a_column_of_the_user_is_never_taken(db: Database, tmp_path: Path, imported: Import) -> None:
    folder = filled(tmp_path / "docs", {"a.md": "a"})
    db.create("docs", folder, columns={"page": vicinal.Column(str, default="mine")})
    with pytest.raises(InvalidArgument, match="of your own"):
        imported(folder._replace(upgrade=True))
    imported(filled(tmp_path / "docs", {"b.md": "b"}))
    assert rows_of(db, "page") == [("mine",)] * 2
