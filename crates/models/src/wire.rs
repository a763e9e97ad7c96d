//! What a server and the child process that runs its model say to each other.
//!
//! The child's standard input is one end of a pair of sockets, so nobody else can reach it. Each message is
//! one line of JSON. The server sends a [`Recipe`], and gets `Result<Ready, String>`. Then it sends
//! [`Order`]s, and gets their [`Reply`]s in any order. The child ends when the socket closes.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The first argument of the child. The second is the model's name, for `ps`.
pub const RUN_COMMAND: &str = "run-model";

/// What the child runs, and within which limits.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Recipe {
    /// The ONNX file.
    pub graph: PathBuf,
    /// The files beside it that hold its weights.
    pub weights: Vec<PathBuf>,
    /// `tokenizer.json`.
    pub tokenizer: PathBuf,
    /// What is done before and behind the graph.
    pub steps: Steps,
    /// Why those steps are not enough, unless the graph itself gives one vector for a text.
    pub obstacle: Option<String>,
    /// The tokens that are read of a text: those of the steps, or fewer.
    pub tokens_max: usize,
    /// The token that fills up the shorter texts of a run.
    pub pad_id: u32,
    /// The elements of a token's vector within the model.
    pub width: usize,
    /// The heads of its attention.
    pub head_count: usize,
    /// The threads for searches.
    pub query_threads: usize,
    /// Those for rows, which have the lowest priority.
    pub row_threads: usize,
    /// The most memory of the process.
    pub memory_bytes: u64,
}

/// What the files of a model say. Columns record a hash of this JSON, so its form may not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Steps {
    /// Whether a text is put in lower case first.
    pub lowers: bool,
    /// The tokens that are read of a text.
    pub tokens_max: usize,
    /// Their results are joined.
    pub poolings: Vec<Pooling>,
    /// Whether the vector gets the length 1.
    pub normalises: bool,
}

/// A way from the vectors of a text's tokens to one, by its name in sentence-transformers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pooling {
    /// The first.
    #[serde(rename = "cls")]
    First,
    /// The greatest value of each element.
    #[serde(rename = "max")]
    Max,
    /// The mean.
    #[serde(rename = "mean")]
    Mean,
    /// The sum, divided by the root of the count.
    #[serde(rename = "mean_sqrt_len_tokens")]
    RootMean,
    /// The mean in which each token weighs as much as its position, from 1.
    #[serde(rename = "weightedmean")]
    WeightedMean,
    /// The last.
    #[serde(rename = "lasttoken")]
    Last,
}

/// A model that has been loaded and has run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ready {
    /// The hash of the bytes that were loaded, and of the steps.
    pub sha256: String,
    /// Whether it gives one score for a question and a text.
    pub is_reranker: bool,
    /// The elements of its vectors.
    pub dim: usize,
}

/// A message of the server.
#[derive(Debug, Serialize, Deserialize)]
pub enum Order {
    /// It gets a reply, unless it is cancelled.
    Call(Call),
    /// Nobody waits for the call of this id any more.
    Cancel(u64),
}

/// Some texts.
#[derive(Debug, Serialize, Deserialize)]
pub struct Call {
    /// Its reply has the same.
    pub id: u64,
    /// Whether a search waits for it.
    pub is_urgent: bool,
    /// What is wanted of each text.
    pub task: Task,
    /// At least one, with their prefixes.
    pub texts: Vec<String>,
}

/// What is wanted of a text.
#[derive(Debug, Serialize, Deserialize)]
pub enum Task {
    /// Its vector.
    Embed,
    /// Its score for this question.
    Score(String),
    /// Only its tokens.
    Count,
}

/// The end of a call.
#[derive(Debug, Serialize, Deserialize)]
pub struct Reply {
    /// That of the call.
    pub id: u64,
    /// An error says why the model does not take these texts.
    pub outcome: Result<Made, String>,
}

/// What the model has made of the texts, in their order.
#[derive(Debug, Serialize, Deserialize)]
pub struct Made {
    /// The tokens of each. A text that was cut has one more than the model reads.
    pub counts: Vec<usize>,
    /// All vectors or scores, as little-endian floats in base64.
    elements: String,
}

impl Made {
    /// Packs vectors of one length.
    pub fn new(counts: Vec<usize>, vectors: &[Vec<f32>]) -> Self {
        let bytes = Vec::from_iter(vectors.iter().flatten().flat_map(|it| it.to_le_bytes()));
        Self { counts, elements: BASE64_STANDARD.encode(bytes) }
    }

    pub(crate) fn elements(&self) -> Vec<f32> {
        let bytes = BASE64_STANDARD.decode(&self.elements).expect("`new` has encoded them");
        bytes.as_chunks().0.iter().map(|float| f32::from_le_bytes(*float)).collect()
    }
}

/// A message as it is sent.
pub fn line(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).expect("messages are plain data");
    line.push(b'\n');
    line
}
