"""The files of an embedding model, in the layout of sentence-transformers."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ._data.values import Array
from ._lazy import np, optional
from .errors import InvalidArgument, NotFound, Unavailable
from .types import FilePath, Message

if TYPE_CHECKING:
    from pathlib import Path

_GRAPHS = ("onnx/model.onnx", "model.onnx")
_SETTINGS = [
    "config.json",
    "config_sentence_transformers.json",
    "modules.json",
    "sentence_bert_config.json",
    "tokenizer_config.json",
    "*Pooling*/config.json",
]
_HUB_NAME = r"\w[\w.-]*/\w[\w.-]*"
# That of BERT, for a model whose files name no limit.
_TOKENS_DEFAULT = 512
# transformers writes 10^30 for no limit.
_TOKENS_UNLIMITED = 10**9


def _weighted_mean(tokens: Array) -> Any:
    return np.average(tokens, axis=0, weights=np.arange(1, len(tokens) + 1))


# Each with the name of its switch. Several are joined in this order.
_POOLINGS: dict[str, tuple[str, Callable[[Array], Any]]] = {
    "cls": ("cls_token", lambda tokens: tokens[0]),
    "max": ("max_tokens", lambda tokens: tokens.max(axis=0)),
    "mean": ("mean_tokens", lambda tokens: tokens.mean(axis=0)),
    "mean_sqrt_len_tokens": ("mean_sqrt_len_tokens", lambda it: it.sum(axis=0) / len(it) ** 0.5),
    "weightedmean": ("weightedmean_tokens", _weighted_mean),
    "lasttoken": ("lasttoken", lambda tokens: tokens[-1]),
}


def library(name: str) -> Any:
    return optional(name, 'Models need the extra `onnx`: pip install "vicinal[onnx]"')


class ModelFiles:
    """Where a model's graph and tokenizer are, and what is done before and behind them.

    Without settings, the tokens' mean is taken and not normalised, as in sentence-transformers.
    """

    def __init__(self, name: FilePath, revision: str | None, file: str | None) -> None:
        from pathlib import Path

        self.name = os.fspath(name)
        folder = Path(name).expanduser()
        is_remote = isinstance(name, str) and not folder.is_dir()
        if not folder.is_dir() and not (is_remote and re.fullmatch(_HUB_NAME, self.name)):
            raise NotFound(
                f"`{self.name}` is no folder, and no name on the hub like `Xenova/all-MiniLM-L6-v2`; "
                "for a model of the server, give `vicinal.ServerModel(NAME)`"
            )
        graphs = (file,) if file else _GRAPHS
        for graph in graphs:
            if is_remote:
                # The weights of a large graph lie beside it.
                wanted = [*_SETTINGS, "tokenizer.json", graph, f"{graph}_data", f"{graph}.data"]
                folder = _download(self.name, revision, wanted)
            if (folder / graph).is_file():
                self.graph = str(folder / graph)
                break
        else:
            raise NotFound(
                f"`{self.name}` has no {' and no '.join(graphs)}; "
                "name a model in ONNX format, or its graph by `file`"
            )
        self.tokenizer = str(folder / "tokenizer.json")
        if not os.path.isfile(self.tokenizer):
            raise NotFound(f"`{self.name}` has no tokenizer.json")
        config = _read(folder / "config.json")
        settings = _original(config) if is_remote and not _has_modules(folder) else None
        self.pad_id: int = config.get("pad_token_id") or 0
        self._read_modules(settings or folder)
        self._read_texts(settings or folder, config, _read(folder / "tokenizer_config.json"))

    def pool(self, tokens: Array) -> Array:
        """Makes one vector of those of a text's tokens."""
        return np.concatenate([_POOLINGS[name][1](tokens) for name in self._poolings])

    def _read_modules(self, folder: Path) -> None:
        modules: list[Message] = list(_read(folder / "modules.json"))
        paths = {str(it["type"]).rpartition(".")[2]: it["path"] for it in modules}
        self.normalises = "Normalize" in paths
        self.other_modules = sorted(paths.keys() - {"Transformer", "Pooling", "Normalize"})
        pooling: Message = {"pooling_mode": "mean"}
        if "Pooling" in paths and not (pooling := _read(folder / paths["Pooling"] / "config.json")):
            raise NotFound(f"`{self.name}` has no {paths['Pooling']}/config.json")
        self.pools_prefix: bool = pooling.get("include_prompt", True)
        switched = [name for name, it in _POOLINGS.items() if pooling.get(f"pooling_mode_{it[0]}")]
        named: Any = pooling.get("pooling_mode") or switched
        self._poolings: list[str] = [named] if isinstance(named, str) else list(named)
        if not self._poolings or not set(self._poolings) <= _POOLINGS.keys():
            raise InvalidArgument(
                f"`{self.name}` pools by {self._poolings}; choose from {', '.join(_POOLINGS)}"
            )

    def _read_texts(self, folder: Path, config: Message, tokenizer: Message) -> None:
        own = _read(folder / "sentence_bert_config.json")
        self.lowers = bool(own.get("do_lower_case"))
        limits = [tokenizer.get("model_max_length"), config.get("max_position_embeddings")]
        stated = (int(it) for it in limits if it and 0 < it < _TOKENS_UNLIMITED)
        self.tokens_max: int = own.get("max_seq_length") or min(stated, default=_TOKENS_DEFAULT)
        about = _read(folder / "config_sentence_transformers.json")
        prompts: dict[str, str] = about.get("prompts") or {}
        default = prompts.get(about.get("default_prompt_name") or "", "")
        of_rows = (prompts[name] for name in ("document", "passage", "corpus") if prompts.get(name))
        self.query_prefix, self.row_prefix = prompts.get("query") or default, next(of_rows, default)


def _has_modules(folder: Path) -> bool:
    return (folder / "modules.json").is_file()


def _original(config: Message) -> Path | None:
    """Exports to ONNX often lack the settings, and name the model that has them."""
    name = str(config.get("_name_or_path"))
    try:
        folder = _download(name, None, _SETTINGS) if re.fullmatch(_HUB_NAME, name) else None
    except NotFound:
        # It was a folder on the exporter's machine.
        return None
    return folder if folder and _has_modules(folder) else None


def _download(name: str, revision: str | None, patterns: list[str]) -> Path:
    from pathlib import Path

    hub, errors = library("huggingface_hub"), library("huggingface_hub.errors")
    try:
        return Path(hub.snapshot_download(name, revision=revision, allow_patterns=patterns))
    except (errors.RepositoryNotFoundError, errors.RevisionNotFoundError) as error:
        at = f" at `{revision}`" if revision else ""
        raise NotFound(f"the hub has no model `{name}`{at} that you may read") from error
    except OSError as error:
        raise Unavailable(f"cannot download `{name}`: {error}") from error


def _read(path: Path) -> Any:
    """Returns a file of settings. A missing one is empty."""
    try:
        return json.loads(path.read_bytes())
    except FileNotFoundError:
        return {}
    except ValueError as error:
        raise InvalidArgument(f"{path} is no JSON: {error}") from None
