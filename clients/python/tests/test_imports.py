"""The modules of the package import each other in one direction only."""

import ast
import graphlib
from collections.abc import Iterator
from pathlib import Path

import pytest

PACKAGE = Path(__file__).parents[1] / "vicinal"


def imported(source: str, folder: tuple[str, ...]) -> Iterator[str]:
    """The full names that a file imports, also within functions and only for type checkers."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            yield from (it.name for it in node.names)
        elif isinstance(node, ast.ImportFrom):
            above = folder[: len(folder) + 1 - node.level] if node.level else ()
            origin = [*above, node.module] if node.module else above
            yield from (".".join([*origin, it.name]) for it in node.names)


def circle(package: Path) -> list[str]:
    """Returns modules of which each imports the next, and the last is the first, or else none."""
    files = {it.relative_to(package.parent): it for it in package.rglob("*.py*")}
    modules = {
        ".".join(path.with_suffix("").parts).removesuffix(".__init__"): path
        for path in files
        if path.suffix in (".py", ".pyi")
    }
    assert len(modules) > 1, f"{package} has no modules"
    needs = {
        module: {
            name if name in modules else name.rpartition(".")[0]
            for name in imported(files[path].read_text("utf-8"), path.parent.parts)
        }
        for module, path in modules.items()
    }
    try:
        graphlib.TopologicalSorter(needs).prepare()
    except graphlib.CycleError as error:
        return list(reversed(error.args[1]))
    return []


def test_no_modules_import_each_other_in_a_circle() -> None:
    assert " imports ".join(circle(PACKAGE)) == ""


@pytest.mark.parametrize(
    "back",
    [
        "from ..first import name",
        "from .. import first",
        "import own.first",
        "def late():\n    from own.first import name",
        "if TYPE_CHECKING:\n    from ..first import name",
    ],
)
def test_a_circle_is_found_in_each_form_of_import(tmp_path: Path, back: str) -> None:
    package = tmp_path / "own"
    (package / "inner").mkdir(parents=True)
    (package / "first.py").write_text("from .inner import name")
    (package / "inner/__init__.py").write_text(back)
    assert set(circle(package)) == {"own.first", "own.inner"}
