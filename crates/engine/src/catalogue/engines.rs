//! Index engines that this build may lack.

use vicinal_types::{CollectionSpec, Error, IndexEngine, IndexSpec, Result};

/// Refuses indexes of engines that this build does not have.
pub(crate) fn check_engines(spec: &CollectionSpec) -> Result<()> {
    check_some_engines(spec.indexes.iter())
}

/// Whether this build lacks the engine.
fn is_missing(index: &IndexSpec) -> bool {
    index.engine == IndexEngine::Faiss && !cfg!(feature = "faiss")
}

/// The index to build for a declaration. If another build declared an engine that this one lacks,
/// it is the native index of the same kind.
pub(crate) fn available(index: IndexSpec) -> IndexSpec {
    if is_missing(&index) { IndexSpec { engine: IndexEngine::Native, ..index } } else { index }
}

pub(crate) fn check_some_engines<'a>(
    mut indexes: impl Iterator<Item = (&'a String, &'a IndexSpec)>,
) -> Result<()> {
    match indexes.find(|(_, index)| is_missing(index)) {
        Some((column, index)) => Err(Error::invalid(format!(
            "index of `{column}`: engine {} is not in this build; use native, or a server built with `--features faiss`",
            index.engine
        ))),
        None => Ok(()),
    }
}
