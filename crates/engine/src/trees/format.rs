//! The tasks of a round and the replies to them. Between nodes both are lists in JSON, with scores
//! as their bits and vectors in base64.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde::de::{DeserializeOwned, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use vicinal_postings::{SparseVector, Statistics};
use vicinal_segment::{RowName, SearchMemory, vectors};
use vicinal_types::{Error, Result, ScalarValue, VectorType};

use crate::request::trees::StageSegment;

/// What each part does for one stage.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Task {
    pub(super) stage: usize,
    pub(super) work: Work,
    /// Those of the whole collection, for a text.
    #[serde(with = "StatisticsFields")]
    pub(super) statistics: Statistics,
    /// The rows that it is about. Each part takes its own.
    pub(super) rows: Vec<Row>,
    /// The value of `now()`, for a formula that reads it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) now: Option<i64>,
    /// For a recommendation, once its examples are known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) queries: Option<Queries>,
    /// The rows that are wanted, unless they are the stage's depth.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) depth: Option<usize>,
    /// Between nodes: the number of the stage's text index, and a hash of its words. Both change by the catalogue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) words: Option<u64>,
    /// Whether the stage finds single rows, and without the filters of the facets.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_loose: bool,
    /// For the texts of the stage's tree in which some words get no typos.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) found_words: Vec<FoundWords>,
}

/// Says which words of a text the caller's rows have.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct FoundWords {
    pub(super) stage: usize,
    /// One for each word of the text as it reads without typos.
    pub(super) is_found: Vec<bool>,
}

/// A row gets its best score with a positive vector, unless a negative one is nearer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Queries {
    pub(super) positive: Vec<Packed>,
    pub(super) negative: Vec<Packed>,
}

/// A dense vector or a list of them in the element type of their column, or the indexes and values
/// of a sparse one in turn, or hashes. Numbers are little-endian.
#[derive(Clone, Debug)]
pub(super) struct Packed(pub(super) Bytes);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Work {
    /// Reads the vectors of examples, whatever the filters say.
    Look,
    /// Counts the words.
    Count,
    /// Finds the best rows, or the best groups.
    Find,
    /// Finds the best rows in the groups of the task's rows.
    Refill,
    /// Scores the rows.
    Score,
    /// Reads their vectors.
    Vectors,
    /// Says which groups they are in.
    Group,
    /// Reads their columns.
    Fetch,
    /// Says what the stage makes of one row.
    Judge,
    /// Scores the rows that other inputs of a fusion have, since its depth has cut through a tie. Parts get
    /// it as `Score`.
    Tie,
    /// Finds the first of the rows that the texts match, in the stage's order.
    Order,
    /// Counts the rows that the texts of a tree match.
    Tally,
    /// Counts those of the task's rows that they do not match.
    TallyRows,
    /// Counts the words as they are typed, to see which of them need typos.
    Spell,
    /// Keeps the rows that pass the filters of the facets.
    Sift,
    /// Finds more of the rows that a text matches, to follow the ranked ones. Parts get it as `Find`.
    Rest,
    /// Says which groups the rows that follow are in. Parts get it as `Group`.
    GroupRest,
}

/// Some matches of a tree.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Tally {
    pub(super) total: u64,
    /// For each facet its values with their rows, and how many more it has that cannot be among the first.
    pub(super) facets: Vec<(Vec<(ScalarValue, u64)>, usize)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) groups: Option<TalliedGroups>,
}

/// The groups of those matches, each as a hash of its key. A group may have rows in several parts.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct TalliedGroups {
    pub(super) total: Packed,
    /// For each value of each facet.
    pub(super) facets: Vec<Vec<Packed>>,
}

/// The outcome of a task in one part.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Reply {
    #[serde(with = "StatisticsFields")]
    pub(super) statistics: Statistics,
    pub(super) rows: Vec<Row>,
    /// This and the following only for EXPLAIN.
    pub(super) segments: Vec<StageSegment>,
    pub(super) nanos: u64,
    /// Whether the row passes the stage's filter, if the caller can see it here.
    pub(super) passes: Option<bool>,
    pub(super) summands: Vec<(u32, f64)>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) terms: Terms,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) tallies: Vec<Tally>,
}

/// What the score of a row is made of.
pub(super) type Terms = Vec<(String, Option<f64>)>;

/// The number of a row's segment in a view, and its row there.
pub(super) type Place = (usize, u32);

/// A row that a stage hands up.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Row {
    pub(super) id: RowName,
    bits: u32,
    /// The bits of what the result of a formula has beyond that score. Null has minus infinity.
    #[serde(default, skip_serializing_if = "vicinal_shard::document::is_zero")]
    rest: u64,
    /// The key of its group, once that is asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) key: Option<ScalarValue>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) load: Option<Box<Load>>,
    /// Its segment and its row there, as long as it stays with one view.
    #[serde(skip)]
    pub(super) place: Option<Place>,
    /// The number of the reply that it came in.
    #[serde(skip)]
    pub(super) part: usize,
}

/// What a row carries for one round.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Load {
    /// The bits of the scores that a formula reads.
    Scores(Vec<Option<u32>>),
    Vector(Packed),
    /// Its keys, as bytes that ascend in the order.
    Order(Packed),
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Statistics")]
struct StatisticsFields {
    row_count: u64,
    length_sum: u64,
    word_rows: Vec<u64>,
}

impl Task {
    /// The groups of its rows, which stand group by group.
    pub(super) fn group_keys(&self) -> Vec<Option<ScalarValue>> {
        self.rows.chunk_by(|a, b| a.key == b.key).map(|rows| rows[0].key.clone()).collect()
    }
}

impl Work {
    /// Whether it needs only the segments of the task's rows.
    pub(super) fn is_by_id(self) -> bool {
        self.turn() != 1
    }

    /// What parts are asked to do for it.
    pub(super) fn sent(self) -> Self {
        match self {
            Self::Tie => Self::Score,
            Self::Rest => Self::Find,
            Self::GroupRest => Self::Group,
            Self::Look
            | Self::Count
            | Self::Find
            | Self::Refill
            | Self::Score
            | Self::Vectors
            | Self::Group
            | Self::Fetch
            | Self::Judge
            | Self::Order
            | Self::Tally
            | Self::TallyRows
            | Self::Spell
            | Self::Sift => self,
        }
    }

    /// A round has only works of one turn, the lowest that is due. A part takes the view of a round
    /// either from all its shards or from the ids, and reads all vectors of a round together.
    pub(super) fn turn(self) -> u8 {
        match self {
            Self::Look => 0,
            Self::Spell
            | Self::Count
            | Self::Find
            | Self::Refill
            | Self::Order
            | Self::Tally
            | Self::Rest => 1,
            Self::Score
            | Self::Tie
            | Self::TallyRows
            | Self::Sift
            | Self::Group
            | Self::GroupRest
            | Self::Fetch
            | Self::Judge => 2,
            Self::Vectors => 3,
        }
    }
}

impl Row {
    pub(super) fn new(id: RowName, score: f32, place: Option<Place>) -> Self {
        Self { id, bits: score.to_bits(), rest: 0, key: None, load: None, place, part: 0 }
    }

    pub(super) fn in_group(self, key: Option<ScalarValue>) -> Self {
        Self { key, ..self }
    }

    pub(super) fn score(&self) -> f32 {
        f32::from_bits(self.bits)
    }

    pub(super) fn set_score(&mut self, score: f32) {
        (self.bits, self.rest) = (score.to_bits(), 0);
    }

    /// Gives it the result of a formula. Its score is the nearest finite f32, and the lowest for null.
    #[expect(clippy::cast_possible_truncation, reason = "the rest is kept")]
    pub(super) fn with_result(self, result: Option<f64>) -> Self {
        let result = result.filter(|result| !result.is_nan()).unwrap_or(f64::NEG_INFINITY);
        // Adding zero makes -0.0 the other zero.
        let score = (result as f32).clamp(f32::MIN, f32::MAX) + 0.0;
        Self { bits: score.to_bits(), rest: (result - f64::from(score) + 0.0).to_bits(), ..self }
    }

    pub(super) fn rest(&self) -> f64 {
        f64::from_bits(self.rest)
    }

    pub(super) fn is_null(&self) -> bool {
        self.rest() == f64::NEG_INFINITY
    }

    pub(super) fn ties(&self, other: &Self) -> bool {
        self.score() == other.score() && self.rest == other.rest
    }

    pub(super) fn order_key(&self) -> &[u8] {
        if let Some(Load::Order(key)) = self.load.as_deref() { &key.0 } else { &[] }
    }

    pub(super) fn take_vector(&mut self) -> Option<Packed> {
        if let Load::Vector(vector) = *self.load.take()? { Some(vector) } else { None }
    }
}

impl Packed {
    pub(super) fn of_pairs(pairs: impl Iterator<Item = (u32, f32)>) -> Self {
        let numbers = pairs.flat_map(|(index, value)| [index, value.to_bits()]);
        Self(numbers.flat_map(u32::to_le_bytes).collect())
    }

    pub(super) fn pairs(&self) -> impl Iterator<Item = (u32, f32)> {
        let pairs = self.0.as_chunks::<4>().0.as_chunks::<2>().0.iter();
        pairs.map(|[index, value]| (u32::from_le_bytes(*index), f32::from_le_bytes(*value)))
    }

    pub(super) fn of_hashes(hashes: &[u64]) -> Self {
        Self(hashes.iter().flat_map(|hash| hash.to_le_bytes()).collect())
    }

    pub(super) fn hashes(&self) -> impl Iterator<Item = u64> {
        self.0.as_chunks().0.iter().map(|bytes| u64::from_le_bytes(*bytes))
    }

    pub(super) fn sparse(&self) -> Result<SparseVector> {
        SparseVector::new(self.pairs().collect()).map_err(|error| unfit().caused_by(error))
    }

    pub(super) fn floats(&self, kind: VectorType) -> Result<Vec<f32>> {
        let fits = self.0.len() == kind.row_bytes();
        fits.then(|| vectors::widen(kind.element(), &self.0)).ok_or_else(unfit)
    }

    /// The same with length 1. A vector of zeros stays as it is.
    #[expect(clippy::cast_possible_truncation, reason = "parts of the length are at most 1")]
    pub(super) fn unit(&self, kind: VectorType) -> Result<Vec<f32>> {
        let mut floats = self.floats(kind)?;
        let length = floats.iter().map(|x| f64::from(*x) * f64::from(*x)).sum::<f64>().sqrt();
        if length > 0.0 {
            floats.iter_mut().for_each(|x| *x = (f64::from(*x) / length) as f32);
        }
        Ok(floats)
    }
}

impl Serialize for Packed {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&STANDARD.encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for Packed {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let bytes = STANDARD.decode(String::deserialize(from)?);
        Ok(Self(bytes.map_err(serde::de::Error::custom)?.into()))
    }
}

/// Charges the text while it grows, together with its copy in a message.
pub(super) fn encode(list: &[impl Serialize], memory: &SearchMemory) -> Result<Vec<u8>> {
    let mut bytes = vec![b'['];
    for (at, item) in list.iter().enumerate() {
        let before = bytes.len();
        bytes.extend((at > 0).then_some(b','));
        serde_json::to_writer(&mut bytes, item).expect("numbers, texts and lists are always JSON");
        memory.take(2 * (bytes.len() - before))?;
    }
    bytes.push(b']');
    Ok(bytes)
}

/// Charges a text and what it becomes, before that is built. Most of its objects are rows.
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8], memory: &SearchMemory) -> Result<Vec<T>> {
    let object_count = bytes.iter().filter(|byte| **byte == b'{').count();
    memory.take(2 * bytes.len() + object_count * size_of::<Row>())?;
    let mut from = serde_json::Deserializer::from_slice(bytes);
    let read = from.deserialize_seq(InTime { items: Vec::new(), memory });
    memory.check_time()?;
    read.and_then(|items| from.end().map(|()| items)).map_err(|error| unfit().caused_by(error))
}

/// Reads a list, and looks at the deadline after each item.
struct InTime<'a, T> {
    items: Vec<T>,
    memory: &'a SearchMemory,
}

impl<'de, T: DeserializeOwned> Visitor<'de> for InTime<'_, T> {
    type Value = Vec<T>;

    fn expecting(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut from: A) -> Result<Vec<T>, A::Error> {
        while let Some(item) = from.next_element()? {
            self.memory.check_time().map_err(serde::de::Error::custom)?;
            self.items.push(item);
        }
        Ok(self.items)
    }
}

/// The error for a task or a reply that is not of this search.
pub(super) fn unfit() -> Error {
    Error::unavailable(
        "another node reads this search differently; try again when all run the same release",
    )
}

#[cfg(test)]
mod tests;
