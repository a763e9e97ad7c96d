"""ONNX models from the hub and from folders."""

import json
import os
import pickle
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import numpy as np
import onnxruntime
import pytest
import tokenizers

from vicinal import InvalidArgument, NotFound
from vicinal.onnx import Model

NAME = "Xenova/all-MiniLM-L6-v2"
TEXTS = ["The weather is lovely today.", "It's so sunny outside!", "He drove to the stadium."]


@pytest.fixture(scope="module")
def model() -> Model:
    return Model(NAME)


def folder_of(model: Model, folder: Path, files: dict[str, object]) -> Path:
    """The model's graph and tokenizer, with other settings."""
    (folder / "model.onnx").symlink_to(model._files.graph)
    (folder / "tokenizer.json").symlink_to(model._files.tokenizer)
    for name, content in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(json.dumps(content))
    return folder


def modules(*names: str) -> list[dict[str, str]]:
    return [{"type": f"sentence_transformers.models.{name}", "path": name} for name in names]


def token_vectors(model: Model, text: str) -> Any:
    tokenizer = tokenizers.Tokenizer.from_file(model._files.tokenizer).compile()
    ids = np.array([tokenizer.encode(text, padding=None).ids])
    inputs = {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0}
    return onnxruntime.InferenceSession(model._files.graph).run(None, inputs)[0][0]


def test_the_model_agrees_with_sentence_transformers(model: Model) -> None:
    """The figures are those that the documentation of sentence-transformers prints."""
    vectors = model.embed_documents(TEXTS)
    expected = [[1, 0.6660, 0.1046], [0.6660, 1, 0.1411], [0.1046, 0.1411, 1]]
    assert np.allclose(vectors @ vectors.T, expected, atol=1e-4)
    assert model.embed_documents([]).shape == (0, 384)
    assert np.allclose(
        pickle.loads(pickle.dumps(model)).embed_query(TEXTS[1]), vectors[1], atol=1e-5
    )


def test_a_text_counts_as_far_as_the_original_model_says(model: Model) -> None:
    """The tokenizer of the export would cut at 128 tokens, and its configuration at 512."""
    texts = [f"{'word ' * count}{end}" for count in (253, 254) for end in ("dog", "tax")]
    vectors = model.embed_documents(["a", *texts])
    assert model.tokens_max == 256
    assert not np.allclose(vectors[1], vectors[2], atol=1e-5)
    assert np.allclose(vectors[3], vectors[4], atol=1e-5)
    assert np.allclose(vectors[0], model.embed_query("a"), atol=1e-5)


def test_a_folder_says_how_to_pool_and_prefix(model: Model, tmp_path: Path) -> None:
    modes = ["lasttoken", "cls_token", "max_tokens", "mean_sqrt_len_tokens", "weightedmean_tokens"]
    files: dict[str, object] = {
        "modules.json": modules("Transformer", "Pooling"),
        "Pooling/config.json": {f"pooling_mode_{mode}": True for mode in modes},
        "sentence_bert_config.json": {"max_seq_length": 6},
        "config_sentence_transformers.json": {"prompts": {"query": "find ", "passage": "keep "}},
    }
    own, tokens = Model(folder_of(model, tmp_path, files)), token_vectors(model, "keep a dog")
    weighted = np.arange(1, 6) @ tokens / 15
    expected = np.r_[tokens[0], tokens.max(0), tokens.sum(0) / 5**0.5, weighted, tokens[-1]]
    short, long, cut = own.embed_documents(["a dog", "a dog runs far", "a dog runs"])
    assert np.allclose(short, expected, atol=1e-4) and np.allclose(long, cut, atol=1e-4)
    assert np.allclose(own.embed_query("it")[:384], token_vectors(model, "find it")[0], atol=1e-4)


def test_a_folder_without_settings_takes_the_mean(model: Model, tmp_path: Path) -> None:
    own = Model(str(folder_of(model, tmp_path, {})), query_prefix="a ")
    assert np.allclose(own.embed_query("dog"), token_vectors(model, "a dog").mean(0), atol=1e-4)


def test_what_cannot_run_is_refused(model: Model, tmp_path: Path) -> None:
    with pytest.raises(NotFound, match="no folder"):
        Model(tmp_path / "absent")
    with pytest.raises(NotFound, match="no onnx/model.onnx and no model.onnx"):
        Model(tmp_path)
    with pytest.raises(InvalidArgument, match="module Dense"):
        Model(folder_of(model, tmp_path, {"modules.json": modules("Transformer", "Dense")}))


@pytest.mark.parametrize("kind", ["Model", "Reranker"])
@pytest.mark.parametrize(("chosen", "seen"), [(None, "1"), ("0", "0")])
def test_telemetry_is_off_before_the_runtime_loads_unless_it_was_chosen(
    tmp_path: Path, kind: str, chosen: str | None, seen: str
) -> None:
    name = "ORT_DISABLE_TELEMETRY"
    (tmp_path / "onnxruntime.py").write_text(f"import os\nprint(os.getenv({name!r}))\nexit()")
    environment = {it: value for it, value in os.environ.items() if it != name}
    environment |= {"PYTHONPATH": str(tmp_path)} | ({name: chosen} if chosen else {})
    code = f"import os, vicinal; print(os.getenv({name!r})); vicinal.onnx.{kind}('.')"
    printed = subprocess.check_output(
        [sys.executable, "-P", "-c", code], text=True, env=environment
    )
    assert printed.split() == [str(chosen), seen]


def test_the_five_lines_of_the_manual_run(tmp_path: Path) -> None:
    page = (Path(__file__).parents[3] / "docs/models.md").read_text()
    code = "\n".join(re.findall(r"(?s)```python\n(.*?)```", page))
    printed = subprocess.check_output([sys.executable, "-c", code], text=True, cwd=tmp_path)
    assert "puppy" in printed.splitlines()[1]
