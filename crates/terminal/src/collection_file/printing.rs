//! A collection's declaration as the YAML that `vicinal apply` reads.

use super::index_section;
use crate::failure::Failure;
use crate::scaling;
use vicinal_api::v1;
use vicinal_client::{
    Export, ScalarValue, column_index, default_value, embedding, proto, scalar_type, vector_type,
};
use vicinal_filter::print_timestamp;
use vicinal_types::Scaling;

/// Prints every setting, so that the defaults of another server change nothing. The tier `near`
/// is left out.
pub fn yaml(export: &Export) -> Result<String, Failure> {
    let (spec, tiering) = (export.spec(), export.tiering());
    let id = if spec.id_type() == proto::IdType::String { "string" } else { "int64" };
    let mut text = format!("collection: {}\nid: {id}\n", quoted(&spec.name));
    // Earlier releases do not know these keys, and can read the declaration without them.
    if spec.shards > 1 {
        text += &format!("shards: {}\n", spec.shards);
    }
    text += &scaling_keys(export.scaling());
    for (key, count) in [("replicas", spec.replicas), ("readers", spec.readers)] {
        if count > 0 {
            text += &format!("{key}: {count}\n");
        }
    }
    if tiering.tier() == proto::Tier::Far {
        text += "tier: far\n";
    }
    if tiering.tier() == proto::Tier::Far || tiering.far_above_bytes > 0 {
        text += &format!("far_above_bytes: {}\n", tiering.far_above_bytes);
    }
    if spec.vectors.len() + export.sparse().len() + export.multi().len() > 0 {
        text += "vectors:\n";
    }
    let whole = v1::CollectionSpec::from(export.declaration());
    for (column, declared) in spec.vectors.iter().zip(&whole.vectors) {
        text += &vector_entry(column, declared, export)?;
    }
    text.extend(export.sparse().iter().map(sparse_entry));
    text.extend(export.multi().iter().map(multi_entry));
    if !spec.default_vector.is_empty() {
        text += &format!("default_vector: {}\n", quoted(&spec.default_vector));
    }
    if !spec.columns.is_empty() {
        text += "columns:\n";
    }
    for column in &spec.columns {
        text += &column_entry(column)?;
        if tiering.far_columns.contains(&column.name) {
            text += "    far: true\n";
        }
    }
    text += &texts_section(export.texts());
    if let Some(ttl) = &spec.ttl {
        text += &format!("ttl:\n  column: {}\n", quoted(&ttl.column));
    }
    if let Some(proto::SegmentLimits { max_rows, max_bytes, max_interval_s }) = spec.segments {
        text += &format!(
            "segments:\n  max_rows: {max_rows}\n  max_bytes: {max_bytes}\n  max_interval_s: {max_interval_s}\n"
        );
    }
    Ok(text)
}

/// Those that are not the default, which is the same on every server.
fn scaling_keys(declared: &proto::Scaling) -> String {
    let key = scaling::shard_key(declared).map(|key| format!("shard_key: {}\n", quoted(key)));
    let lines = |of: Scaling| {
        [
            format!("auto_split: {}\n", of.auto_split),
            format!("split_above_bytes: {}\n", of.split_above_bytes),
            format!("replication: {}\n", of.replication),
            format!("sync_wait_ms: {}\n", of.sync_wait_ms),
            format!("sync_strict: {}\n", of.sync_strict),
        ]
    };
    let defaults = lines(Scaling::default());
    let others = lines(scaling::settings(declared)).into_iter().filter(|of| !defaults.contains(of));
    key.into_iter().chain(others).collect()
}

fn vector_entry(
    column: &proto::VectorColumn,
    declared: &v1::VectorColumn,
    export: &Export,
) -> Result<String, Failure> {
    let kind = vector_type(column)?;
    let mut text = format!("  - name: {}\n    dimension: {}\n", quoted(&column.name), kind.dim());
    text += &format!("    element: {}\n    metric: {}\n", kind.element(), kind.metric());
    if column.nullable {
        text += "    nullable: true\n";
    }
    if declared.any_metric() {
        text += "    any_metric: true\n";
    }
    text.extend(embedding(export.embeddings(), &column.name).map(embed_section));
    text += "    index:\n";
    let index = index_section::of_column(column, export.index_dimensions())?;
    // Earlier releases do not know `dimensions`.
    let is_printed = |(key, _): &(&str, String)| *key != "dimensions" || index.dimensions > 0;
    for (key, value) in index.fields().into_iter().filter(is_printed) {
        text += &format!("      {key}: {value}\n");
    }
    Ok(text)
}

fn embed_section(embed: &proto::Embedding) -> String {
    let sources = [std::slice::from_ref(&embed.from), &embed.also_from].concat();
    let keys = [
        ("model", quoted(&embed.model)),
        ("from", if let [only] = &sources[..] { quoted(only) } else { listed(&sources) }),
        ("own_name", quoted(&embed.own_name)),
        ("query_prefix", quoted(embed.query_prefix())),
        ("row_prefix", quoted(embed.row_prefix())),
    ];
    let lines = keys.map(|(key, value)| format!("      {key}: {value}\n"));
    format!("    embed:\n{}", lines.concat())
}

/// JSON is YAML too.
fn listed(words: &[String]) -> String {
    serde_json::Value::from(words).to_string()
}

fn word_lists(index: &proto::TextIndex) -> String {
    let mut text = String::from_iter(
        index.symbols.iter().map(|signs| format!("    symbols: {}\n", quoted(signs))),
    );
    text.extend(index.stop_words.iter().map(|of| match (of.language.as_str(), &of.words[..]) {
        ("", words) => format!("    stop_words: {}\n", listed(words)),
        (language, []) => format!("    stop_words: {language}\n"),
        (language, words) => format!("    stop_words: {{ {language}: {} }}\n", listed(words)),
    }));
    if let Some(all) = &index.synonyms {
        text += "    synonyms:\n";
        for proto::Synonym { words, also, .. } in &all.entries {
            text.extend((words.len() > 1).then(|| format!("      - {}\n", listed(words))));
            let ways = words.iter().filter(|_| !also.is_empty());
            text.extend(ways.map(|word| {
                format!("      - {{ {}: {} }}\n", serde_json::Value::from(&**word), listed(also))
            }));
        }
    }
    text
}

fn multi_entry(column: &proto::MultiColumn) -> String {
    let element = if column.element() == proto::ElementType::F16 { "f16" } else { "f32" };
    let metric = if column.metric() == proto::Metric::Cosine { "cosine" } else { "ip" };
    let nullable = if column.nullable { "    nullable: true\n" } else { "" };
    format!(
        "  - name: {}\n    multi: true\n    dimension: {}\n    element: {element}\n    metric: {metric}\n{nullable}",
        quoted(&column.name),
        column.dimension
    )
}

fn sparse_entry(column: &proto::SparseColumn) -> String {
    let element = if column.element() == proto::ElementType::F16 { "f16" } else { "f32" };
    let nullable = if column.nullable { "    nullable: true\n" } else { "" };
    format!(
        "  - name: {}\n    sparse: true\n    element: {element}\n{nullable}",
        quoted(&column.name)
    )
}

fn texts_section(texts: &proto::TextIndexes) -> String {
    let mut text = if texts.indexes.is_empty() { "" } else { "texts:\n" }.to_owned();
    for index in &texts.indexes {
        text += &format!("  - name: {}\n    columns:\n", quoted(&index.name));
        for column in &index.columns {
            text += &format!("      {}: {}\n", quoted(&column.name), column.weight);
        }
        let proto::TextIndex { language, split, accents, .. } = index;
        text += &format!("    language: {language}\n    split: {split}\n    accents: {accents}\n");
        text.extend(index.positions.map(|positions| format!("    positions: {positions}\n")));
        text.extend(index.k1.map(|k1| format!("    k1: {k1}\n")));
        text.extend(index.b.map(|b| format!("    b: {b}\n")));
        text += &word_lists(index);
    }
    if !texts.default_text.is_empty() {
        text += &format!("default_text: {}\n", quoted(&texts.default_text));
    }
    text
}

fn column_entry(column: &proto::ScalarColumn) -> Result<String, Failure> {
    let name = quoted(&column.name);
    let (scalar, index) = scalar_type(column).zip(column_index(column)).ok_or_else(|| {
        Failure::new(format!("column {name} has a type or index that this program does not know; use the server's version"))
    })?;
    let mut text = format!("  - name: {name}\n    type: {scalar}\n    index: {index}\n");
    if column.nullable {
        text += "    nullable: true\n";
    }
    if let Some(default) = default_value(column) {
        text += &format!("    default: {}\n", value(&default, column.r#type()));
    }
    Ok(text)
}

fn value(default: &ScalarValue, scalar: proto::ScalarType) -> String {
    match default {
        ScalarValue::Int(micros) if scalar == proto::ScalarType::Timestamp => {
            quoted(&print_timestamp(*micros).unwrap_or_else(|| format!("timestamp({micros})")))
        }
        ScalarValue::Bool(value) => value.to_string(),
        ScalarValue::Int(value) => value.to_string(),
        ScalarValue::Float(value) => format!("{value:?}"),
        ScalarValue::Text(text) => quoted(text),
        ScalarValue::Array(items) => {
            let items: Vec<_> = items.iter().map(|item| value(item, scalar)).collect();
            format!("[{}]", items.join(", "))
        }
    }
}

/// Quotes keep `no`, `null` and `007` text. YAML needs more characters escaped than JSON does.
fn quoted(text: &str) -> String {
    let escaped = text.chars().map(|letter| match letter {
        '"' | '\\' => format!("\\{letter}"),
        '\0'..='\u{1f}'
        | '\u{7f}'..='\u{9f}'
        | '\u{2028}'
        | '\u{2029}'
        | '\u{feff}'
        | '\u{fffe}'
        | '\u{ffff}' => {
            format!("\\u{:04x}", u32::from(letter))
        }
        _ => letter.to_string(),
    });
    format!("\"{}\"", escaped.collect::<String>())
}
