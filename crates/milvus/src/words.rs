//! `RunAnalyzer`: the words that a text index makes of some texts.

use crate::context::Context;
use crate::failure::{Failure, Outcome};
use crate::proto::milvus::{
    AnalyzerResult, AnalyzerToken, RunAnalyzerRequest, RunAnalyzerResponse,
};
use crate::view::View;
use crate::{analyzer, pairs};
use vicinal_text::{Accents, Analyser, Split};

/// Bytes of the texts of one request. They are analysed on the thread that received them.
const TEXTS_BYTES_MAX: usize = 1024 * 1024;

/// Texts of one request.
const TEXTS_MAX: usize = 65_536;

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
    let analyser = if request.collection_name.is_empty() {
        of_params(&request.analyzer_params)?
    } else {
        let parse = |view: &View| of_field(view, &request.field_name);
        cx.parse_by_view(&request.db_name, &request.collection_name, parse).await?.1
    };
    let result = |text| {
        let text = str::from_utf8(text).map_err(|_| Failure::invalid("a text is no UTF-8"))?;
        Ok(AnalyzerResult { tokens: tokens(analyser, text, &request) })
    };
    let results = request.placeholder.iter().map(|text| result(text)).collect::<Outcome<_>>()?;
    Ok(RunAnalyzerResponse { status: None, results })
}

/// The analyser of a text index.
pub(crate) fn of_index(view: &View, name: &str) -> Outcome<Analyser> {
    let index = view.collection.spec.schema.text_index(name)?;
    Analyser::of(index).map_err(Failure::invalid)
}

fn of_field(view: &View, name: &str) -> Outcome<Analyser> {
    let field =
        view.field(name).ok_or_else(|| Failure::invalid(format!("field {name} not exist")))?;
    let params = &field.schema.type_params;
    match &field.text_index {
        Some(index) => of_index(view, index),
        None if pairs::is_set(params, "enable_analyzer") => {
            of_params(pairs::get(params, "analyzer_params").unwrap_or_default())
        }
        None => {
            Err(Failure::invalid(format!("analyzer not exist: field {name} does not enable one")))
        }
    }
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

fn tokens(analyser: Analyser, text: &str, request: &RunAnalyzerRequest) -> Vec<AnalyzerToken> {
    let mut tokens = Vec::new();
    analyser.each_word(text, &mut |word| {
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
