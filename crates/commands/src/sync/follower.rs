//! The task that keeps one collection in step.

use super::declaration::{self, Fit};
use super::erasing::Erasing;
use super::keeping::Gap;
use super::site::{Route, Sites};
use super::state::{Copied, State};
use super::{TICK, beside, comparison};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use vicinal_client::{ChangePage, Code, CollectionSpec, Cursor, Feed, Result};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

/// A copy that has caught up lets changes gather so long, so that many become one write.
const GATHERING: Duration = Duration::from_millis(50);

/// The feed tells only of columns. Indexes and settings are looked up so often.
const DECLARATION_PAUSE: Duration = Duration::from_secs(5);

/// A write may bear a time so long before the last page that lacks it.
pub(super) const CLOCKS_APART_US: u64 = 1_000_000;

pub(super) struct Follower {
    pub(super) sites: Arc<Sites>,
    pub(super) state: Arc<State>,
    /// One is needed to compare all rows.
    pub(super) turns: Arc<Semaphore>,
    pub(super) route: Route,
    /// Whether it ends when it has caught up.
    pub(super) ends: bool,
}

pub(super) enum End {
    InStep,
    /// The copy needs another name, or has lost its cursor. The next survey goes on.
    Moved,
    /// The copy cannot be changed to the primary's declaration, and must be made anew.
    Unfit,
}

impl Follower {
    pub(super) async fn run(self) -> Result<End> {
        if let Some(cursor) = self.copy(|copy| copy.cursor.clone()) {
            return self.follow(cursor.parse()?).await;
        }
        // Exports are too costly to begin anew every second.
        if self.state.known().failures.contains_key(&self.route.original.to_string()) {
            tokio::time::sleep(5 * TICK).await;
        }
        let turn = self.turns.acquire().await;
        let spec = self.sites.primary.collection(&self.route.original).declaration().await?;
        if let Some(end) = self.declare(spec, &[]).await? {
            return Ok(end);
        }
        let gap = self.copy(|copy| copy.gap);
        let Some(cursor) = comparison::mend(&self.sites, &self.route, gap).await? else {
            return Ok(End::Moved);
        };
        drop(turn);
        beside::copy_notes(&self.sites, &self.route.original, &self.route.copy).await?;
        self.copy(|copy| copy.cursor = Some(cursor.to_string()));
        if self.route.copy != self.route.original {
            return Ok(End::Moved);
        }
        self.follow(cursor).await
    }

    async fn follow(&self, cursor: Cursor) -> Result<End> {
        let place = &self.route.original;
        assert!(self.route.copy == *place, "a copy with a cursor gets its name first");
        let Sites { primary, standby, .. } = &*self.sites;
        let (source, mut writer) = (primary.collection(place), standby.writer(place).await?);
        let mut feed = source.changes().after(cursor).wait(TICK * u32::from(!self.ends));
        let (mut declared, mut due) = (None, SystemClock.now());
        let mut notes_version = 0;
        let mut erasing = Erasing::new(Arc::clone(&self.sites), place.clone(), self.ends);
        loop {
            // Asked before the page, so that it has no column of which the feed has not told yet.
            let mut looked_up = None;
            if due <= SystemClock.now() {
                due = SystemClock.now() + DECLARATION_PAUSE;
                looked_up =
                    Some(source.declaration().await?).filter(|of| Some(of) != declared.as_ref());
            }
            let asked_us = SystemClock.unix_micros();
            let Some(page) = self.next_page(&mut feed).await? else { return Ok(End::Moved) };
            // A page that has waited was read at the end of that. Its answer may have been long on its way.
            let seen_us = page.time_us.unsigned_abs().min(SystemClock.unix_micros()).max(asked_us);
            if let Some(spec) = page.declaration.or(looked_up) {
                if let Some(end) = self.declare(spec.clone(), &page.added_columns).await? {
                    return Ok(end);
                }
                (declared, writer) = (Some(spec), standby.writer(place).await?);
            }
            // A partition must be known before its rows, or a new one would get its number.
            if std::mem::replace(&mut notes_version, page.notes_version) != page.notes_version {
                beside::copy_notes(&self.sites, place, place).await?;
            }
            writer.apply(page.changes).await?;
            self.copy(|copy| copy.owes_erasure |= !page.erasures.is_empty());
            // The cursor stays until they are done, so that the next run hears of them again.
            if erasing.add(page.erasures).await? {
                self.advance(&page.cursor, page.is_caught_up.then_some(seen_us));
            }
            self.state.note(&place.to_string(), erasing.failure.as_ref().map(Failure::new));
            if page.is_caught_up {
                if self.ends {
                    return Ok(End::InStep);
                }
                tokio::time::sleep(GATHERING).await;
            }
        }
    }

    /// None if the cursor or the name is no longer good.
    async fn next_page(&self, feed: &mut Feed) -> Result<Option<ChangePage>> {
        let place = &self.route.original;
        match feed.next_page().await {
            Err(failure) if failure.earliest_us.is_some() => {
                if self.sites.primary.has(place, self.route.id).await? {
                    // The server's advice is for other readers.
                    let said = failure.to_string();
                    let cause = said.split("; export").next().unwrap_or_default();
                    output::note(format_args!("{place}: all rows are compared: {cause}"));
                    self.lose_cursor(failure.earliest_us.unwrap_or_default());
                }
                Ok(None)
            }
            Err(failure) if failure.error.code() == Code::NotFound && !self.ends => Ok(None),
            page => Ok(Some(page?)),
        }
    }

    fn advance(&self, cursor: &Cursor, in_step_us: Option<u64>) {
        self.copy(|copy| {
            copy.cursor = Some(cursor.to_string());
            copy.is_whole |= in_step_us.is_some();
            copy.owes_erasure &= in_step_us.is_none();
            copy.in_step_us = in_step_us.unwrap_or(copy.in_step_us);
        });
    }

    /// A primary whose past begins after the copy's last write has moved on. Otherwise it has lost writes.
    fn lose_cursor(&self, earliest_us: i64) {
        self.copy(|copy| {
            let has_moved_on = earliest_us.unsigned_abs() + CLOCKS_APART_US > copy.in_step_us;
            copy.gap = if has_moved_on { Gap::Behind } else { Gap::Unknown };
            copy.cursor = None;
        });
    }

    /// Gives the copy a declaration. Returns an end if the task cannot go on with it.
    async fn declare(&self, spec: CollectionSpec, added: &[String]) -> Result<Option<End>> {
        let Route { id, original, copy } = &self.route;
        // The old name of a collection may have become its alias.
        if spec.name() != original.name || !self.sites.primary.has(original, *id).await? {
            return Ok(Some(End::Moved));
        }
        let cursor = self.copy(|copy| copy.cursor.clone());
        let news = declaration::News { spec, added, cursor };
        Ok(match declaration::follow(&self.sites.standby, copy, news).await? {
            Fit::Whole => None,
            Fit::NotItsRows => self.copy(|copy| {
                copy.cursor.take()?;
                copy.gap = Gap::Behind;
                Some(End::Moved)
            }),
            Fit::Never => Some(End::Unfit),
        })
    }

    fn copy<T>(&self, with: impl FnOnce(&mut Copied) -> T) -> T {
        with(
            self.state
                .known()
                .copies
                .get_mut(&self.route.id)
                .expect("it stays while its task runs"),
        )
    }
}
