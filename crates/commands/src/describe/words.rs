//! Text indexes and sparse columns.

use super::short;
use serde_json::{Value, json};
use vicinal_client::proto::{DescribeCollectionResponse, SparseColumn, TextIndex, TextIndexes};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(super) fn sparse(described: &DescribeCollectionResponse) -> &[SparseColumn] {
    described.sparse.as_ref().map_or(&[], |sparse| &sparse.columns)
}

pub(super) fn element(column: &SparseColumn) -> String {
    short(column.element().as_str_name(), "ELEMENT_TYPE_")
}

pub(super) fn sparse_json(described: &DescribeCollectionResponse) -> Value {
    let column = |of: &SparseColumn| {
        let element = element(of);
        json!({ "name": of.name, "element": element, "nullable": of.nullable })
    };
    sparse(described).iter().map(column).collect()
}

pub(super) fn texts_json(described: &DescribeCollectionResponse) -> Value {
    let texts = described.texts.clone().unwrap_or_default();
    let index = |index: &TextIndex| {
        let columns =
            index.columns.iter().map(|of| json!({ "name": of.name, "weight": of.weight }));
        let mut all = json!({
            "name": index.name,
            "columns": columns.collect::<Vec<_>>(),
            "language": index.language,
            "split": index.split,
            "accents": index.accents,
            "positions": index.positions,
            "k1": index.k1,
            "b": index.b,
            "is_default": is_default(&texts, index),
        });
        index.symbols.iter().for_each(|signs| all["symbols"] = json!(signs));
        index.stop_words.iter().for_each(|of| {
            all["stop_words"] = json!({ "language": of.language, "words": of.words })
        });
        if let Some(synonyms) = &index.synonyms {
            all["synonyms"] = synonyms
                .entries
                .iter()
                .map(|of| json!({ "words": of.words, "also": of.also }))
                .collect();
        }
        all
    };
    texts.indexes.iter().map(index).collect()
}

pub(super) fn print_texts(described: &DescribeCollectionResponse) -> Result<(), Failure> {
    let Some(texts) = described.texts.as_ref().filter(|texts| !texts.indexes.is_empty()) else {
        return Ok(());
    };
    let heads = ["text index", "columns", "language", "split", "accents", "positions", "k1", "b"];
    let mut grid = Grid::new(&heads.map(|head| (head, Align::Left))).whole(&[]);
    for index in &texts.indexes {
        let default =
            if texts.indexes.len() > 1 && is_default(texts, index) { ", default" } else { "" };
        let columns = index.columns.iter().map(|of| match of.weight {
            1 => of.name.clone(),
            weight => format!("{} × {weight}", of.name),
        });
        grid.row([
            format!("{}{default}", index.name),
            columns.collect::<Vec<_>>().join(", "),
            index.language.clone(),
            index.split.clone(),
            index.accents.clone(),
            index.positions().to_string(),
            index.k1().to_string(),
            index.b().to_string(),
        ]);
    }
    output::line("")?;
    grid.print()?;
    for index in &texts.indexes {
        let stop_words =
            index.stop_words.iter().map(|of| match (of.language.as_str(), of.words.len()) {
                ("", count) => format!("{count} stop words"),
                (language, 0) => format!("{language} stop words"),
                (language, count) => format!("{language} stop words and {count} more"),
            });
        let synonyms = index.synonyms.iter().map(|all| format!("{} synonyms", all.entries.len()));
        let all = Vec::from_iter(
            index
                .symbols
                .iter()
                .map(|signs| format!("the symbols {signs}"))
                .chain(stop_words)
                .chain(synonyms),
        );
        if !all.is_empty() {
            output::sentence(output::harmless(&format!(
                "`{}` has {}",
                index.name,
                all.join(", ")
            )))?;
        }
    }
    Ok(())
}

fn is_default(texts: &TextIndexes, index: &TextIndex) -> bool {
    let named = texts.indexes.iter().find(|of| of.name == texts.default_text);
    named.or(texts.indexes.first()) == Some(index)
}
