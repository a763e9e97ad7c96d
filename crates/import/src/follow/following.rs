//! The rounds of a sync: the changes that have come, and then one page of a comparison if that is due.

use super::copy::{Copy, Pass};
use super::events::Event;
use super::job::{Aim, Bookmark, Job};
use super::owning::Owner;
use super::patience::{End, Patience};
use super::writing::Cause;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use vicinal_sources::Error;
use vicinal_sources::postgres::{Feed, Replication, Slot};
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

/// Changes gather for so long, so that a busy table costs Postgres few statements.
const ROUND: Duration = Duration::from_millis(50);

/// The longest pause of a sync that only waits for its stream to reach the goal, and then ends.
const LAST_PAUSE: Duration = Duration::from_millis(2);

/// The pause between two peeks at a slot that has caught up.
const POLL: Duration = Duration::from_millis(250);

/// The time between two looks at the shapes of both sides.
const LOOK: Duration = Duration::from_secs(1);

/// The longest time between two saves. An owner loses its precedence after 15 seconds.
const SAVE: Duration = Duration::from_secs(5);

/// A sync that polls tries for a stream so often.
const POLLING_MAX: Duration = Duration::from_secs(300);

pub(super) struct Following<'a> {
    job: &'a mut Job,
    owner: &'a mut Owner,
    copy: Copy,
    slot: Slot,
    pass: Option<Pass>,
    /// The comparison that it is.
    comparison: Option<u64>,
    /// All changes before this place are written.
    position: u64,
    /// Whether rows have changed since the last save.
    is_unsaved: bool,
    goal: Option<Goal>,
    began: Instant,
    next_look: Instant,
    next_save: Instant,
}

/// The end of the log at some time.
struct Goal {
    time_us: u64,
    position: u64,
    /// When all its rows were written. Their texts may still wait for a model.
    written_us: Option<u64>,
}

impl<'a> Following<'a> {
    pub(super) fn new(job: &'a mut Job, owner: &'a mut Owner, copy: Copy, slot: Slot) -> Self {
        let now = SystemClock.now();
        Self {
            position: 0,
            job,
            owner,
            copy,
            slot,
            pass: None,
            comparison: None,
            is_unsaved: false,
            goal: None,
            began: now,
            next_look: now,
            next_save: now,
        }
    }

    pub(super) async fn run(mut self, mut feed: Feed) -> Result<(), End> {
        let outcome = self.follow(&mut feed).await;
        self.copy.drain().await;
        self.copy.writer.fillings.iter().for_each(|filling| filling.waits.end());
        match outcome {
            // A migration fails the statements that were made for the table before it.
            Err(End::Failed(_)) if self.has_changed(&feed).await.unwrap_or(false) => {
                return Err(End::Changed);
            }
            outcome => outcome?,
        }
        self.save(&feed).await?;
        feed.close()?;
        Ok(output::line(format_args!("in step: {}{}", self.copy.summary(), self.job.unfed))
            .map_err(Error::new)?)
    }

    async fn follow(&mut self, feed: &mut Feed) -> Result<(), End> {
        let fillings = self.copy.writer.fillings.clone();
        let mut filling: JoinSet<_> =
            fillings.iter().map(|filling| Arc::clone(filling).run()).collect();
        self.position = self.slot.position()?.unwrap_or_default();
        if self.job.saved.comparison.is_none() {
            output::note(format_args!("following {}", self.copy.reads.relation.name));
        }
        loop {
            let began = SystemClock.now();
            if began >= self.next_look {
                self.look(feed).await?;
            }
            self.take_changes(feed).await?;
            if let Some(failed) = filling.try_join_next() {
                return Err(Error::from(failed.map_err(Error::new)?).into());
            }
            let has_reached = self.has_reached_goal();
            for filling in &fillings {
                let refused = std::mem::take(&mut filling.owed().refused);
                self.copy.mend(&Vec::from_iter(refused), Cause::Refusal).await?;
            }
            if has_reached && self.job.aim != Aim::Follow {
                return Ok(());
            }
            // A comparison gets the rest of the round, and at least one page. A peek costs more than a page.
            let end = began + if feed.is_streamed() { ROUND } else { POLL };
            while self.compare().await? && SystemClock.now() < end {}
            // Even a sleep of no time waits for the timer's next tick.
            if let Some(rest) = end.checked_duration_since(SystemClock.now()) {
                let is_hurried = feed.is_streamed() && self.is_about_to_end();
                tokio::time::sleep(if is_hurried { rest.min(LAST_PAUSE) } else { rest }).await;
            }
        }
    }

    fn is_about_to_end(&self) -> bool {
        let waits_for_model = self.goal.as_ref().is_some_and(|goal| goal.written_us.is_some());
        self.job.aim != Aim::Follow && self.job.saved.comparison.is_none() && !waits_for_model
    }

    async fn take_changes(&mut self, feed: &mut Feed) -> Result<(), End> {
        let changes = feed.take()?;
        self.is_unsaved |= !changes.keys.is_empty();
        if changes.has_unlisted {
            self.job.saved.ask_comparison();
        }
        self.copy.mend(&Vec::from_iter(changes.keys), Cause::Change).await?;
        let has_moved = changes.end > self.position;
        self.position = self.position.max(changes.end);
        if has_moved && !feed.is_streamed() {
            self.save(feed).await?;
        }
        Ok(())
    }

    /// Takes one page of the comparison that is due. False if none is.
    async fn compare(&mut self) -> Result<bool, End> {
        let Some(due) = self.job.saved.comparison else { return Ok(false) };
        let Some(pass) = &mut self.pass else {
            let bookmark = self.job.bookmark.clone().filter(|bookmark| bookmark.comparison == due);
            self.pass = Some(self.copy.begin(bookmark.map(|bookmark| bookmark.cursor)).await?);
            self.comparison = Some(due);
            return Ok(true);
        };
        if !self.copy.step(pass).await? {
            self.pass = None;
            self.job.saved.comparison.take_if(|due| self.comparison == Some(*due));
            self.is_unsaved = true;
            self.goal = None;
            self.next_look = SystemClock.now();
            output::note(self.copy.summary());
            output::note(format_args!("following {}", self.copy.reads.relation.name));
        }
        Ok(true)
    }

    async fn look(&mut self, feed: &Feed) -> Result<(), End> {
        let now = SystemClock.now();
        self.next_look = now + LOOK;
        // The goal comes first, so that the shapes are those of a later time.
        if self.goal.is_none() {
            let time_us = SystemClock.unix_micros();
            self.goal =
                Some(Goal { time_us, position: self.slot.session.log_end()?, written_us: None });
        }
        if self.is_unsaved || now >= self.next_save {
            self.save(feed).await?;
        }
        let may_stream =
            !feed.is_streamed() && self.pass.is_none() && now > self.began + POLLING_MAX;
        if self.has_changed(feed).await? || may_stream && self.job.aim == Aim::Follow {
            return Err(End::Changed);
        }
        self.copy.writer.flaws.publish(&mut self.job.saved);
        self.job.waits().end();
        Ok(())
    }

    async fn has_changed(&self, feed: &Feed) -> Result<bool, Error> {
        let publication = self.slot.publication(&self.copy.reads.relation)?;
        Ok(publication.as_ref() != Some(&self.job.saved.publication)
            || self.copy.has_changed().await?
            || feed.is_streamed() && Replication::would_be_awaited(&self.slot.session)?)
    }

    /// The slot forgets only what the collection's state no longer needs.
    async fn save(&mut self, feed: &Feed) -> Result<(), End> {
        self.copy.land(0).await?;
        self.job.saved.position = self.job.saved.position.max(self.position);
        self.copy.writer.flaws.publish(&mut self.job.saved);
        self.owner.save(self.job).await?;
        let place = self.comparison.zip(self.pass.as_ref().and_then(Pass::cursor));
        self.job.bookmark = place.map(|(comparison, cursor)| Bookmark { comparison, cursor });
        self.is_unsaved = false;
        self.next_save = SystemClock.now() + SAVE;
        Ok(feed.confirm(self.position)?)
    }

    /// If so, it tells the caller.
    fn has_reached_goal(&mut self) -> bool {
        let is_written = |goal: &&mut Goal| {
            goal.position <= self.position && self.job.saved.comparison.is_none()
        };
        let Some(goal) = self.goal.as_mut().filter(is_written) else { return false };
        self.job.patience = Patience::FULL;
        let written_us = *goal.written_us.get_or_insert_with(|| SystemClock.unix_micros());
        if self.copy.writer.fillings.iter().any(|filling| filling.owed().done_us < written_us) {
            return false;
        }
        (self.job.report)(Event::InStep(goal.time_us));
        self.goal = None;
        true
    }
}
