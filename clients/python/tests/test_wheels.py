"""Both wheels give the same results, and the portable one needs nothing of Linux."""

import gzip
import os
import random
import subprocess
import sys
from importlib import metadata
from pathlib import Path

import numpy as np
import pytest
from wheels import compiled_only, portable_only

import vicinal
from vicinal import _wheel
from vicinal._cutting import Cutting
from vicinal._portable import chunker, names

PACKAGE = Path(__file__).parents[1]
compares = compiled_only("it compares the portable code with the compiled module")


@compares
def test_columns_get_the_same_names() -> None:
    def spelling(letter: str) -> str:
        """With a space on each side where it ends a word."""
        both, left, right = (
            _wheel.column_name(form.format(letter)) for form in ("á {} a", "á{} a", "á {}a")
        )
        if both == "a_a":
            return " " * (_wheel.column_name(f"á{letter}a") == both)
        return " " * (left == both) + both[2:-2] + " " * (right == both)

    letters = [" " if 0xD800 <= code < 0xE000 else chr(code) for code in range(0x30000)]
    if os.environ.get("UPDATE"):
        text = "\n".join(map(spelling, letters)).rstrip()
        file = PACKAGE / "vicinal/_portable/spellings.gz"
        file.write_bytes(gzip.compress(f"{text}\n ".encode(), mtime=0))
        return
    draw = random.Random(1)
    draw.shuffle(letters)
    words = ["".join(letters[at : at + 4]) for at in range(0, len(letters), 4)]
    words += ["".join(draw.choices("a_-. \0\n\x7fß中☃", k=size)) for size in range(200)]
    wrong = [word for word in words if names.column_name(word) != _wheel.column_name(word)]
    assert wrong[:5] == [], "run `UPDATE=1 make test-python`"


@compares
def test_texts_get_the_same_chunks() -> None:
    parts = ["\n", "\n", "\n\n", "\r\n", "\n# ", "\n### ", " #", "#", "\n```", "~~~~", "`", "---\n"]
    parts += ["\n==\n", "    ", "\t", " ", "\x1c", "\xa0", "\u2028", ". ", "!", "。", "12", "😀"]
    parts += ["word ", "Größe", "中文" * 9, "x" * 70, "some more words " * 5]
    parts += ["\n- ", "\n> ", "\n\n| a | b |\n|-|-|\n| c | d |\n", f";base64,{'A' * 200})", "a\fb"]
    draw = random.Random(1)
    texts = ["".join(draw.choices(parts, k=draw.randrange(60))) for _ in range(600)]
    for text in [*texts, "é" * 9_000, (PACKAGE.parents[1] / "docs/python.md").read_text()]:
        flags = [draw.random() < 0.9 for _ in range(3)]
        cutting = Cutting(draw.randrange(16, 80), draw.randrange(9), *flags)
        arguments = ("name", draw.choice(["", "Word"]), text, cutting, draw.choice([None, len]))
        assert chunker.chunks(*arguments) == _wheel.chunks(*arguments), arguments


def test_values_keep_every_bit(db: vicinal.Database) -> None:
    noise = np.random.default_rng(1).bytes(8_000)
    wide, narrow = np.frombuffer(noise, np.float64), np.frombuffer(noise, np.float32, 1_000)
    given = {
        "wide": np.where(np.isfinite(wide), wide, -0.0),
        "narrow": np.where(np.isfinite(narrow), narrow, np.float32(-0.0)),
        "whole": np.frombuffer(noise, np.int64),
    }
    texts = [f'{chr(code)}"\\\u2028😀' for code in range(1_000)]
    rows = db.create("rows", given | {"text": texts, "vector": np.ones((1_000, 1))})
    found = rows.get(range(1_000))
    assert found["text"].tolist() == texts
    for name, values in given.items():
        assert found[name].tobytes() == values.tobytes(), name


@portable_only("the compiled one has a program and libraries")
def test_the_portable_wheel_has_nothing_compiled() -> None:
    wheel = metadata.distribution("vicinal")
    assert "Tag: py3-none-any" in str(wheel.read_text("WHEEL"))
    assert wheel.version == vicinal.__version__
    assert not [file for file in wheel.files or () if file.read_binary().startswith(b"\x7fELF")]
    needs = {need.split(">")[0] for need in wheel.requires or () if "extra" not in need}
    assert needs == {"certifi", "h11", "markdown-it-py", "numpy", "pathspec", "pybase64", "pyyaml", "xxhash"}


@portable_only("the compiled one has a server")
def test_local_says_how_to_get_a_server(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.delenv("VICINAL_PROGRAM")
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(vicinal.Unavailable, match=r"only the client.*container.*7879"):
        vicinal.local()
    command = [sys.executable, "-P", "-m", "vicinal"]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    assert ended.returncode == 1 and ended.stderr.startswith("error: this wheel has only")


@portable_only("the compiled one is for Linux")
def test_it_works_without_what_windows_lacks(
    db: vicinal.Database, line: vicinal.Collection
) -> None:
    script = f"""
import asyncio, os, socket, sys, numpy, concurrent.futures.thread
del os.fork, os.register_at_fork, os.sched_getaffinity, os.read, socket.TCP_KEEPIDLE
asyncio.SelectorEventLoop.add_reader = None
sys.modules.update(dict.fromkeys(["fcntl", "grp", "pwd", "resource", "termios"]))
import vicinal
async def main():
    async with vicinal.connect_async({db.address!r}, key=lambda: "any") as db:
        print(sum([len(page) async for page in db["line"].export()]))
asyncio.run(main())
"""
    assert subprocess.check_output([sys.executable, "-P", "-c", script], text=True) == "100\n"
