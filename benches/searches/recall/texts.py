"""PostgreSQL's manual in chunks, short queries, and their vectors by all-MiniLM-L6-v2.

The manual is by the PostgreSQL Global Development Group, under the PostgreSQL License.
"""

import functools
import html
import os
import re
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
from sets import Array, unit
from tokens import MODEL

PACKAGE = "postgresql-doc-15"
# Chunks are short so that one core embeds them in minutes.
CHUNK_WORDS_MAX = 24
# Shorter ones are mostly cells of tables.
CHUNK_WORDS_MIN = 8
BATCH_TEXTS = 32
QUESTIONS = [
    "what has {} to do with {}?",
    "is {} better than {}?",
    "how do I get {} without {}?",
    "why does {} need {}?",
]


@dataclass(frozen=True)
class Manual:
    """Distinct texts, in the order of reading."""

    chunks: list[str]
    headings: list[str]


def manual(chunk_count: int) -> Manual:
    """The beginning of the manual, from the folder MANUAL or else from Debian's package."""
    if "MANUAL" in os.environ:
        return read_pages(Path(os.environ["MANUAL"]), chunk_count)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        try:
            subprocess.run(["apt-get", "-qq", "download", PACKAGE], cwd=folder, check=True)
            subprocess.run(["dpkg-deb", "-x", *folder.glob("*.deb"), folder], check=True)
        except (OSError, subprocess.CalledProcessError) as error:
            way_out = "set MANUAL to a folder with PostgreSQL's manual as HTML"
            raise SystemExit(f"{PACKAGE} was not fetched ({error}): {way_out}") from error
        return read_pages(folder / "usr/share/doc" / PACKAGE / "html", chunk_count)


def read_pages(folder: Path, chunk_count: int) -> Manual:
    chunks: dict[str, None] = {}
    headings: dict[str, None] = {}
    page = (folder / "index.html").read_text()
    while len(chunks) < chunk_count:
        link = re.search(r'<link rel="next" href="([^"#]+)', page)
        if not link:
            raise SystemExit(f"{folder} has {len(chunks)} chunks, and {chunk_count} are needed")
        page = (folder / link[1]).read_text()
        for heading in elements(page, "h[1-5]"):
            headings[re.sub(r"^(Chapter |Part )?[\dIVX.]+\. ", "", heading)] = None
        for paragraph in elements(page, "p"):
            chunks |= dict.fromkeys(cut(paragraph))
    return Manual(list(chunks)[:chunk_count], list(headings))


def elements(page: str, tag: str) -> list[str]:
    bodies = re.findall(rf"<{tag}\b[^>]*>(.*?)</{tag}>", page, re.DOTALL)
    return [" ".join(html.unescape(re.sub("<[^>]*>", "", body)).split()) for body in bodies]


def cut(paragraph: str) -> list[str]:
    words = paragraph.split()
    if len(words) < CHUNK_WORDS_MIN:
        return []
    return [" ".join(part) for part in np.array_split(words, -(-len(words) // CHUNK_WORDS_MAX))]


def short_queries(vocabulary: list[str], count: int) -> dict[str, Array]:
    """Single words, words with two letters swapped, and questions about two words."""
    random = np.random.default_rng(1)
    words = sorted({word for word in vocabulary if re.fullmatch("[a-z]{6,11}", word)})

    def drawn() -> list[str]:
        return [words[at] for at in random.choice(len(words), count, replace=False)]

    def misspelt(word: str) -> str:
        at = random.choice(
            [at for at in range(1, len(word) - 2) if word[at] != word[at + 1]] or [0]
        )
        return word[:at] + word[at + 1] + word[at] + word[at + 2 :]

    pairs = enumerate(zip(drawn(), drawn()))
    return {
        "questions": embed([QUESTIONS[at % len(QUESTIONS)].format(*pair) for at, pair in pairs]),
        "words": embed(drawn()),
        "misspelt": embed([misspelt(word) for word in drawn()]),
    }


def embed(texts: list[str]) -> Array:
    """Texts of one length go through the model together, so none is padded."""
    encoded = [tokenizer().encode(text).ids for text in texts]
    lengths = np.array([len(ids) for ids in encoded])
    vectors = np.zeros((len(texts), 384), "f4")
    for length in np.unique(lengths):
        alike = np.flatnonzero(lengths == length)
        for batch in np.array_split(alike, -(-len(alike) // BATCH_TEXTS)):
            ids = np.array([encoded[at] for at in batch], np.int64)
            inputs = {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0}
            vectors[batch] = model().run(None, inputs)[0].mean(1)
    return unit(vectors)


@functools.cache
def tokenizer() -> Any:
    from huggingface_hub import hf_hub_download
    from tokenizers import Tokenizer

    loaded = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    loaded.truncation = loaded.padding = None
    return loaded.compile()


@functools.cache
def model() -> Any:
    os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")
    import onnxruntime
    from huggingface_hub import hf_hub_download

    onnxruntime.disable_telemetry_events()
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    return onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"), options)
