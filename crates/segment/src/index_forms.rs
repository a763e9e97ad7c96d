//! An index as it lies in its file, and as a copy in faster memory.

use crate::index_copies::HotIndex;
use arc_swap::{ArcSwapOption, Guard};
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use vicinal_index::Index;

/// Both forms of one index.
#[derive(Debug)]
pub(crate) struct IndexForms {
    pub(crate) mapped: Index,
    /// The copy, while there is one.
    pub(crate) hot: ArcSwapOption<HotIndex>,
    /// Whether fresh rows were linked to it. Their searches go on from its walks.
    pub(crate) is_extended: AtomicBool,
}

impl IndexForms {
    pub(crate) fn new(mapped: Index) -> Self {
        Self { mapped, hot: ArcSwapOption::empty(), is_extended: AtomicBool::new(false) }
    }

    /// The form to search: the copy if there is one, otherwise the file.
    #[inline]
    pub(crate) fn index(&self) -> IndexRef<'_> {
        IndexRef { mapped: &self.mapped, hot: self.hot.load() }
    }
}

/// An index while it is searched: the copy or, without one, the file.
pub struct IndexRef<'a> {
    mapped: &'a Index,
    hot: Guard<Option<Arc<HotIndex>>>,
}

impl Deref for IndexRef<'_> {
    type Target = Index;

    fn deref(&self) -> &Index {
        self.hot.as_ref().map_or(self.mapped, |hot| hot.index())
    }
}
