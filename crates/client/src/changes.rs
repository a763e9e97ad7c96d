//! The feed of the rows that were written and deleted.

use crate::collection::Collection;
use crate::connect::Client;
use crate::error::Error;
use crate::failed::Failed;
use crate::filter::Filter;
use crate::history::Moment;
use crate::link::Link;
use crate::rows::Rows;
use crate::spec::CollectionSpec;
use crate::tenants::KeyValue;
use crate::unfrozen::row_change::What;
use crate::{convert, proto, unfrozen};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use std::time::Duration;

/// A place in a collection's feed. Its text is the same in commands and over HTTP.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cursor(pub Vec<u8>);

/// Reads changes page by page; from [`Collection::changes`].
#[derive(Clone, Debug)]
#[must_use = "nothing happens before `next_page`"]
pub struct Feed {
    client: Client,
    message: proto::ChangesRequest,
}

/// A page of a [`Feed`]. It may end inside a write.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ChangePage {
    /// Those of one id come in order. There is no order between shards.
    pub changes: Vec<RowChange>,
    /// Where the next page begins.
    pub cursor: Cursor,
    /// Whether every write has come that was acknowledged before this page was asked for.
    pub is_caught_up: bool,
    /// It comes when a feed begins without a cursor, and when the columns have changed.
    pub declaration: Option<CollectionSpec>,
    /// Earlier rows have their defaults in these, even if a dropped column had the same name.
    pub added_columns: Vec<String>,
    /// The server's time when it began to read the page, in microseconds since 1970-01-01 UTC.
    pub time_us: i64,
    /// The erasures since the page before. The deletes of their rows have come.
    pub erasures: Vec<proto::Erasure>,
    /// It changes with the collection's [notes](Client::notes). 0 if it never had any.
    pub notes_version: u64,
}

/// What one write did, or a part of that.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RowChange {
    /// The write.
    pub position: proto::Position,
    /// Its time, in microseconds since 1970-01-01 UTC.
    pub time_us: i64,
    /// Whether the rows are gone, or no longer pass. They then have only their ids and shard keys.
    pub is_deleted: bool,
    /// The rows as they became.
    pub rows: Rows,
}

impl Collection {
    /// Prepares to read changes. By default they begin when the first page is asked for.
    pub fn changes(&self) -> Feed {
        let (database, collection) = (self.client().database(), self.name().to_owned());
        let message = proto::ChangesRequest { database, collection, ..Default::default() };
        Feed { client: self.client().clone(), message }
    }
}

impl Feed {
    /// Goes on from a page, an export or a snapshot.
    pub fn after(mut self, cursor: Cursor) -> Self {
        self.message.cursor = cursor.0;
        self
    }

    /// Begins after a moment.
    pub fn since(mut self, moment: Moment) -> Self {
        (self.message.since_us, self.message.ago_us) = moment.fields();
        self
    }

    /// Takes only rows that pass. One that stops passing comes as deleted.
    pub fn filter(mut self, filter: impl Into<Filter>) -> Self {
        self.message.filter = Some(filter.into().into_message());
        self
    }

    /// Takes only the rows of this tenant.
    pub fn key(mut self, key: impl Into<KeyValue>) -> Self {
        self.message.key = Some(convert::key(&key.into().0));
        self
    }

    /// Names the columns wanted. Default: all.
    pub fn columns<C: Into<String>>(mut self, columns: impl IntoIterator<Item = C>) -> Self {
        self.message.columns = columns.into_iter().map(Into::into).collect();
        self
    }

    /// Lets each page wait for a change, for at most a minute. The timeout grows by as much.
    pub fn wait(mut self, time: Duration) -> Self {
        self.message.wait_ms = time.as_millis().try_into().unwrap_or(u32::MAX);
        self
    }

    /// Returns the next page, which may be empty. After an error, it asks for the same page again.
    ///
    /// # Errors
    /// Those of any call. One with [`Failed::earliest_us`] says that the start is out of reach.
    pub async fn next_page(&mut self) -> Result<ChangePage, Failed> {
        let (message, mut client) = (&mut self.message, self.client.clone());
        let wait = Duration::from_millis(message.wait_ms.into());
        client.timeout = client.timeout.map(|timeout| timeout.saturating_add(wait));
        // A repeat without a cursor would begin later, so that call does not wait.
        let wait_ms = if message.cursor.is_empty() { 0 } else { message.wait_ms };
        let sent = proto::ChangesRequest { wait_ms, ..message.clone() };
        let send = |link: Link, sent| link.unary("/vicinal.v1.History/Changes", sent);
        let page: unfrozen::ChangesResponse = client.call_at(None, sent, send).await?;
        let changes = page.changes.into_iter().map(change).collect::<Result<_, _>>();
        let changes = changes.map_err(|reason| client.answer_error(reason))?;
        (message.cursor, message.since_us, message.ago_us) = (page.cursor.clone(), None, None);
        Ok(ChangePage {
            changes,
            cursor: Cursor(page.cursor),
            is_caught_up: page.is_caught_up,
            declaration: page.declaration.and_then(|head| head.spec).map(CollectionSpec::whole),
            added_columns: page.added_columns,
            time_us: page.time_us,
            erasures: page.erasures,
            notes_version: page.notes_version,
        })
    }
}

fn change(message: unfrozen::RowChange) -> Result<RowChange, String> {
    let (is_deleted, rows) = match message.what.ok_or("a change has no rows")? {
        What::Written(of) => (false, Rows::from_parts(of.ids, of.columns)?),
        What::Deleted(of) => (true, Rows::from_parts(of.ids, Vec::new())?.with_keys(of.keys)?),
    };
    let position = message.position.unwrap_or_default();
    Ok(RowChange { position, time_us: message.time_us, is_deleted, rows })
}

impl std::fmt::Display for Cursor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&URL_SAFE_NO_PAD.encode(&self.0))
    }
}

/// Also takes the standard base64, which bytes have in the JSON of calls.
impl std::str::FromStr for Cursor {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let text = text
            .trim_start_matches('\u{feff}')
            .trim()
            .trim_end_matches('=')
            .replace('+', "-")
            .replace('/', "_");
        let bytes = URL_SAFE_NO_PAD.decode(text).ok().filter(|bytes| !bytes.is_empty());
        let wrong = "the text is no cursor; take that of a feed, an export or a snapshot";
        bytes.map(Self).ok_or_else(|| Error::Invalid(wrong.to_owned()))
    }
}
