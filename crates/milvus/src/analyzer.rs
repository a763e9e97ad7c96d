//! Milvus' analyzers, as the text index that comes nearest.
//!
//! Ours always cuts at word boundaries, folds case and keeps stop words. An analyzer decides the
//! language of the stems, and whether accents count. A [`Sieve`] takes the words that it drops out of
//! queries, and names a part that has no effect.

use crate::failure::{Failure, Outcome};
use serde_json::{Value, json};
use std::collections::HashSet;
use vicinal_api::v1;
use vicinal_text::{Analyser, Language, Word};

const TOKENIZERS: [&str; 7] =
    ["standard", "whitespace", "jieba", "lindera", "icu", "language_identifier", "thai"];

const FILTERS: [&str; 13] = [
    "lowercase",
    "asciifolding",
    "alphanumonly",
    "cnalphanumonly",
    "cncharonly",
    "removepunct",
    "stemmer",
    "stop",
    "length",
    "decompounder",
    "regex",
    "arabic_normalization",
    "decimaldigit",
];

/// The list `_english_`, which is that of Lucene.
const ENGLISH: &str =
    "a an and are as at be but by for if in into is it no not of on or such that the
    their then there these they this to was will with";

/// The words that an analyzer drops. Our index keeps them, so queries must not ask for them.
#[derive(Clone, Default)]
pub(crate) struct Sieve {
    /// For words before the stemmer, and for their stems.
    meshes: [Mesh; 2],
    /// A part of the analyzer by which Milvus would match other rows than we do.
    pub(crate) unheeded: Option<String>,
}

#[derive(Clone, Default, PartialEq)]
struct Mesh {
    stop_words: HashSet<String>,
    bytes_max: Option<u64>,
    needs_ascii: bool,
}

impl Sieve {
    /// That of parameters that [`text_index`] has accepted.
    pub(crate) fn new(analyzer_params: &str) -> Self {
        let params = vicinal_types::parse_json(analyzer_params).unwrap_or_default();
        let stop = |words: &Value| json!({ "type": "stop", "stop_words": words });
        let (mut sieve, own) = (Self::default(), stop(&params["stop_words"]));
        let is_custom = params.get("tokenizer").or(params.get("filter")).is_some();
        let filters = match params["type"].as_str() {
            None if is_custom => params["filter"].clone(),
            None | Some("standard") => json!(["lowercase", own]),
            Some("english") => json!(["lowercase", "stemmer", stop(&json!("_english_")), own]),
            Some(kind) => {
                sieve.note(format!("the analyzer `{kind}`"));
                json!([own])
            }
        };
        if let Some(kind) = params.get("tokenizer").map(kind_of).filter(|kind| kind != "standard") {
            sieve.note(format!("the tokenizer `{kind}`"));
        }
        let (mut is_lower, mut at) = (false, 0);
        for filter in filters.as_array().into_iter().flatten() {
            match kind_of(filter).as_str() {
                "lowercase" => is_lower = true,
                kind @ ("stemmer" | "stop") if !is_lower && sieve.unheeded.is_none() => {
                    sieve.note(format!("the filter `{kind}` without `lowercase` before it"))
                }
                "stemmer" | "asciifolding" => at = 1,
                "stop" => sieve.add_stop_words(at, &filter["stop_words"]),
                "length" => sieve.meshes[at].bytes_max = filter["max"].as_u64(),
                "alphanumonly" => sieve.meshes[at].needs_ascii = true,
                "removepunct" => {}
                kind => sieve.note(format!("the filter `{kind}`")),
            }
        }
        if !is_lower {
            sieve.note("an analyzer without the filter `lowercase`".to_owned());
        }
        sieve
    }

    pub(crate) fn drops(&self, word: &Word<'_>) -> bool {
        !word.is_extra
            && self.meshes.iter().zip([word.folded, word.text]).any(|(mesh, form)| {
                mesh.stop_words.contains(form)
                    || mesh.bytes_max.is_some_and(|max| form.len() as u64 > max)
                    || mesh.needs_ascii && !form.is_ascii()
            })
    }

    /// A text without the words that are dropped.
    pub(crate) fn sifted(&self, analyser: Analyser, text: &str) -> String {
        let (mut kept, mut from) = (String::new(), 0);
        if self.meshes.iter().any(|mesh| *mesh != Mesh::default()) {
            analyser.each_word(text, &mut |word| {
                if self.drops(&word) {
                    // Pairs of characters overlap.
                    kept.extend([&text[from..word.bytes.start.max(from)], " "]);
                    from = word.bytes.end.max(from);
                }
            });
        }
        kept + &text[from..]
    }

    fn add_stop_words(&mut self, at: usize, words: &Value) {
        let words = words.as_array().map_or(std::slice::from_ref(words), Vec::as_slice);
        for word in words.iter().filter_map(Value::as_str) {
            let known = &mut self.meshes[at].stop_words;
            match word.strip_prefix('_').and_then(|rest| rest.strip_suffix('_')) {
                Some("english") => known.extend(ENGLISH.split_whitespace().map(str::to_owned)),
                Some(_) => self.note(format!("the stop words `{word}`")),
                None => _ = known.insert(word.to_owned()),
            }
        }
    }

    fn note(&mut self, part: String) {
        self.unheeded.get_or_insert(part);
    }
}

/// The index of the column `name`, for the JSON of a field's `analyzer_params`.
pub(crate) fn text_index(name: &str, analyzer_params: &str) -> Outcome<v1::TextIndex> {
    let params = match analyzer_params.trim() {
        "" => Value::Null,
        text => vicinal_types::parse_json(text).map_err(|error| wrong(error.to_string()))?,
    };
    if !params.is_object() && !params.is_null() {
        return Err(wrong("its parameters must be a JSON object".to_owned()));
    }
    let mut index = v1::TextIndex {
        name: name.to_owned(),
        columns: vec![v1::TextColumn { name: name.to_owned(), weight: 1 }],
        accents: "keep".to_owned(),
        ..Default::default()
    };
    if let Some(kind) = params.get("type") {
        match kind.as_str() {
            Some("standard" | "chinese" | "thai") => {}
            Some(language @ ("english" | "arabic")) => index.language = stems(language)?,
            _ => return Err(wrong(format!("unknown build-in analyzer type: {}", plain(kind)))),
        }
        return Ok(index);
    }
    if let Some(tokenizer) = params.get("tokenizer").map(kind_of)
        && !TOKENIZERS.contains(&tokenizer.as_str())
    {
        return Err(wrong(format!("unsupported tokenizer: {tokenizer}")));
    }
    let filters = &params["filter"];
    if !filters.is_array() && !filters.is_null() {
        return Err(wrong("`filter` must be a list".to_owned()));
    }
    for filter in filters.as_array().into_iter().flatten() {
        match kind_of(filter).as_str() {
            "asciifolding" => index.accents = "fold".to_owned(),
            "stemmer" => index.language = stems(&plain(&filter["language"]))?,
            kind if FILTERS.contains(&kind) => {}
            kind => return Err(wrong(format!("unsupport filter type: {kind}"))),
        }
    }
    Ok(index)
}

/// A part is given by its name, or as an object with a `type`.
fn kind_of(part: &Value) -> String {
    plain(part.get("type").unwrap_or(part))
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn stems(language: &str) -> Outcome<String> {
    let known = language.parse::<Language>().map_err(|error| wrong(error.to_string()))?;
    Ok(known.name().to_owned())
}

fn wrong(what: String) -> Failure {
    Failure::invalid(format!("create analyzer failed: {what}"))
}
