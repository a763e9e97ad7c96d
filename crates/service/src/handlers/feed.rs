//! A page of the feed, and the wait for its first change.

use super::Service;
use crate::convert;
use crate::shares::Shares;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use vicinal_api::v1;
use vicinal_config::Config;
use vicinal_engine::{ErasureScope, FeedCursor};
use vicinal_gate::{Call, Tokens};
use vicinal_types::{Error, Reason, Result};

const WAIT_MS_MAX: u32 = 60_000;

/// The shortest time between two reads of a call. Writes that its filter hides may wake it all the time.
const PAUSE_MIN: Duration = Duration::from_millis(10);

/// It reads again after this time, since a replica that is cut off shows no change.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// The same if this node lacks a replica.
const BLIND_PAUSE: Duration = Duration::from_millis(50);

/// Bounds the calls that wait: those of one caller to a quarter of all requests.
pub(super) struct FeedWaits {
    shares: Shares,
    /// Set when the server stops.
    is_closed: AtomicBool,
}

impl FeedWaits {
    pub(super) fn new(config: &Config) -> Self {
        let shares = Shares::new(config.limits.max_requests.div_ceil(4));
        Self { shares, is_closed: AtomicBool::new(false) }
    }
}

impl Service {
    /// Lets the calls answer that wait for a change, so that they hold up a shutdown for a second at most.
    pub fn end_waits(&self) {
        self.feed_waits.is_closed.store(true, Ordering::Relaxed);
    }

    pub(crate) async fn changes(
        &self,
        call: &Call,
        mut request: v1::ChangesRequest,
    ) -> Result<v1::ChangesResponse> {
        if call.forwarded().is_some() {
            return self.read(call, request).await;
        }
        let (clock, wait_ms) = (&self.local.clock, request.wait_ms);
        if wait_ms > WAIT_MS_MAX {
            return Err(Error::invalid(format!(
                "wait_ms is {wait_ms}, the limit is {WAIT_MS_MAX}; ask again for a longer wait"
            )));
        }
        let since =
            convert::moment_in(request.since_us, request.ago_us.take(), clock.unix_micros())?;
        request.since_us = since.map(convert::micros_out);
        let time_left = call.cancel(clock, 0, None).cancel().time_left();
        let end =
            clock.now() + Duration::from_millis(wait_ms.into()).min(time_left - time_left / 5);
        let mut declaration = None;
        let page = loop {
            let mut page = self.read_page(call, &request).await?;
            self.auth.lease(&call.place().record, Tokens::MustStayValid).check().await?;
            // A read without a cursor only finds one.
            let has_news = !request.cursor.is_empty()
                && (!page.changes.is_empty()
                    || !page.is_caught_up
                    || page.declaration.is_some()
                    || !page.erasures.is_empty());
            declaration = page.declaration.take().or(declaration);
            (request.cursor, request.since_us) = (page.cursor.clone(), None);
            if has_news || page.is_caught_up && !self.await_change(call, &request, end).await? {
                break v1::ChangesResponse { declaration, ..page };
            }
        };
        let ids = page.changes.iter().filter_map(|change| match change.what.as_ref()? {
            v1::row_change::What::Written(rows) => rows.ids.as_ref(),
            v1::row_change::What::Deleted(rows) => rows.ids.as_ref(),
        });
        call.note_rows(ids.map(|ids| convert::ids_of(Some(ids)).len() as u64).sum());
        self.local.fits(page)
    }

    /// Reads a page, and adds what the catalogue knows.
    async fn read_page(
        &self,
        call: &Call,
        request: &v1::ChangesRequest,
    ) -> Result<v1::ChangesResponse> {
        let engine = &self.local.engine;
        let find = || call.granted(engine, &request.database, &request.collection).ok();
        let time_us = convert::micros_out(self.local.clock.unix_micros());
        let told = FeedCursor::decode(&request.cursor).map_or(0, |cursor| cursor.erased_micros);
        // They are looked up first, so a page that has caught up has the deletes of their rows.
        let before = find();
        let mut erasures =
            before.as_ref().map_or(Vec::new(), |of| engine.erasures_after(of.id, told));
        let mut page = v1::ChangesResponse { time_us, ..self.read(call, request.clone()).await? };
        // These are looked up last, so they know the partitions of its rows.
        page.notes_version = find().map_or(0, |collection| collection.notes.version());
        if request.cursor.is_empty() {
            erasures.retain(|of| {
                request.since_us.is_none_or(|start| of.micros <= start.unsigned_abs())
            });
        } else if !page.is_caught_up {
            erasures.clear();
        }
        let mut cursor = FeedCursor::decode(&page.cursor)?;
        cursor.erased_micros = erasures.last().map_or(told, |last| last.micros);
        page.cursor = cursor.encode();
        if request.cursor.is_empty() {
            return Ok(page);
        }
        // A hash would let a reader test guesses about rows that it may not see.
        if before.is_some_and(|collection| collection.row_rule().is_some()) {
            erasures.iter_mut().for_each(|erasure| erasure.scope = ErasureScope::default());
        }
        let key = request.key.clone().map(convert::key_in).transpose()?;
        erasures.retain(|erasure| erasure.scope.meets(key.as_ref().map(std::slice::from_ref)));
        page.erasures = erasures.into_iter().map(convert::erasure_out).collect();
        Ok(page)
    }

    /// Waits until another read is worth it. False if the time is over.
    async fn await_change(
        &self,
        call: &Call,
        request: &v1::ChangesRequest,
        end: Instant,
    ) -> Result<bool> {
        let left = || end.saturating_duration_since(self.local.clock.now());
        let is_closed = || self.feed_waits.is_closed.load(Ordering::Relaxed);
        if left().is_zero() || is_closed() {
            return Ok(false);
        }
        let _slot = self.feed_waits.shares.take(call).map_err(|_| {
            let reason = "a quarter of limits.max_requests wait for changes, which is the limit; ask without wait_ms";
            Error::exhausted(reason).because(Reason::Busy).retry_after(Duration::from_secs(1))
        })?;
        let collection =
            call.granted(&self.local.engine, &request.database, &request.collection)?;
        let cursor = FeedCursor::decode(&request.cursor)?;
        tokio::time::sleep(PAUSE_MIN.min(left())).await;
        let (changed, mut change) = watch::channel(());
        let watcher: Arc<dyn Fn() + Send + Sync> = Arc::new(move || changed.send_replace(()));
        collection.watch(&cursor, &watcher);
        let pause = match collection.has_passed(&cursor) {
            Some(true) => return Ok(true),
            Some(false) => PAUSE_MAX,
            None => BLIND_PAUSE,
        };
        let _change_or_time = tokio::time::timeout(pause.min(left()), change.changed()).await;
        Ok(!is_closed())
    }
}
