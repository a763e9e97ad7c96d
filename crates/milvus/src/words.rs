//! The words that a text index makes of texts, for searches, filters and `RunAnalyzer`.

use crate::analyzer::Sieve;
use crate::context::Context;
use crate::failure::{Failure, Outcome};
use crate::proto::milvus::{
    AnalyzerResult, AnalyzerToken, RunAnalyzerRequest, RunAnalyzerResponse,
};
use crate::view::View;
use crate::{analyzer, pairs};
use std::collections::HashMap;
use vicinal_text::{Accents, Analyser, Query, Split};
use vicinal_types::limits::{QUERY_TEXT_BYTES_MAX, QUERY_WORDS_MAX};

/// Bytes of the texts of one request. They are analysed on the thread that received them.
const TEXTS_BYTES_MAX: usize = 1024 * 1024;

/// Texts of one request.
const TEXTS_MAX: usize = 65_536;

/// Bytes of a question or of a text to match: some three hundred pages.
const QUESTION_BYTES_MAX: usize = 1024 * 1024;

/// So many words always fit a query, although a pair of characters counts as three.
const PORTION_WORDS: usize = QUERY_WORDS_MAX / 4;

/// Bytes of such a word. An index keeps far fewer.
const WRITTEN_BYTES_MAX: usize = QUERY_TEXT_BYTES_MAX / PORTION_WORDS - 1;

/// One of the different words of a text.
pub(crate) struct Counted<'a> {
    pub(crate) normal: String,
    /// As the text has it first.
    pub(crate) written: &'a str,
    pub(crate) count: usize,
}

pub(crate) async fn run_analyzer(
    cx: &Context,
    request: RunAnalyzerRequest,
) -> Outcome<RunAnalyzerResponse> {
    let (count, bytes) = (
        request.placeholder.len(),
        request.placeholder.iter().map(|text| text.len()).sum::<usize>(),
    );
    if count > TEXTS_MAX || bytes > TEXTS_BYTES_MAX {
        return Err(Failure::invalid(format!(
            "{count} texts of {bytes} bytes are more than the {TEXTS_MAX} texts or {TEXTS_BYTES_MAX} bytes of one request"
        )));
    }
    if !request.analyzer_names.is_empty() {
        return Err(Failure::unimplemented("several analyzers for one field"));
    }
    let (analyser, sieve) = if request.collection_name.is_empty() {
        (of_params(&request.analyzer_params)?, Sieve::new(&request.analyzer_params))
    } else {
        let parse = |view: &View| of_field(view, &request.field_name);
        cx.parse_by_view(&request.db_name, &request.collection_name, parse).await?.1
    };
    let result = |text| {
        let text = str::from_utf8(text).map_err(|_| Failure::invalid("a text is no UTF-8"))?;
        Ok(AnalyzerResult { tokens: tokens(analyser, &sieve, text, &request) })
    };
    let results = request.placeholder.iter().map(|text| result(text)).collect::<Outcome<_>>()?;
    Ok(RunAnalyzerResponse { status: None, results })
}

/// The analyser of a text index.
pub(crate) fn of_index(view: &View, name: &str) -> Outcome<Analyser> {
    let index = view.collection.spec.schema.text_index(name)?;
    Analyser::of(index).map_err(Failure::invalid)
}

pub(crate) fn check_length(text: &str) -> Result<(), String> {
    match text.len() {
        ..=QUESTION_BYTES_MAX => Ok(()),
        len => Err(format!("the text has {len} bytes, and may have {QUESTION_BYTES_MAX}")),
    }
}

/// Whether one query takes the text.
pub(crate) fn fits(analyser: Analyser, text: &str) -> bool {
    text.len() <= QUERY_WORDS_MAX || Query::plain(analyser, text).is_ok()
}

/// The different words of a text, in their order.
pub(crate) fn different(analyser: Analyser, text: &str) -> Vec<Counted<'_>> {
    let (mut places, mut all) = (HashMap::new(), Vec::new());
    analyser.each_word(text, &mut |word| {
        if word.is_extra {
            return;
        }
        let at = *places.entry(word.text.to_owned()).or_insert(all.len());
        if at == all.len() {
            let written = &text[word.bytes];
            let written = &written[..written.floor_char_boundary(WRITTEN_BYTES_MAX)];
            all.push(Counted { normal: word.text.to_owned(), written, count: 0 });
        }
        all[at].count += 1;
    });
    all
}

/// Texts that have all these words between them, and that each fit a query.
pub(crate) fn portions(all: &[Counted<'_>]) -> Vec<String> {
    all.chunks(PORTION_WORDS)
        .map(|some| Vec::from_iter(some.iter().map(|word| word.written)).join(" "))
        .collect()
}

fn of_field(view: &View, name: &str) -> Outcome<(Analyser, Sieve)> {
    let field =
        view.field(name).ok_or_else(|| Failure::invalid(format!("field {name} not exist")))?;
    let params = &field.schema.type_params;
    let analyser = match &field.text_index {
        Some(index) => of_index(view, index),
        None if pairs::is_set(params, "enable_analyzer") => {
            of_params(pairs::get(params, "analyzer_params").unwrap_or_default())
        }
        None => {
            Err(Failure::invalid(format!("analyzer not exist: field {name} does not enable one")))
        }
    };
    Ok((analyser?, field.sieve.clone()))
}

fn of_params(analyzer_params: &str) -> Outcome<Analyser> {
    let index = analyzer::text_index("", analyzer_params)?;
    let language = Some(&index.language).filter(|name| !name.is_empty()).map(|name| name.parse());
    Ok(Analyser {
        language: language.transpose().map_err(Failure::invalid)?.unwrap_or_default(),
        split: if index.split == "code" { Split::Code } else { Split::Words },
        accents: if index.accents == "keep" { Accents::Keep } else { Accents::Fold },
        ..Analyser::default()
    })
}

fn tokens(
    analyser: Analyser,
    sieve: &Sieve,
    text: &str,
    request: &RunAnalyzerRequest,
) -> Vec<AnalyzerToken> {
    let mut tokens = Vec::new();
    analyser.each_word(text, &mut |word| {
        if sieve.drops(&word) {
            return;
        }
        let mut token = AnalyzerToken { token: word.text.to_owned(), ..Default::default() };
        if request.with_detail {
            (token.start_offset, token.end_offset) =
                (word.bytes.start as i64, word.bytes.end as i64);
            (token.position, token.position_length) = (word.position.into(), 1);
        }
        if request.with_hash {
            // This is the word's index in the sparse vectors that Milvus makes.
            let start = &word.text.as_bytes()[..word.text.len().min(100)];
            token.hash = crc32fast::hash(start) % u32::MAX;
        }
        tokens.push(token);
    });
    tokens
}
