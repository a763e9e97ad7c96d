"""Writes a BERT cross-encoder, whose weights are safetensors, as a graph in ONNX format."""

import json
import shutil
from pathlib import Path
from typing import Any

import huggingface_hub
import numpy as np
import onnx
import safetensors.numpy

NAME = "cross-encoder/ms-marco-MiniLM-L6-v2"
INPUTS = ["input_ids", "attention_mask", "token_type_ids", "position_ids"]
SETTINGS = ["config.json", "tokenizer.json", "tokenizer_config.json"]


class Graph:
    def __init__(self, weights: dict[str, Any], config: dict[str, Any]) -> None:
        self.weights, self.config = weights, config
        self.nodes, self.constants = list[Any](), list[Any]()

    def node(self, kind: str, *inputs: Any, **attributes: Any) -> str:
        names = [it if isinstance(it, str) else self.constant(it) for it in inputs]
        self.nodes.append(onnx.helper.make_node(kind, names, [f"n{len(self.nodes)}"], **attributes))
        return f"n{len(self.nodes) - 1}"

    def constant(self, value: Any) -> str:
        array = np.array(value, np.float32 if isinstance(value, float) else None)
        self.constants.append(onnx.numpy_helper.from_array(array, f"c{len(self.constants)}"))
        return f"c{len(self.constants) - 1}"

    def dense(self, x: str, name: str) -> str:
        return self.node(
            "Add",
            self.node("MatMul", x, self.weights[f"{name}.weight"].T),
            self.weights[f"{name}.bias"],
        )

    def normed(self, x: str, y: str, name: str) -> str:
        own = [self.weights[f"{name}.LayerNorm.{it}"] for it in ("weight", "bias")]
        return self.node(
            "LayerNormalization",
            self.node("Add", x, y),
            *own,
            epsilon=self.config["layer_norm_eps"],
        )

    def layer(self, x: str, mask: str, name: str) -> str:
        node, heads = self.node, self.config["num_attention_heads"]
        query, key, value = (
            node(
                "Transpose",
                node("Reshape", self.dense(x, f"{name}.attention.self.{it}"), [0, 0, heads, -1]),
                perm=order,
            )
            for it, order in [
                ("query", [0, 2, 1, 3]),
                ("key", [0, 2, 3, 1]),
                ("value", [0, 2, 1, 3]),
            ]
        )
        scores = node(
            "Mul", node("MatMul", query, key), (heads / self.config["hidden_size"]) ** 0.5
        )
        mixed = node("MatMul", node("Softmax", node("Add", scores, mask)), value)
        joined = node("Reshape", node("Transpose", mixed, perm=[0, 2, 1, 3]), [0, 0, -1])
        x = self.normed(
            x, self.dense(joined, f"{name}.attention.output.dense"), f"{name}.attention.output"
        )
        wide = node("Gelu", self.dense(x, f"{name}.intermediate.dense"))
        return self.normed(x, self.dense(wide, f"{name}.output.dense"), f"{name}.output")

    def logits(self) -> str:
        node = self.node
        word, kind, place = (
            node("Gather", self.weights[f"bert.embeddings.{table}_embeddings.weight"], ids)
            for table, ids in [
                ("word", INPUTS[0]),
                ("token_type", INPUTS[2]),
                ("position", INPUTS[3]),
            ]
        )
        x = self.normed(node("Add", word, kind), place, "bert.embeddings")
        mask = node("Cast", node("Unsqueeze", INPUTS[1], [1, 2]), to=onnx.TensorProto.FLOAT)
        mask = node("Mul", node("Sub", mask, 1.0), 1e9)
        for layer in range(self.config["num_hidden_layers"]):
            x = self.layer(x, mask, f"bert.encoder.layer.{layer}")
        return self.dense(
            node("Tanh", self.dense(node("Gather", x, 0, axis=1), "bert.pooler.dense")),
            "classifier",
        )


def export(folder: Path) -> Path:
    hub: Any = huggingface_hub
    files = Path(hub.snapshot_download(NAME, allow_patterns=[*SETTINGS, "model.safetensors"]))
    for name in SETTINGS:
        shutil.copyfile(files / name, folder / name)
    tensors: Any = safetensors.numpy
    graph = Graph(
        tensors.load_file(files / "model.safetensors"),
        json.loads((files / "config.json").read_text()),
    )
    make, kinds = onnx.helper, onnx.TensorProto
    output = make.make_tensor_value_info(graph.logits(), kinds.FLOAT, ["texts", 1])
    inputs = [make.make_tensor_value_info(it, kinds.INT64, ["texts", "tokens"]) for it in INPUTS]
    whole = make.make_graph(graph.nodes, NAME, inputs, [output], graph.constants)
    model = make.make_model(whole, opset_imports=[make.make_opsetid("", 20)], ir_version=9)
    (folder / "model.onnx").write_bytes(model.SerializeToString())
    return folder
