"""The manual's shell examples for the HTTP port run, and each grpcurl example has a curl twin."""

import json
import re
import subprocess
from pathlib import Path

import pytest
from servers import ENVIRONMENT, PATIENCE_S, PROGRAM, TREE, Server, serving

DOCS = TREE / "docs"

# A failure inside a pipe or `$(…)` may be lost to `set -e`, so it is noted in a file.
PRELUDE = r"""
set -euo pipefail
curl() {
    command curl --disable --silent --show-error --fail-with-body "$@" && return
    echo "curl $*" >>"$FAILURES"
    return 1
}
vicinal() { "$PROGRAM" "$@"; }
"""


def blocks(page: Path, language: str = "sh", section: str = "") -> list[str]:
    text = page.read_text()
    if section:
        text = text.split(f"\n## {section}\n")[1].split("\n## ")[0]
    return re.findall(rf"^ *```{language}\n(.*?)^ *```$", text, re.DOTALL | re.MULTILINE)


def run(script: str, server: Server) -> str:
    """Runs examples in one shell, with the server's ports in place of the usual ones."""
    for usual, address in (("7879", server.http), ("7878", server.grpc)):
        port = address.rsplit(":", 1)[1]
        script = re.sub(rf"(localhost|127\.0\.0\.1):{usual}\b", rf"\1:{port}", script)
    failures = server.folder / "failures"
    own = {"FAILURES": str(failures), "PROGRAM": str(PROGRAM), "VICINAL_ADDRESS": server.grpc}
    done = subprocess.run(
        ["bash", "-c", PRELUDE + script],
        cwd=server.folder,
        env=ENVIRONMENT | own,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=PATIENCE_S,
        check=False,
    )
    failed = failures.read_text() if failures.exists() else ""
    assert (done.returncode, failed) == (0, ""), f"{done.stdout[-2000:]}\n{done.stderr}"
    return done.stdout


@pytest.mark.parametrize(
    ("name", "section"),
    [
        ("http.md", ""),
        ("tls.md", "The HTTP port"),
        ("mcp.md", ""),
        ("collections.md", "Declarations in JSON"),
    ],
)
def test_every_example_of_a_page_runs(name: str, section: str) -> None:
    examples = blocks(DOCS / name, section=section)
    assert examples
    with serving({"mcp.enabled": "true"}) as server:
        printed = run("".join(examples), server)
    # MCP reports failures with the status 200.
    assert not re.search(r'"isError": ?true|"error": ?\{', printed), printed


def test_the_first_search_answers_as_the_page_says() -> None:
    page = DOCS / "http.md"
    with serving() as server:
        printed = run(blocks(page)[0], server)
    answer = json.loads(printed[printed.index('{"hits"') :])
    shown = json.loads(blocks(page, "json")[0])
    assert {key: answer[key] for key in shown} == shown


def test_the_first_searches_by_words_print_what_the_pages_show() -> None:
    with serving() as server:
        for name in ["configs", "tests"]:
            (server.folder / name).symlink_to(TREE / name)
        for page in [TREE / "README.md", DOCS / "start.md"]:
            pair = r"```sh\n(?:vicinal serve.*\n)?([^`]*--text[^`]*)```\s+```text\n([^`]*)"
            [(script, shown)] = re.findall(pair, page.read_text())
            assert " ".join(shown.split()) in " ".join(run(script, server).split())


def test_a_refused_request_fails_its_page() -> None:
    with serving() as server, pytest.raises(AssertionError, match="absent"):
        run("export NAME=$(curl localhost:7879/v1/collections/absent)", server)


@pytest.mark.parametrize(
    "page",
    [page for page in sorted(DOCS.rglob("*.md")) if "grpcurl " in "".join(blocks(page))],
    ids=lambda page: page.name,
)
def test_every_grpcurl_example_has_a_curl_twin_that_runs(page: Path) -> None:
    text = "".join(blocks(page))
    calls = re.findall(r"\bgrpcurl [^']*'([^']*)' \S+ (\S+)", text)
    assert len(calls) == text.count("grpcurl "), "write: grpcurl -d 'MESSAGE' ADDRESS CALL"
    twins = list(re.finditer(r"^curl \S+/(vicinal\.v1\.\S+) --json '([^']*)'$", text, re.MULTILINE))
    by_grpc = [(call, json.loads(message)) for message, call in calls]
    assert [(twin[1], json.loads(twin[2])) for twin in twins] == by_grpc
    with serving() as server:
        run("\n".join(twin[0] for twin in twins), server)
