//! Names that a collection allows.

use vicinal_types::limits::NAME_BYTES_MAX;

/// The name itself if a column may have it, else a similar one in ASCII.
///
/// ```
/// assert_eq!(vicinal_client::column_name("Größe (cm)"), "Grosse_cm");
/// ```
pub fn column_name(wanted: &str) -> String {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "_-.".contains(letter);
    let ascii = deunicode::deunicode(wanted);
    let words = ascii.split(|letter| !is_allowed(letter)).filter(|word| !word.is_empty());
    let mut name = words.collect::<Vec<_>>().join("_").trim_start_matches(['-', '.']).to_owned();
    name.truncate(NAME_BYTES_MAX);
    if name.is_empty() { "column".to_owned() } else { name }
}
