//! Flags and flag values that several commands share.

use crate::failure::Failure;
use std::ops::RangeInclusive;
use std::time::Duration;
use vicinal_client::proto::{self, CollectionSpec, IdType};
use vicinal_client::{Effort, ElementType, Metric, Moment};

/// How hard to search. At most one of the three flags is allowed.
#[derive(Clone, Copy, Debug, clap::Args)]
#[group(multiple = false)]
pub struct EffortArgs {
    /// Number of candidates that indexes keep while searching.
    #[arg(long, value_name = "N")]
    pub effort: Option<u32>,

    /// Target mean recall, from which the server chooses the effort. Default: the column's declared
    /// recall, or 0.95.
    #[arg(long, value_name = "RECALL")]
    pub min_recall: Option<f32>,

    /// Compare with every row.
    #[arg(long)]
    pub exact: bool,
}

/// How reads use the replicas of a cluster.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct ReplicaArgs {
    /// In a cluster, how fresh the answer must be. Default: strong.
    #[arg(long, value_name = "LEVEL")]
    consistency: Option<Consistency>,

    /// See at least the writes that printed this `session` in their JSON. It implies
    /// `--consistency session`.
    #[arg(long, value_name = "SHARD:INDEX,…", value_delimiter = ',', value_parser = parse_position)]
    session: Vec<proto::Position>,

    /// In a cluster, how to choose among replicas. Default: the servers' `cluster.balance`.
    #[arg(long, value_name = "POLICY")]
    balance: Option<Balance>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Consistency {
    Strong,
    Session,
    Bounded,
    Eventual,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Balance {
    Least,
    #[value(name = "round_robin", alias = "round-robin")]
    RoundRobin,
    Hash,
}

impl ReplicaArgs {
    /// The options of a read with these flags.
    pub fn options(&self) -> proto::ReadOptions {
        let mut options =
            proto::ReadOptions { session: self.session.clone(), ..Default::default() };
        options.set_consistency(match self.consistency {
            None if self.session.is_empty() => proto::Consistency::Unspecified,
            None | Some(Consistency::Session) => proto::Consistency::Session,
            Some(Consistency::Strong) => proto::Consistency::Strong,
            Some(Consistency::Bounded) => proto::Consistency::Bounded,
            Some(Consistency::Eventual) => proto::Consistency::Eventual,
        });
        options.set_balance(match self.balance {
            None => proto::Balance::Unspecified,
            Some(Balance::Least) => proto::Balance::Least,
            Some(Balance::RoundRobin) => proto::Balance::RoundRobin,
            Some(Balance::Hash) => proto::Balance::Hash,
        });
        options
    }
}

/// Positions as `--session` takes them.
pub fn session_text(positions: &[proto::Position]) -> String {
    let texts: Vec<_> = positions.iter().map(|at| format!("{}:{}", at.shard, at.index)).collect();
    texts.join(",")
}

/// Parses a position like `1:57`.
pub fn parse_position(text: &str) -> Result<proto::Position, &'static str> {
    let position = text.split_once(':').and_then(|(shard, index)| {
        Some(proto::Position { shard: shard.parse().ok()?, index: index.parse().ok()? })
    });
    position.ok_or("write two numbers like 1:57, as a write prints them with --json")
}

/// Writes of one shard that follow each other in its log.
#[derive(Clone, Debug)]
pub struct Writes {
    shard: u64,
    indexes: RangeInclusive<u64>,
}

/// A range names at most so many writes.
const RANGE_WRITES_MAX: u64 = 100_000;

impl Writes {
    /// Their positions.
    pub fn positions(&self) -> impl Iterator<Item = proto::Position> + use<> {
        let shard = self.shard;
        self.indexes.clone().map(move |index| proto::Position { shard, index })
    }
}

/// Parses a position like `1:57`, or a range like `1:57-60`.
pub fn parse_writes(text: &str) -> Result<Writes, &'static str> {
    let (first, last) = text.split_once('-').map_or((text, None), |(of, last)| (of, Some(last)));
    let proto::Position { shard, index } = parse_position(first)?;
    let last = last.map_or(Some(index), |last| last.parse().ok());
    let last = last.filter(|last| last.checked_sub(index).is_some_and(|of| of < RANGE_WRITES_MAX));
    let last = last.ok_or("write a range like 1:57-60, of at most 100,000 writes")?;
    Ok(Writes { shard, indexes: index..=last })
}

/// Positions as `undo --write` takes them, with ranges for three or more.
pub fn writes_text(positions: &[proto::Position]) -> String {
    let mut sorted = positions.to_vec();
    sorted.sort_by_key(|at| (at.shard, at.index));
    let runs = sorted.chunk_by(|a, b| a.shard == b.shard && a.index + 1 == b.index);
    let short =
        runs.flat_map(|run| run.chunks(usize::try_from(RANGE_WRITES_MAX).unwrap_or(usize::MAX)));
    let text = |run: &[proto::Position]| match run {
        [first, _, .., last] => format!("{}:{}-{}", first.shard, first.index, last.index),
        _ => session_text(run),
    };
    Vec::from_iter(short.map(text)).join(",")
}

impl EffortArgs {
    /// The effort given by the flags, if any.
    pub fn effort(self) -> Option<Effort> {
        match (self.effort, self.min_recall) {
            (Some(effort), _) => Some(Effort::Candidates(effort as usize)),
            (None, Some(recall)) => Some(Effort::MinRecall(recall)),
            (None, None) => self.exact.then_some(Effort::Exact),
        }
    }
}

/// The vector column of that name, or the default if the name is empty.
pub fn vector_column<'a>(spec: &'a CollectionSpec, name: &str) -> Result<&'a str, Failure> {
    let found = match (name, &spec.vectors[..]) {
        (_, []) => return Err(no_dense_vectors(&spec.name)),
        ("", _) => vicinal_client::default_vector(spec),
        (name, columns) => columns.iter().find(|column| column.name == name),
    };
    found.map(|column| column.name.as_str()).ok_or_else(|| {
        let names: Vec<_> = spec.vectors.iter().map(|column| column.name.as_str()).collect();
        let (name, names) = (&spec.name, names.join("`, `"));
        Failure::new(format!("say --vector-column: collection `{name}` has `{names}`"))
    })
}

/// The failure of a command that works on dense vectors only.
pub fn no_dense_vectors(collection: &str) -> Failure {
    Failure::new(format!(
        "this needs dense vectors, and collection `{collection}` has none; `vicinal search` with --text or --sparse searches it"
    ))
}

/// A metric by its name here or in other databases, in any letter case.
pub fn parse_metric(text: &str) -> Result<Metric, String> {
    match text.to_ascii_lowercase().replace(['_', '-', ' '], "").as_str() {
        "l2" | "euclid" | "euclidean" => Ok(Metric::L2),
        "ip" | "dot" | "dotproduct" | "innerproduct" => Ok(Metric::InnerProduct),
        "cosine" | "cos" | "angular" => Ok(Metric::Cosine),
        "hamming" => Ok(Metric::Hamming),
        "jaccard" => Ok(Metric::Jaccard),
        _ => Err("it is l2, ip, cosine, hamming or jaccard".to_owned()),
    }
}

/// An element type by its name here or in NumPy, in any letter case.
pub fn parse_element(text: &str) -> Result<ElementType, String> {
    match text.trim().to_ascii_lowercase().as_str() {
        "f32" | "fp32" | "float32" | "float" => Ok(ElementType::F32),
        "f16" | "fp16" | "float16" | "half" => Ok(ElementType::F16),
        "bf16" | "bfloat16" => Ok(ElementType::Bf16),
        "i8" | "int8" => Ok(ElementType::I8),
        "u8" | "uint8" => Ok(ElementType::U8),
        "binary" | "bit" => Ok(ElementType::Binary),
        _ => Err("it is f32, f16, bf16, i8, u8 or binary".to_owned()),
    }
}

/// One name of a list like `title, price`.
pub fn parse_name(text: &str) -> Result<String, std::convert::Infallible> {
    Ok(text.trim().to_owned())
}

/// Cuts arguments like `101,102` and `[101, 102]` into single ids.
///
/// A string id may itself hold commas and spaces, so only lists of uuids are cut.
pub fn split_ids(arguments: &[String], spec: &CollectionSpec) -> Vec<String> {
    let is_uuid = |id: &&str| {
        id.len() == 36 && id.chars().all(|letter| letter == '-' || letter.is_ascii_hexdigit())
    };
    let mut ids = Vec::new();
    for argument in arguments {
        let parts =
            argument.split(|letter: char| ",;[]".contains(letter) || letter.is_whitespace());
        let parts: Vec<_> = parts.filter(|part| !part.is_empty()).collect();
        if spec.id_type() != IdType::String || parts.len() > 1 && parts.iter().all(is_uuid) {
            ids.extend(parts.into_iter().map(String::from));
        } else {
            ids.push(argument.clone());
        }
    }
    // An update without ids would mean all rows.
    if ids.is_empty() { arguments.to_vec() } else { ids }
}

/// Parses a duration into milliseconds.
pub fn millis(text: &str) -> Result<u32, &'static str> {
    let number = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let factor = match &text[number.len()..] {
        "ms" => 1,
        "s" => 1_000,
        "min" => 60_000,
        _ => 0,
    };
    let millis = number.parse().ok().and_then(|number: u32| number.checked_mul(factor));
    millis.filter(|millis| *millis > 0).ok_or("write a whole number of ms, s or min: 50ms")
}

/// Parses a length of time into seconds.
pub fn seconds(text: &str) -> Result<u32, &'static str> {
    let text = text.trim().to_ascii_lowercase();
    let number = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let factor = match &text[number.len()..] {
        "s" | "sec" | "secs" | "second" | "seconds" => 1,
        "m" | "min" | "mins" | "minute" | "minutes" => 60,
        "h" | "hour" | "hours" => 3_600,
        "d" | "day" | "days" => 86_400,
        _ => 0,
    };
    let seconds = number.trim().parse().ok().and_then(|number: u32| number.checked_mul(factor));
    seconds.filter(|seconds| *seconds > 0).ok_or("write a whole number of s, min, h or d: 10min")
}

/// Parses a time before now, or a timestamp. One without a zone is in UTC.
pub fn parse_moment(text: &str) -> Result<Moment, String> {
    if let Ok(seconds) = seconds(text.trim().trim_end_matches("ago")) {
        return Ok(Moment::Ago(Duration::from_secs(seconds.into())));
    }
    let wrong = |error| format!("{error}; a time before now is written 20min, 2h or 1d");
    vicinal_filter::parse_timestamp(text).map(Moment::At).map_err(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_is_read_as_people_type_it() {
        assert_eq!(
            ["90s", "10 Min", "5m", "1H", "1d"].map(seconds),
            [90, 600, 300, 3_600, 86_400].map(Ok)
        );
        for wrong in ["10", "0s", "1.5h", "-1s", "h", "99999d"] {
            assert!(seconds(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_time_has_a_unit() {
        assert_eq!((millis("50ms"), millis("2s"), millis("1min")), (Ok(50), Ok(2_000), Ok(60_000)));
        for wrong in ["50", "0s", "-1s", "1.5s", "ms", "", "2 s", "3h", "99999min", "5µs"] {
            assert!(millis(wrong).is_err(), "{wrong}");
        }
    }
}
