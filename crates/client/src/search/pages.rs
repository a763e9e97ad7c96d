//! Walking over the nearest rows.

use super::{Found, Hits, One, OneTree, Ranked, Search, ranked};
use crate::error::Result;

/// A walk over the nearest rows in pages; made by [`Search::pages`].
///
/// Rows are ordered by score, then by id. A row that exists and passes the filter throughout
/// appears once, provided that the search is exact or the index finds it. A row whose vector
/// changes meanwhile appears at its new position, if that is still ahead.
///
/// ```no_run
/// # async fn walk(words: vicinal_client::Collection) -> Result<(), vicinal_client::Error> {
/// let mut pages = words.search(&[0.1, 0.8]).k(1_000).columns(["word"]).pages();
/// while let Some(found) = pages.next_page().await? {
///     assert!(found.hits.scores.len() <= 1_000);
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct SearchPages(TreePages);

/// Like [`SearchPages`], for a text or another single stage.
#[derive(Clone, Debug)]
pub struct TreePages {
    search: Search<OneTree>,
    /// Where the next page begins; `None` after the last page.
    cursor: Option<Vec<u8>>,
}

impl SearchPages {
    pub(super) fn new(search: Search<One>) -> Self {
        Self(TreePages::new(search.into()))
    }

    /// The next page; none after the last.
    ///
    /// # Errors
    /// The errors of any search. Call again to continue from the same page.
    pub async fn next_page(&mut self) -> Result<Option<Found<Hits>>> {
        let page = self.0.next_page().await?;
        Ok(page.map(|Found { hits, nearer, report, missing_rows }| Found {
            hits: hits.into(),
            nearer,
            report,
            missing_rows,
        }))
    }
}

impl TreePages {
    pub(super) fn new(search: Search<OneTree>) -> Self {
        Self { search, cursor: Some(Vec::new()) }
    }

    /// The next page; none after the last.
    ///
    /// # Errors
    /// The errors of any search. Call again to continue from the same page.
    pub async fn next_page(&mut self) -> Result<Option<Found<Ranked>>> {
        let Some(cursor) = self.cursor.clone() else {
            return Ok(None);
        };
        let (found, next) = self.search.clone().ask(Some(cursor), ranked::read).await?;
        self.cursor = Some(next).filter(|next| !next.is_empty());
        let is_page = !found.hits.rows.is_empty() || self.cursor.is_some();
        Ok(is_page.then_some(found))
    }
}
