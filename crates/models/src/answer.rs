//! Reads the body of an answer. No error repeats a part of it.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;
use vicinal_types::limits::{DIM_MAX, MODEL_ELEMENT_BYTES_MAX};

/// Bytes of an answer beside its vectors, and of the part of an error that is read.
pub(crate) const ENVELOPE_BYTES_MAX: usize = 64 * 1024;

/// A vector that a model has made.
pub type Vector = Arc<[f32]>;

/// What an answer must hold.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub(crate) count: usize,
    /// None: any dimension.
    pub(crate) dim: Option<usize>,
    /// For the scores of a reranker: the bytes of the call, whose texts the answer may repeat.
    pub(crate) ranked_bytes: Option<usize>,
}

/// A right answer.
#[derive(Debug)]
pub(crate) struct Answer {
    /// In the order of the texts.
    pub(crate) vectors: Vec<Vector>,
    pub(crate) tokens: u64,
    /// A hash of the name that the answer gives its model.
    pub(crate) model: u64,
}

#[derive(Deserialize)]
struct Body<'a> {
    #[serde(borrow)]
    data: Vec<Item<'a>>,
    #[serde(borrow)]
    usage: Option<&'a RawValue>,
    #[serde(borrow)]
    model: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct Item<'a> {
    /// Some endpoints leave it out, and Gemini's does so where it is 0.
    index: Option<usize>,
    #[serde(borrow)]
    embedding: &'a RawValue,
}

/// Voyage calls the list `data`.
#[derive(Deserialize)]
struct Ranking<'a> {
    #[serde(alias = "data")]
    results: Vec<Ranked>,
    #[serde(borrow)]
    usage: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct Ranked {
    index: usize,
    relevance_score: f32,
}

/// An item of the bare list that text-embeddings-inference answers.
#[derive(Deserialize)]
struct Scored {
    index: usize,
    score: f32,
}

#[derive(Deserialize)]
struct Usage {
    total_tokens: u64,
}

impl Shape {
    /// The bytes that no right answer exceeds.
    pub(crate) fn bytes_max(self) -> usize {
        // An item's other members take as much as a few elements.
        let elements = self.dim.unwrap_or(DIM_MAX as usize) + 8;
        // An escape has up to three times the bytes of its character.
        let repeated = 3 * self.ranked_bytes.unwrap_or(0);
        ENVELOPE_BYTES_MAX + self.count * elements * MODEL_ELEMENT_BYTES_MAX + repeated
    }

    /// Reads an answer, or says what it has instead.
    pub(crate) fn read(self, body: &[u8]) -> Result<Answer, String> {
        if self.ranked_bytes.is_some() {
            return self.read_scores(body);
        }
        let Body { data, usage, model } =
            serde_json::from_slice(body).map_err(|_| "no JSON with a list of embeddings")?;
        if data.len() != self.count {
            return Err(format!("{} vectors for {} texts", data.len(), self.count));
        }
        let mut vectors = vec![None; self.count];
        for (at, Item { index, embedding }) in data.into_iter().enumerate() {
            let place = vectors.get_mut(index.unwrap_or(at)).filter(|place| place.is_none());
            let place = place.ok_or("an index that is repeated or too high")?;
            *place = Some(self.vector(embedding)?);
        }
        let tokens = tokens(usage);
        let model = BuildHasherDefault::<DefaultHasher>::new().hash_one(model.map(RawValue::get));
        Ok(Answer { vectors: vectors.into_iter().flatten().collect(), tokens, model })
    }

    /// Each score is a vector of one element.
    fn read_scores(self, body: &[u8]) -> Result<Answer, String> {
        let Ranking { mut results, usage } = ranking(body)
            .map_err(|_| "no JSON with `results` of `index` and `relevance_score`, nor a list of `index` and `score`")?;
        results.sort_unstable_by_key(|ranked| ranked.index);
        if !results.iter().map(|ranked| ranked.index).eq(0..self.count) {
            return Err(format!(
                "{} scores that are not one for each of {} texts",
                results.len(),
                self.count
            ));
        }
        if !results.iter().all(|ranked| ranked.relevance_score.is_finite()) {
            return Err("a score that is not finite".to_owned());
        }
        let vectors = results.iter().map(|ranked| Vector::from([ranked.relevance_score])).collect();
        Ok(Answer { vectors, tokens: tokens(usage), model: 0 })
    }

    fn vector(self, embedding: &RawValue) -> Result<Vector, String> {
        let json = embedding.get();
        let elements: Option<Vec<f32>> =
            if json.starts_with('"') { unpacked(json) } else { serde_json::from_str(json).ok() };
        let elements = elements.ok_or("an embedding that is neither finite numbers nor base64")?;
        self.checked(elements)
    }

    /// Takes a vector that a column can store, or says what it is instead.
    pub(crate) fn checked(self, elements: Vec<f32>) -> Result<Vector, String> {
        let len = elements.len();
        if let Some(dim) = self.dim.filter(|dim| *dim != len) {
            return Err(format!("a vector of {len} dimensions for a column of {dim}"));
        }
        if !elements.iter().all(|element| element.is_finite()) {
            return Err("a vector with NaN or an infinity".to_owned());
        }
        if elements.iter().all(|element| *element == 0.0) {
            return Err("a vector of zeros".to_owned());
        }
        Ok(elements.into())
    }
}

fn ranking(body: &[u8]) -> serde_json::Result<Ranking<'_>> {
    if !body.trim_ascii_start().starts_with(b"[") {
        return serde_json::from_slice(body);
    }
    let scores: Vec<Scored> = serde_json::from_slice(body)?;
    let ranked = |of: Scored| Ranked { index: of.index, relevance_score: of.score };
    Ok(Ranking { results: scores.into_iter().map(ranked).collect(), usage: None })
}

fn tokens(usage: Option<&RawValue>) -> u64 {
    usage
        .and_then(|usage| serde_json::from_str::<Usage>(usage.get()).ok())
        .map_or(0, |usage| usage.total_tokens)
}

/// The little-endian floats of a JSON string of base64.
fn unpacked(json: &str) -> Option<Vec<f32>> {
    let bytes = BASE64_STANDARD.decode(serde_json::from_str::<String>(json).ok()?).ok()?;
    let (floats, rest) = bytes.as_chunks();
    rest.is_empty().then(|| floats.iter().map(|float| f32::from_le_bytes(*float)).collect())
}

/// The sentence in the body of an error, wherever its provider puts it.
pub(crate) fn sentence(body: &[u8]) -> String {
    let json = error_json(body);
    let places = ["/error/message", "/error", "/message", "/detail", "/detail/0/msg"];
    let found = places.into_iter().find_map(|place| json.pointer(place)?.as_str());
    found.map_or_else(|| String::from_utf8_lossy(body).into_owned(), str::to_owned)
}

/// The wait that Google asks for in the details of an error, as in `"retryDelay": "37.5s"`.
pub(crate) fn retry_delay(body: &[u8]) -> Option<Duration> {
    let json = error_json(body);
    let mut details = json.pointer("/error/details")?.as_array()?.iter();
    let delay = details.find_map(|detail| detail.get("retryDelay")?.as_str())?;
    let delay = Duration::try_from_secs_f64(delay.strip_suffix('s')?.parse().ok()?).ok()?;
    // It is rounded down to whole seconds.
    Some(delay.saturating_add(Duration::from_secs(1)))
}

/// Gemini puts its error into a list.
fn error_json(body: &[u8]) -> Value {
    let mut json = vicinal_types::parse_json(body).unwrap_or_default();
    json.get_mut(0).map(Value::take).unwrap_or(json)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(items: &str) -> Result<Vec<Vec<f32>>, String> {
        let body = format!(r#"{{"data":[{items}],"usage":null}}"#);
        let answer = Shape { count: 2, dim: Some(2), ranked_bytes: None }.read(body.as_bytes())?;
        Ok(answer.vectors.iter().map(|vector| vector.to_vec()).collect())
    }

    #[test]
    fn vectors_come_in_the_order_of_the_texts() {
        for items in [
            r#"{"index":1,"embedding":[3,4]},{"index":0,"embedding":[1.0,2e0]}"#,
            r#"{"embedding":[1,2]},{"index":1,"embedding":[3,4]}"#,
            r#"{"index":null,"embedding":"AACAPwAAAEA="},{"embedding":"AABAQAAAgEA="}"#,
        ] {
            assert_eq!(read(items), Ok(vec![vec![1.0, 2.0], vec![3.0, 4.0]]), "{items}");
        }
    }

    #[test]
    fn nonsense_is_named() {
        for (second, expected) in [
            (r#"{"embedding":[1,2]},{"embedding":[1,2]}"#, "3 vectors for 2 texts"),
            (r#"{"index":0,"embedding":[1,2]}"#, "repeated or too high"),
            (r#"{"index":2,"embedding":[1,2]}"#, "repeated or too high"),
            (r#"{"embedding":[1,2,3]}"#, "3 dimensions for a column of 2"),
            (r#"{"embedding":[1,null]}"#, "neither finite numbers nor base64"),
            (r#"{"embedding":[[1,2]]}"#, "neither finite numbers nor base64"),
            (r#"{"embedding":"AACAPwAAAA=="}"#, "neither finite numbers nor base64"),
            (r#"{"embedding":"AACAPwAAwH8="}"#, "NaN"),
            (r#"{"embedding":[1,NaN]}"#, "no JSON"),
            (r#"{"embedding":[0,0]}"#, "zeros"),
        ] {
            let error = read(&format!(r#"{{"embedding":[1,2]}},{second}"#)).expect_err(second);
            assert!(error.contains(expected), "{second}: {error}");
        }
        assert!(read(r#"{"embedding":[1,2]},{"embedding":[1,1e39]}"#).is_err());
    }

    #[test]
    fn the_sentence_of_each_provider_is_found() {
        for body in [
            r#"{"error":{"message":"no","type":"x"}}"#,
            r#"{"error":"no","error_type":"Validation"}"#,
            r#"{"object":"error","message":"no"}"#,
            r#"{"detail":[{"msg":"no"}]}"#,
            r#"[{"error":{"code":400,"message":"no"}}]"#,
            "no",
        ] {
            assert_eq!(sentence(body.as_bytes()), "no");
        }
    }
}
