//! Names of columns: their usual meanings, and the spelling that a collection allows.

use vicinal_types::limits::NAME_BYTES_MAX;

/// The column of ids.
pub(crate) const ID: &str = "id";

/// The name of vectors that have none in their file.
pub(crate) const VECTOR: &str = "vector";

/// Columns without a name get this one, followed by their position from 1.
pub(crate) const UNNAMED: &str = "column";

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

/// The name itself if a collection allows it, else a similar one in ASCII.
pub(crate) fn allowed(name: &str) -> String {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "_-.".contains(letter);
    let ascii = deunicode::deunicode(name);
    let words = ascii.split(|letter| !is_allowed(letter)).filter(|word| !word.is_empty());
    let mut name = words.collect::<Vec<_>>().join("_").trim_start_matches(['-', '.']).to_owned();
    name.truncate(NAME_BYTES_MAX);
    if name.is_empty() { UNNAMED.to_owned() } else { name }
}
