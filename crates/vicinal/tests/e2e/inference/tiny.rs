//! Models of seven tokens, whose results are known by heart.

use prost::encoding::{bytes, int64};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;

/// The ids of the tokens are their places here.
const TOKENS: [&str; 7] = ["[PAD]", "[UNK]", "[CLS]", "[SEP]", "dog", "cat", "rain"];

/// The vector of each. The last element counts tokens.
const VECTORS: [[f32; 4]; 7] = [
    [9.0, 9.0, 9.0, 9.0],
    [0.0, 0.0, 0.0, 1.0],
    [0.0, 0.0, 0.0, 1.0],
    [0.0, 0.0, 0.0, 1.0],
    [8.0, 0.0, 0.0, 1.0],
    [0.0, 8.0, 0.0, 1.0],
    [0.0, 0.0, 8.0, 1.0],
];

/// The tokens that the models read.
pub(super) const WINDOW: usize = 32;

/// The files of a model, by their paths.
#[derive(Clone)]
pub(super) struct Tiny(pub(super) BTreeMap<String, Vec<u8>>);

/// A message of ONNX, field by field.
#[derive(Default)]
struct Message(Vec<u8>);

impl Tiny {
    /// It takes the mean of its tokens' vectors.
    pub(super) fn embedder() -> Self {
        Self::taking("input_ids")
    }

    /// The same, with another name for its input.
    pub(super) fn taking(input: &str) -> Self {
        let graph = Message::default()
            .bytes(1, node("Gather", &["table", input], "last_hidden_state").0)
            .bytes(5, table("table", &[7, 4], VECTORS.as_flattened()));
        Self::of(graph, &[input, "attention_mask"], "last_hidden_state")
    }

    /// It has a vector for each of BERT's 512 positions, and fails beyond them.
    pub(super) fn of_positions() -> Self {
        let graph = Message::default()
            .bytes(1, node("Gather", &["table", "position_ids"], "last_hidden_state").0)
            .bytes(5, table("table", &[512, 4], &[1.0; 512 * 4]));
        Self::of(graph, &["position_ids"], "last_hidden_state")
    }

    /// Its score is the number of dogs in the text, and not in the question.
    pub(super) fn reranker() -> Self {
        let axes = Message::default().bytes(1, "axes").number(8, 1).number(20, 7);
        let graph = Message::default()
            .bytes(1, node("Gather", &["dogs", "input_ids"], "a").0)
            .bytes(1, node("Gather", &["sides", "token_type_ids"], "b").0)
            .bytes(1, node("Mul", &["a", "b"], "c").0)
            .bytes(1, node("ReduceSum", &["c"], "logits").bytes(5, axes.0).0)
            .bytes(5, table("dogs", &[7], &[0.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0]))
            .bytes(5, table("sides", &[2], &[0.0, 1.0]));
        Self::of(graph, &["input_ids", "token_type_ids"], "logits")
    }

    pub(super) fn with(self, name: &str, json: &Value) -> Self {
        self.with_bytes(name, json.to_string())
    }

    pub(super) fn with_bytes(mut self, name: &str, bytes: impl Into<Vec<u8>>) -> Self {
        self.0.insert(name.to_owned(), bytes.into());
        self
    }

    pub(super) fn without(mut self, name: &str) -> Self {
        self.0.remove(name).expect(name);
        self
    }

    pub(super) fn with_modules(self, names: &[&str]) -> Self {
        let module =
            |name| json!({ "type": format!("sentence_transformers.models.{name}"), "path": name });
        self.with("modules.json", &names.iter().map(module).collect())
    }

    /// Writes the files, and gives the folder.
    pub(super) fn save(&self, folder: &Path) -> String {
        for (name, bytes) in &self.0 {
            let path = folder.join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            crate::process::write_file(&path, bytes);
        }
        folder.display().to_string()
    }

    fn of(mut graph: Message, inputs: &[&str], output: &str) -> Self {
        for input in inputs {
            graph = graph.bytes(11, Message::default().bytes(1, *input).0);
        }
        graph = graph.bytes(12, Message::default().bytes(1, output).0);
        let operators = Message::default().number(2, 11);
        let model = Message::default().number(1, 7).bytes(7, graph.0).bytes(8, operators.0);
        let ids: BTreeMap<_, _> = TOKENS.into_iter().zip(0..).collect();
        let ids = serde_json::to_string(&ids).unwrap();
        // A test pins the hash of these bytes.
        let tokenizer = format!(
            r#"{{"version": "1.0", "added_tokens": [], "pre_tokenizer": {{"type": "Whitespace"}},
"truncation": {{"direction": "Right", "max_length": 3, "strategy": "LongestFirst", "stride": 0}},
"post_processor": {{"type": "BertProcessing", "sep": ["[SEP]", 3], "cls": ["[CLS]", 2]}},
"model": {{"type": "WordLevel", "vocab": {ids}, "unk_token": "[UNK]"}}}}"#
        );
        Self(BTreeMap::new())
            .with_bytes("onnx/model.onnx", model.0)
            .with_bytes("tokenizer.json", tokenizer)
            .with("config.json", &json!({ "max_position_embeddings": WINDOW, "hidden_size": 4 }))
    }
}

impl Message {
    fn bytes(mut self, tag: u32, value: impl Into<Vec<u8>>) -> Self {
        bytes::encode(tag, &value.into(), &mut self.0);
        self
    }

    fn number(mut self, tag: u32, value: i64) -> Self {
        int64::encode(tag, &value, &mut self.0);
        self
    }
}

fn node(operator: &str, inputs: &[&str], output: &str) -> Message {
    let node = inputs.iter().fold(Message::default(), |node, input| node.bytes(1, *input));
    node.bytes(2, output).bytes(4, operator)
}

fn table(name: &str, shape: &[i64], elements: &[f32]) -> Vec<u8> {
    let tensor = shape.iter().fold(Message::default(), |tensor, size| tensor.number(1, *size));
    let raw = Vec::from_iter(elements.iter().flat_map(|element| element.to_le_bytes()));
    tensor.number(2, 1).bytes(8, name).bytes(9, raw).0
}
