"""Searches the paragraphs of your text files by meaning.

    pip install onnxruntime "tokenizers>=1" huggingface_hub
    python semantic_search.py "how do I back up my data?" notes/*.md

The first run downloads the model all-MiniLM-L6-v2.
"""

import argparse
import importlib
import re
import textwrap
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

import vicinal

MODEL = "Xenova/all-MiniLM-L6-v2"
# The tokenizer keeps 128 tokens, so longer paragraphs are split.
TEXT_CHARACTERS = 400

# These libraries have no complete type annotations.
hub: Any = importlib.import_module("huggingface_hub")
onnxruntime: Any = importlib.import_module("onnxruntime")
tokenizers: Any = importlib.import_module("tokenizers")


class Model:
    def __init__(self) -> None:
        self.tokenizer = tokenizers.Tokenizer.from_file(
            hub.hf_hub_download(MODEL, "tokenizer.json")
        ).compile()
        self.session = onnxruntime.InferenceSession(hub.hf_hub_download(MODEL, "onnx/model.onnx"))

    def embed(self, text: str) -> NDArray[np.float32]:
        """Returns the mean of the vectors of a text's tokens."""
        encoded = self.tokenizer.encode(text)
        ids = np.array([encoded.ids], np.int64)
        mask = np.array([encoded.attention_mask], np.int64)
        inputs = {"input_ids": ids, "attention_mask": mask, "token_type_ids": np.zeros_like(ids)}
        tokens = self.session.run(None, inputs)[0]
        return np.asarray(tokens[mask == 1].mean(axis=0), np.float32)


def paragraphs(path: Path) -> list[str]:
    blocks = re.split(r"\n\s*\n", path.read_text("utf-8-sig", errors="replace"))
    return [text for block in blocks for text in textwrap.wrap(block, TEXT_CHARACTERS)]


def main() -> None:
    parser = argparse.ArgumentParser(description="Searches text files by meaning.")
    parser.add_argument("question")
    parser.add_argument("files", nargs="+", type=Path)
    arguments = parser.parse_args()
    found = [(str(path), text) for path in arguments.files for text in paragraphs(path)]
    model = Model()
    with vicinal.local() as db:
        texts = db.create(
            "texts", vector=vicinal.Vector(384, "cosine"), columns={"file": str, "text": str}
        )
        rows = ({"file": file, "text": text, "vector": model.embed(text)} for file, text in found)
        texts.insert(rows, ids=range(len(found)))
        for hit in texts.search(model.embed(arguments.question), k=3, columns="*"):
            print(f"{hit['score']:.2f}  {hit['file']}: {hit['text']!r}")


if __name__ == "__main__":
    main()
