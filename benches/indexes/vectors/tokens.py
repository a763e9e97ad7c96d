"""The vectors that all-MiniLM-L6-v2 gives each token of a text."""

from typing import Any

import numpy as np

MODEL = "Xenova/all-MiniLM-L6-v2"
TOKENS_MAX = 256


def texts(prefix: str, part: str) -> list[str]:
    """The documents or the test queries in PREFIX.PART.parquet."""
    import pyarrow.parquet as pq

    rows = pq.read_table(f"{prefix}.{part}.parquet").to_pylist()
    rows = [row for row in rows if row.get("split", "test") == "test"]
    return [f"{row.get('title', '')} {row['text']}".strip() for row in rows]


def token_ids(model: str, texts: list[str]) -> list[list[int]]:
    """The tokens of each text, neither cut nor padded."""
    from huggingface_hub import hf_hub_download
    from tokenizers import Tokenizer

    tokenizer: Any = Tokenizer.from_file(hf_hub_download(model, "tokenizer.json"))
    if hasattr(tokenizer, "compile"):
        tokenizer.truncation = tokenizer.padding = None
        tokenizer = tokenizer.compile()
    else:
        # transformers, which some sets need, holds tokenizers below version 1.
        tokenizer.no_truncation()
        tokenizer.no_padding()
    return [tokenizer.encode(text).ids for text in texts]


def embedded(texts: list[str]) -> list[Any]:
    import onnxruntime
    from huggingface_hub import hf_hub_download

    onnxruntime.disable_telemetry_events()
    session = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"))

    def of_text(whole: list[int]) -> Any:
        *tokens, last = whole
        ids = np.array([[*tokens[: TOKENS_MAX - 1], last]], np.int64)
        inputs = {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0}
        vectors = session.run(None, inputs)[0][0]
        return (vectors / np.linalg.norm(vectors, axis=1, keepdims=True)).astype(np.float16)

    return [of_text(whole) for whole in token_ids(MODEL, texts)]
