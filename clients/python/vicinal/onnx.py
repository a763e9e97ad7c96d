"""Embedding models and rerankers that run in this process. They need the extra `onnx`."""

from __future__ import annotations

import os
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from ._data.values import Array
from ._data.words import query_text
from ._lazy import np
from ._model_files import ModelFiles, library
from .errors import InvalidArgument
from .types import FilePath

if TYPE_CHECKING:
    from numpy.typing import NDArray

__all__ = ["Model", "Reranker"]

# The tokens of one run, with padding. It bounds the memory of the attention layers.
_RUN_TOKENS = 4096
_TOKENS_ALL = 1 << 30
_INPUTS = ("input_ids", "attention_mask", "token_type_ids", "position_ids")
_POOLED = "sentence_embedding"


class _Graph:
    """A model's files, tokenizer and session."""

    tokens_max: int
    """The tokens that count. The rest of a text is left out."""

    def __init__(self, arguments: dict[str, Any]) -> None:
        _runtime()  # before anything is downloaded
        self._tokenizers, self._arguments = library("tokenizers"), arguments
        self._files = ModelFiles(arguments["name"], arguments["revision"], arguments["file"])
        self.tokens_max = self._files.tokens_max
        self._tokenizer = self._tokenizers.Tokenizer.from_file(self._files.tokenizer).compile()
        self._sessions: dict[int, Any] = {}
        self._inputs: list[str] = [it.name for it in self._session().get_inputs()]

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._files.name!r}>"

    def __getstate__(self) -> dict[str, Any]:
        return self._arguments

    def __setstate__(self, arguments: dict[str, Any]) -> None:
        type(self).__init__(self, **arguments)

    def _session(self) -> Any:
        """A forked process lacks the threads of its parent's session, so it makes its own."""
        if os.getpid() not in self._sessions:
            runtime = _runtime()
            options = runtime.SessionOptions()
            # The runtime would count the machine's cores, also those that this process may not use.
            cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else 0
            options.intra_op_num_threads = self._arguments["threads"] or cores
            options.add_session_config_entry("session.intra_op.allow_spinning", "0")
            self._sessions[os.getpid()] = runtime.InferenceSession(
                self._files.graph, options, providers=["CPUExecutionProvider"]
            )
        return self._sessions[os.getpid()]

    def _encoded(self, texts: list[Any], tokens_max: int) -> list[Any]:
        cut = self._tokenizers.Truncation(tokens_max)
        return list(self._tokenizer.encode_batch(texts, padding=None, truncation=cut))

    def _outputs(self, name: str, encoded: list[Any]) -> list[Array]:
        """Returns an output for each text. Texts of one length run together, with little padding."""
        lengths = [max(1, len(it.ids)) for it in encoded]
        order, found = sorted(range(len(encoded)), key=lambda at: -lengths[at]), dict[int, Array]()
        while order:
            count = max(1, _RUN_TOKENS // lengths[order[0]])
            run, order = order[:count], order[count:]
            ids = np.full((len(run), lengths[run[0]]), self._files.pad_id, np.int64)
            mask, types = np.zeros_like(ids), np.zeros_like(ids)
            for row, at in enumerate(run):
                end = len(own := encoded[at].ids)
                ids[row, :end], mask[row, :end], types[row, :end] = own, 1, encoded[at].type_ids
            positions = np.tile(np.arange(ids.shape[1]), (len(ids), 1))
            known = dict[str, Array](zip(_INPUTS, (ids, mask, types, positions), strict=True))
            [output] = self._session().run([name], {it: known[it] for it in self._inputs})
            found |= {
                at: self._reduced(row, lengths[at]) for at, row in zip(run, output, strict=True)
            }
        return [found[at] for at in range(len(encoded))]

    def _reduced(self, output: Array, token_count: int) -> Array:
        is_whole = output.ndim < 2
        return output if is_whole else self._files.pool(output[:token_count].astype(np.float32))


class Model(_Graph):
    """A model in ONNX format, from the Hugging Face hub or a folder. It runs on the CPU.

    It pools, normalises, prefixes and cuts texts as the model's files say.

    name: a folder, or a name on the hub like "Xenova/all-MiniLM-L6-v2".
    revision: a branch, a tag or a commit on the hub.
    file: the graph, by default "onnx/model.onnx" or "model.onnx".
    query_prefix, row_prefix: what is put before queries and before stored texts.
    threads: by default one for each core.
    """

    cut_count = 0
    """The texts so far that had more than `tokens_max` tokens, without queries."""

    def __init__(
        self,
        name: FilePath,
        *,
        revision: str | None = None,
        file: str | None = None,
        query_prefix: str | None = None,
        row_prefix: str | None = None,
        threads: int | None = None,
    ) -> None:
        prefixes = {"query_prefix": query_prefix, "row_prefix": row_prefix}
        super().__init__(
            {"name": name, "revision": revision, "file": file, "threads": threads} | prefixes
        )
        self._query_prefix = self._files.query_prefix if query_prefix is None else query_prefix
        self._row_prefix = self._files.row_prefix if row_prefix is None else row_prefix
        self._check_graph()

    def embed_documents(self, texts: Iterable[str]) -> NDArray[np.float32]:
        """Returns a vector for each text that is to be stored."""
        if isinstance(texts, str):
            raise InvalidArgument("give a list of texts; `embed_query` takes one")
        return self._embed([self._row_prefix + query_text(text) for text in texts], counts=True)

    def embed_query(self, text: str) -> NDArray[np.float32]:
        """Returns the vector to search for."""
        vector: Array = self._embed([self._query_prefix + query_text(text)], counts=False)[0]
        return vector

    def count_tokens(self, text: str) -> int:
        """Returns the tokens of a text that is to be stored, with the prefix and the model's marks."""
        whole = self._cleaned(self._row_prefix + query_text(text))
        return len(self._encoded([whole], _TOKENS_ALL)[0].ids)

    def _cleaned(self, text: str) -> str:
        return (text.lower() if self._files.lowers else text).strip()

    def _check_graph(self) -> None:
        session, files = self._session(), self._files
        outputs: dict[str, list[object]] = {it.name: it.shape for it in session.get_outputs()}
        self._output = _POOLED if _POOLED in outputs else next(iter(outputs))
        if unknown := [name for name in self._inputs if name not in _INPUTS]:
            reason = f"its graph takes `{unknown[0]}`, and only tokens can be given"
        elif self._output == _POOLED:
            return
        elif self._output == "logits" or len(outputs[self._output]) != 3:
            reason = f"its graph gives `{self._output}`, and no vector for each token"
        elif files.other_modules:
            reason = f"it has a module {files.other_modules[0]} that its graph lacks"
        elif not files.pools_prefix and (self._query_prefix or self._row_prefix):
            reason = "it leaves its prefixes out of the pooling"
        else:
            return
        raise InvalidArgument(
            f"cannot run `{files.name}`: {reason}; give `embed` a function of its own library"
        )

    def _embed(self, texts: list[str], *, counts: bool) -> Array:
        if not texts:
            return self._embed([""], counts=False)[:0]
        cleaned = list(map(self._cleaned, texts))
        encoded = self._encoded(cleaned, self.tokens_max)
        full = [
            text
            for text, it in zip(cleaned, encoded, strict=True)
            if len(it.ids) == self.tokens_max
        ]
        if counts and full:
            longer = self._encoded(full, self.tokens_max + 1)
            self.cut_count += sum(len(it.ids) > self.tokens_max for it in longer)
        vectors = np.array(self._outputs(self._output, encoded), np.float32)
        if self._files.normalises:
            vectors /= np.maximum(np.linalg.norm(vectors, axis=1, keepdims=True), 1e-12)
        return vectors


class Reranker(_Graph):
    """A cross-encoder in ONNX format, which scores a text for a question. It runs on the CPU.

    name: a folder, or a name on the hub like "cross-encoder/ms-marco-MiniLM-L6-v2".
    revision, file, threads: as for `Model`.
    """

    def __init__(
        self,
        name: FilePath,
        *,
        revision: str | None = None,
        file: str | None = None,
        threads: int | None = None,
    ) -> None:
        super().__init__({"name": name, "revision": revision, "file": file, "threads": threads})
        self._output = self._session().get_outputs()[0]
        if (
            len(self._output.shape) > 2
            or self._output.shape[1:] not in ([], [1])
            or set(self._inputs) - set(_INPUTS)
        ):
            raise InvalidArgument(
                f"cannot rerank by `{self._files.name}`: its graph does not turn tokens into one "
                "score; name a cross-encoder, or give a function"
            )

    def __call__(self, question: str, texts: Iterable[str]) -> NDArray[np.float32]:
        """Returns the model's own score for each text. Higher is better."""
        pairs = [(query_text(question).strip(), query_text(text).strip()) for text in texts]
        scores = self._outputs(self._output.name, self._encoded(pairs, self.tokens_max))
        return np.array(scores, np.float32).reshape(-1)


def _runtime() -> Any:
    """onnxruntime reports its use to Microsoft, unless this variable is set before it loads."""
    os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")
    return library("onnxruntime")
