//! The text index of `--text` in a collection that exists.

use super::ids::Existing;
use std::collections::BTreeSet;
use vicinal_files::TextChoice;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Adds the index, unless it is there. One with the same name must agree with the flags.
pub(crate) async fn add(existing: &Existing, wanted: &TextChoice) -> Result<(), Failure> {
    let Some(spec) = wanted.spec() else { return Ok(()) };
    let (collection, name) = (&existing.spec.name, TextChoice::NAME);
    let Some(index) = existing.texts.iter().find(|index| index.name == name) else {
        existing.collection.add_text_index(spec).await?;
        output::note(format_args!("text index `{name}` is added to collection `{collection}`"));
        return Ok(());
    };
    let columns: BTreeSet<_> =
        index.columns.iter().map(|of| (of.name.clone(), of.weight)).collect();
    let has_language = wanted.language.as_ref().is_none_or(|language| *language == index.language);
    if has_language && columns == wanted.columns.iter().cloned().collect() {
        return Ok(());
    }
    let flags: String =
        columns.iter().map(|(name, weight)| format!("--text {name}={weight} ")).collect();
    Err(Failure::new(format!(
        "text index `{name}` of collection `{collection}` exists as {flags}--language {}; leave these flags out, or add another index with `vicinal apply`",
        index.language
    )))
}
