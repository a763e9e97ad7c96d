//! The usual meanings of the names of columns.

/// The column of ids.
pub(crate) const ID: &str = "id";

/// The name of vectors that have none in their file.
pub(crate) const VECTOR: &str = "vector";

/// Columns without a name get this one, followed by their position from 1.
pub(crate) const UNNAMED: &str = "column";

/// Objects that hold the columns of a row in Qdrant, Elasticsearch, Weaviate, Milvus and Vespa.
pub(crate) const ENVELOPES: [&str; 7] =
    ["payload", "_source", "properties", "_additional", "entity", "$meta", "fields"];

/// Lists of this many floats are vectors whatever their name. Shorter ones are often coordinates.
pub(crate) const LONG_DIM_MIN: usize = 16;

/// Whether programs commonly call a column of vectors so.
pub(crate) fn suggests_vectors(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let mut words = name.split(|letter: char| !letter.is_ascii_alphabetic());
    name.contains("embed")
        || name.contains(VECTOR)
        || words.any(|word| ["vec", "vecs", "emb", "embs"].contains(&word))
}

/// Splits `dim_12` into `dim_` and 12.
pub(crate) fn numbered(name: &str) -> Option<(&str, usize)> {
    let stem = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
    Some((stem, name[stem.len()..].parse().ok()?))
}

/// Whether the name stands in for a missing one.
pub(crate) fn is_made_up(name: &str) -> bool {
    numbered(name).is_some_and(|(stem, _)| [UNNAMED, "arr_"].contains(&stem))
}

/// Whether a name like `dim_12` is that of one number of a vector, and not that of a row.
pub(crate) fn is_dimension(name: &str) -> bool {
    const STEMS: [&str; 9] = ["dim", "d", "x", "f", "feat", "feature", "col", "pc", "component"];
    numbered(name).is_some_and(|(stem, _)| {
        STEMS.iter().any(|known| stem.trim_end_matches('_').eq_ignore_ascii_case(known))
    })
}
