"""The examples, the manual, a notebook and the installed files."""

import re
import subprocess
import sys
from importlib import metadata
from pathlib import Path

import pytest
from jupyter_client.manager import run_kernel
from wheels import compiled_only

import vicinal

PACKAGE = Path(__file__).parents[1]
PROGRAM = Path(sys.prefix, "bin", "vicinal")


@pytest.fixture(autouse=True)
def empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def example(name: str, *arguments: str) -> str:
    return subprocess.check_output(
        [sys.executable, PACKAGE / "examples" / name, *arguments], text=True
    )


def test_tour() -> None:
    assert re.search(r"(?s)\n7 .*sold out.*2999 products", example("tour.py"))


def test_pandas_import() -> None:
    assert re.search(r"Lisbon +2024-05-01.* 3\n.*Madrid +NaT +<NA>", example("pandas_import.py"))


def test_semantic_search() -> None:
    Path("notes.txt").write_text("Rates rose again.\n\nThe puppy chased a ball.\n\nBoil the pasta.")
    assert "puppy" in example("semantic_search.py", "dogs at play", "notes.txt").splitlines()[0]


@pytest.mark.parametrize("page", ["README.md", "docs/python.md", "docs/ranking.md"])
def test_the_manual_runs(page: str) -> None:
    """Blocks marked `py` need the reader's own server or model, and are left out."""
    blocks = re.findall(r"(?s)```python\n(.*?)```", (PACKAGE.parents[1] / page).read_text())
    assert "north" in subprocess.check_output([sys.executable, "-c", "\n".join(blocks)], text=True)


def test_both_clients_work_in_a_notebook() -> None:
    cells = [
        "import vicinal; db = vicinal.local(); a = db.create('a', vector=vicinal.Vector(1, 'l2'))",
        "a.insert([[1], [2]], ids=[1, 2]); pages = a.scroll(page_rows=1); next(pages)",
        "import os, signal, time\ntry: os.killpg(0, signal.SIGINT); time.sleep(60)\nexcept KeyboardInterrupt: pass",
        "assert await vicinal.connect_async(db.address)['a'].count() == 2",
        "assert len(list(pages)) == 1; db.close()",
    ]
    with run_kernel() as kernel:
        for cell in cells:
            reply = kernel.execute_interactive(cell, timeout=120)["content"]
            assert reply["status"] == "ok", reply


@compiled_only("the portable one has no program and no libraries")
def test_the_wheel_needs_three_packages_and_brings_its_libraries() -> None:
    assert [need for need in metadata.requires("vicinal") or () if "extra" not in need] == [
        "numpy>=1.24",
        "pathspec>=0.12",
        "pyyaml>=6",
    ]
    assert metadata.version("vicinal") == vicinal.__version__
    module = Path(vicinal.__file__).with_name("_native.abi3.so")
    libraries = re.findall(
        r"(\w+)\.so\S* => (.+)", subprocess.check_output(["ldd", PROGRAM, module], text=True)
    )
    assert {name for name, path in libraries if not path.startswith(sys.prefix)} <= {
        "libc",
        "libm",
        "libgcc_s",
    }
    assert "libhwloc" in dict(libraries)
