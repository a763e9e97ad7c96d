"""Models that the server runs, with real weights. onnxruntime is the oracle."""

import json
import os
import re
import subprocess
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import cross_encoder
import numpy as np
import pytest

import vicinal
from vicinal._program import program
from vicinal.onnx import Model, Reranker

NAME = "Xenova/all-MiniLM-L6-v2"
MINI = vicinal.ServerModel("mini")
TEXTS = [
    "ok",
    "Crème brûlée à la façon de Zoë, İstanbul",
    "Cre\u0300me bru\u0302le\u0301e",
    "東京は日本の首都です。北京是中国的首都。",
    "🙂 launch 🚀 👩‍👩‍👧 done",
    " tabs\tand\nlines [SEP] ",
    *("The quick brown fox jumps over the lazy dog. " * count for count in (1, 2, 20, 21, 900)),
]


@pytest.fixture(scope="module")
def marco(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return cross_encoder.export(tmp_path_factory.mktemp("marco"))


@pytest.fixture(scope="module")
def own(marco: Path) -> Iterator[vicinal.LocalDatabase]:
    settings: dict[str, object] = {"search.profile_machine": False, "mcp.enabled": True}
    # Other tests may keep the cores busy.
    settings |= {f"models.{it}.query_timeout_ms": 120_000 for it in ("mini", "marco")}
    settings["mcp.writes"] = True
    with vicinal.local(models={"mini": NAME, "marco": marco}, settings=settings) as database:
        yield database


def address(db: vicinal.LocalDatabase, protocol: str) -> str:
    return str(re.findall(rf"(\S+) \({protocol}\)", Path(db.log_path).read_text())[0])


def test_vectors_are_those_of_onnxruntime(own: vicinal.LocalDatabase) -> None:
    ids = range(len(TEXTS))
    rows = own.create("odd", {"id": ids, "text": TEXTS}, embed=MINI)
    made = np.array(rows.get(ids, columns="vector")["vector"])
    assert np.allclose(made, Model(NAME).embed_documents(TEXTS), atol=1e-4)
    [described] = own.models()
    assert described["tokens_max"] == 256
    assert re.fullmatch(NAME + "@[0-9a-f]{40} sha256:[0-9a-f]{64}", described["own_name"])


def test_scores_are_those_of_onnxruntime(own: vicinal.LocalDatabase, marco: Path) -> None:
    texts = [f"fox {it}" for it in TEXTS]
    rows = own.create("foxes", {"id": range(len(texts)), "text": texts}, texts="text")
    hits = rows.search(text="a quick fox", k=len(texts), rerank="marco")
    assert len(hits) == len(texts)
    assert np.allclose(hits.scores, Reranker(marco)("a quick fox", texts)[hits.ids], atol=1e-3)


def test_a_folder_gets_the_same_chunks_from_every_client(own: vicinal.LocalDatabase, tmp_path: Path) -> None:
    # An estimate from the letters counts far too few tokens for these.
    hashes = " ".join(f"qzx{at * 7919:x}jvk." for at in range(200))
    text = f"# Codes\n\n{hashes}\n\n# Undo\n\nA deleted record can be restored for a day."
    (tmp_path / "guide.md").write_text(text)
    expected = vicinal.chunks(text, Model(NAME), name=f"{tmp_path.name}/guide.md", title="guide")
    assert len(expected) > len(vicinal.chunks(text, title="guide"))
    own.create("by_python", vicinal.Folder(tmp_path), embed=MINI)
    command = [program(), "import", "-c", "by_command", "--embed", "mini", str(tmp_path)]
    subprocess.run(command, env=os.environ | {"VICINAL_ADDRESS": address(own, "gRPC")}, check=True)
    for name in ["by_python", "by_command"]:
        hits = own[name].search("how do I get my rows back?", k=99, columns="heading")
        assert sorted(hits.ids) == sorted(chunk.id for chunk in expected)
        assert hits["heading"][0].endswith("Undo")
    with pytest.raises(vicinal.InvalidArgument, match="reads only 256 tokens"):
        own["by_python"].import_folder(vicinal.Folder(tmp_path, tokens=300))


def test_an_agent_stores_and_finds_by_meaning(own: vicinal.LocalDatabase) -> None:
    def tool(name: str, **arguments: object) -> Any:
        params = {"name": name, "arguments": {"collection": "memory", **arguments}}
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params})
        headers = {"content-type": "application/json"}
        request = urllib.request.Request(f"http://{address(own, 'HTTP')}/mcp", body.encode(), headers)
        with urllib.request.urlopen(request) as answer:
            return json.loads(json.load(answer)["result"]["content"][0]["text"])

    own.create("memory", embed=MINI)
    tool("upsert", rows=[{"text": "Rates rose again."}, {"text": "The puppy chased a ball."}])
    assert "puppy" in json.dumps(tool("search", about="dogs at play", k=1)["hits"])


def test_a_wrong_model_is_named(tmp_path: Path) -> None:
    with pytest.raises(vicinal.Unavailable, match=r"cannot run: .* has no tokenizer\.json"):
        vicinal.local(models={"mini": tmp_path})
    with pytest.raises(vicinal.InvalidArgument, match="cannot name a model"):
        vicinal.local(models={"Mini": NAME})
