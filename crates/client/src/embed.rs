//! Filling a column that has a model.

use crate::collection::Collection;
use crate::error::Result;
use crate::filter::Filter;
use crate::link::Link;
use crate::probe::Feature;
use crate::{proto, unfrozen};

/// Has the server embed the rows that lack a vector, page by page. It can be begun anew at any time.
///
/// ```no_run
/// # async fn fill(docs: vicinal_client::Collection) -> Result<(), vicinal_client::Error> {
/// let mut pages = docs.embed().column("second");
/// while let Some(page) = pages.next_page().await? {
///     assert!(page.refused.is_empty());
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Embed {
    collection: Collection,
    /// The request for the next page.
    message: unfrozen::EmbedRequest,
    has_ended: bool,
}

impl Collection {
    /// Embeds the rows that lack a vector in a column with a model.
    pub fn embed(&self) -> Embed {
        let (database, collection) = (self.client().database(), self.name().to_owned());
        let message = unfrozen::EmbedRequest { database, collection, ..Default::default() };
        Embed { collection: self.clone(), message, has_ended: false }
    }
}

impl Embed {
    /// Names the column. Default: the only nullable one with a model.
    #[must_use]
    pub fn column(mut self, name: impl Into<String>) -> Self {
        self.message.column = name.into();
        self
    }

    /// Sets the rows per page, 1 to 16,384. The server's default is 256.
    #[must_use]
    pub fn page_rows(mut self, rows: u32) -> Self {
        self.message.limit = rows;
        self
    }

    /// Only the rows that pass. A server that knows no feature level 18 fills all.
    #[must_use]
    pub fn filter(mut self, filter: impl Into<Filter>) -> Self {
        self.message.filter = Some(filter.into().into_message());
        self
    }

    /// Passes over the rows whose texts the model refuses. Otherwise their page fails.
    #[must_use]
    pub fn skip_refused(mut self) -> Self {
        self.message.skip_refused = true;
        self
    }

    /// Embeds the next page; none after the last.
    ///
    /// # Errors
    /// `UNAVAILABLE` or `RESOURCE_EXHAUSTED` if the model fails. Call again to continue from the same
    /// page.
    pub async fn next_page(&mut self) -> Result<Option<proto::EmbedResponse>> {
        if self.has_ended {
            return Ok(None);
        }
        let send = |link: Link, request| async move {
            let answer =
                link.unary::<_, proto::EmbedResponse>("/vicinal.v1.Rows/Embed", request).await;
            answer.map_err(|status| Feature::Ranking.explained(status))
        };
        let client = self.collection.client();
        let answer: proto::EmbedResponse = client.call(self.message.clone(), send).await?;
        client.advance_session(&answer.positions);
        self.message.cursor.clone_from(&answer.next);
        self.has_ended = answer.next.is_empty();
        Ok(Some(answer))
    }
}
