"""docs/reference/python.md has the package's public names. `UPDATE=1` writes it."""

import ast
import inspect
import os
import re
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import vicinal
from vicinal import langchain, llama_index, onnx, query, types
from vicinal._data.declaration import Declaration

PAGE = Path(__file__).parents[3] / "docs/reference/python.md"
HEAD = """\
# Python classes

<!-- Made from the package by `UPDATE=1 make test-python`. -->

The public names of the package `vicinal`. [Python](../python.md) shows them at work.
`**options: Unpack[Name]` stands for the keywords that [Types](#types) lists under that name.
"""
FIRST = ["connect", "connect_async", "local", "Database", "Collection", "LocalDatabase"]
# Their methods are those of the blocking classes.
AWAITED = [vicinal.AsyncDatabase, vicinal.AsyncCollection]
MADE_BY_USERS = ["Vector", "SparseVector", "TextIndex", "Column", "VicinalVectorStore"]
MADE_BY_USERS += ["Text", "Nearest", "Recommend", "Fuse", "Formula", "Diverse"]
MADE_BY_USERS += ["MultiVector", "ServerModel", "Model", "Rerank", "Reranker"]
PUBLIC = vicinal.__all__ + query.__all__
OPERATORS = ["__len__", "__getitem__", "__contains__"]


def definition(thing: Any) -> Any:
    """The source says the same under every interpreter, unlike `inspect.signature`."""
    return ast.parse(textwrap.dedent(inspect.getsource(thing))).body[0]


def is_ours(thing: object) -> bool:
    return thing.__module__.startswith("vicinal.")


def with_doc(head: str, doc: str | None) -> str:
    return f"{head}\n{textwrap.indent(doc, '    ')}" if doc else head


def function(name: str, thing: Any) -> str:
    node = definition(thing)
    arguments = ast.unparse(node.args).split(", ", 1)
    is_method = arguments[0].split(":")[0] in ("self", "cls")
    returns = ast.unparse(node.returns)
    if returns.startswith("AsyncGenerator["):  # a blocking method steps through it
        returns = returns.replace("AsyncGenerator", "Pages").replace(", None]", "]")
    head = f"def {name}({', '.join(arguments[is_method:])}) -> {returns}"
    # Lines are broken only behind commas.
    lines = textwrap.wrap(re.sub("(?<!,) ", "\0", head), 100, subsequent_indent=" " * 8)
    return with_doc("\n".join(lines).replace("\0", " "), ast.get_docstring(node))


def members(kind: type) -> Iterator[str]:
    """Its own attributes and methods, and those of its bases that have no section."""
    ours = (base for base in kind.__mro__[1:] if is_ours(base))
    for owner in [kind, *(base for base in ours if base.__name__ not in PUBLIC)]:
        body = definition(owner).body
        for node, after in zip(body, [*body[1:], None], strict=True):
            if isinstance(node, ast.AnnAssign) and not ast.unparse(node).startswith("_"):
                doc = ast.literal_eval(after.value) if isinstance(after, ast.Expr) else None
                yield with_doc(ast.unparse(node), doc)
        for name, member in vars(owner).items():
            is_constructor = name == "__init__" and kind.__name__ in MADE_BY_USERS
            if name.startswith("_") and name not in OPERATORS and not is_constructor:
                continue
            if isinstance(member, property):
                node = definition(member.fget)
                yield with_doc(f"{name}: {ast.unparse(node.returns)}", ast.get_docstring(node))
            elif inspect.isroutine(member) and is_ours(member):
                yield function(name, member)


def section(title: str, thing: Any) -> str:
    if inspect.isclass(thing):
        node = definition(thing)
        bases = [base.__name__ for base in thing.__bases__ if base.__name__ in PUBLIC]
        head = f"class {node.name}({bases[0]})" if bases else f"class {node.name}"
        parts = [
            with_doc(head, ast.get_docstring(node)),
            *([] if thing in AWAITED else members(thing)),
        ]
    else:
        parts = [function(title, thing)]
    return block(title, parts)


def block(title: str, parts: list[str]) -> str:
    return f"\n## {title}\n\n```text\n" + "\n\n".join(parts) + "\n```\n"


def page() -> str:
    public = {
        name: getattr(vicinal, name)
        for name in FIRST + vicinal.__all__
        if name not in ("onnx", "query")
    }
    public |= {f"vicinal.query.{name}": getattr(query, name) for name in query.__all__}
    public["vicinal.onnx.Model"] = onnx.Model
    errors = [of for of in public.values() if inspect.isclass(of) and issubclass(of, Exception)]
    errors.sort(key=lambda error: error is not vicinal.Error)
    for module in langchain, llama_index:
        public[f"{module.__name__}.VicinalVectorStore"] = module.VicinalVectorStore
    kinds = ast.parse(inspect.getsource(types)).body + [definition(Declaration)]
    shown = (of for of in kinds if isinstance(of, ast.AnnAssign | ast.ClassDef))
    return "".join(
        [
            HEAD,
            *(section(name, thing) for name, thing in public.items() if thing not in errors),
            block("Errors", [ast.unparse(definition(error)) for error in errors]),
            block(
                "Types", [ast.unparse(of) for of in shown if getattr(of, "name", "") not in public]
            ),
        ]
    )


def test_the_reference_is_fresh() -> None:
    if "UPDATE" in os.environ:
        PAGE.write_text(page())
    assert PAGE.read_text() == page(), "run `UPDATE=1 make test-python`"
