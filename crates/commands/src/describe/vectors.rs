//! Columns with several vectors a row, and models.

use super::short;
use serde_json::{Value, json};
use vicinal_client::proto::{DescribeCollectionResponse, Embedding, Metric, MultiColumn};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(crate) fn multi(described: &DescribeCollectionResponse) -> &[MultiColumn] {
    described.multi.as_ref().map_or(&[], |multi| &multi.columns)
}

fn element_and_metric(column: &MultiColumn) -> (String, &'static str) {
    let metric = if column.metric() == Metric::Cosine { "cosine" } else { "ip" };
    (short(column.element().as_str_name(), "ELEMENT_TYPE_"), metric)
}

/// Its line in the table of columns.
pub(super) fn multi_cells(column: &MultiColumn) -> [String; 3] {
    let (element, metric) = element_and_metric(column);
    let nullable = if column.nullable { ", nullable" } else { "" };
    let kind = format!("multi {element} × {}, {metric}{nullable}", column.dimension);
    [column.name.clone(), kind, "auto".to_owned()]
}

pub(super) fn multi_json(described: &DescribeCollectionResponse) -> Value {
    let column = |of: &MultiColumn| {
        let (element, metric) = element_and_metric(of);
        json!({
            "name": of.name, "dimension": of.dimension, "element": element, "metric": metric,
            "nullable": of.nullable,
        })
    };
    multi(described).iter().map(column).collect()
}

pub(super) fn embed_json(embed: &Embedding) -> Value {
    let mut all = json!({
        "model": embed.model, "from": embed.from, "own_name": embed.own_name,
        "query_prefix": embed.query_prefix(), "row_prefix": embed.row_prefix(),
    });
    if !embed.also_from.is_empty() {
        all["also_from"] = json!(embed.also_from);
    }
    all
}

pub(super) fn print_models(described: &DescribeCollectionResponse) -> Result<(), Failure> {
    let all = described.embeddings.iter().filter_map(|of| Some((&of.column, of.embed.as_ref()?)));
    let all = Vec::from_iter(all);
    if all.is_empty() {
        return Ok(());
    }
    let mut heads = vec!["embedded", "from", "model", "own name"];
    if all.iter().any(|(_, of)| !of.query_prefix().is_empty() || !of.row_prefix().is_empty()) {
        heads.extend(["query prefix", "row prefix"]);
    }
    let mut grid =
        Grid::new(&Vec::from_iter(heads.into_iter().map(|head| (head, Align::Left)))).whole(&[]);
    for (column, embed) in all {
        let from = [std::slice::from_ref(&embed.from), &embed.also_from].concat().join(", ");
        let names = [column, &from, &embed.model, &embed.own_name].map(String::clone);
        let prefixes = [embed.query_prefix(), embed.row_prefix()].map(|of| format!("{of:?}"));
        grid.row(names.into_iter().chain(prefixes));
    }
    output::line("")?;
    grid.print()
}
