//! What a write waits for before it is proposed. Once it is in the log, nothing can refuse it.

use super::entrance::{Arrival, Entered, Retrial, UNTRIED_BYTES_MAX};
use crate::command::format::{self, Envelope, Kind, Part, PartKind};
use crate::command::has_slow_filter;
use crate::shard::{Reply, Shard};
use bytes::Bytes;
use std::sync::Arc;
use vicinal_types::{Cancel, Error, Result};

/// Gets the command to propose, and its place on the way through the log.
type Ready = Reply<(Bytes, Entered)>;

/// The settled bytes at the start of a trial, and its repetition.
type Trial = Option<(u64, Retrial)>;

impl Shard {
    /// Gives `then` the command to propose at the feature `level` in force, mostly before this
    /// returns. It must then be proposed at once.
    ///
    /// A filter that may be slow has a trial, which `cancel` ends. On a short disk a delete waits for
    /// earlier ones to be flushed. An update waits for its far values, so that a store that fails
    /// refuses it instead of pausing the shard, and carries them along.
    pub fn before_proposing(
        self: &Arc<Self>,
        (command, level): (Bytes, u32),
        cancel: Option<Cancel>,
        then: Ready,
    ) {
        // Apply reports a command that cannot be read.
        let Ok((envelope, parts)) = format::decode(&command) else {
            return then(Ok((command, Entered::default())));
        };
        let write_of = (envelope.kind, brought_bytes(envelope.kind, &parts, &command));
        if !has_slow_filter(&parts) {
            return self.await_needs(write_of, (command, level), None, then);
        }
        let (this, cancel) = (Arc::clone(self), cancel.unwrap_or_else(|| self.part_of_life()));
        let write = Arc::new((envelope, parts, cancel));
        let trial = Some((self.entrance.settled(), self.trial_of(Arc::clone(&write))));
        self.trial_of(write)(Box::new(move |tried| match tried {
            Ok(()) => this.await_needs(write_of, (command, level), trial, then),
            Err(error) => then(Err(error)),
        }));
    }

    fn trial_of(self: &Arc<Self>, write: Arc<(Envelope, Vec<Part>, Cancel)>) -> Retrial {
        let this = Arc::clone(self);
        Box::new(move |done| match this.base.background.upgrade() {
            Some(background) => background.pools().spawn_read(move || {
                let (envelope, parts, cancel) = &*write;
                done(this.try_filters(envelope, parts, cancel));
            }),
            None => done(Err(Error::unavailable("this node is stopping; ask another one"))),
        })
    }

    fn await_needs(
        self: &Arc<Self>,
        (kind, bytes): (Kind, u64),
        (command, level): (Bytes, u32),
        trial: Trial,
        then: Ready,
    ) {
        let this = Arc::clone(self);
        let enter = move |command: Result<Bytes>| match command {
            Ok(command) => {
                let then = this.in_order(kind, command, then);
                this.entrance.enter(Arrival { bytes, trial, then });
            }
            Err(error) => then(Err(error)),
        };
        if kind == Kind::Update {
            self.prefetch(command, level, Box::new(enter));
        } else if matches!(kind, Kind::Delete | Kind::DeleteWhere) && self.holds_room_in_log() {
            self.after_flush(Box::new(move |flushed| enter(flushed.map(|()| command))));
        } else {
            enter(Ok(command));
        }
    }

    /// Hands a write over. A column may have got a model while an update waited, and a shard that is
    /// alone cannot refuse that at apply. So the update is checked once more, and no write with the
    /// new column's vectors gets between that and the log.
    fn in_order(self: &Arc<Self>, kind: Kind, command: Bytes, then: Ready) -> Reply<Entered> {
        let has_model = || self.settings().schema.embeddings().next().is_some();
        if self.is_replicated() || kind != Kind::Update && !has_model() {
            return Box::new(move |entered| then(entered.map(|entered| (command, entered))));
        }
        let this = Arc::clone(self);
        Box::new(move |entered| {
            let _order = entered.is_ok().then(|| this.proposing.lock());
            let checked = entered.and_then(|entered| this.check_texts(&command).map(|()| entered));
            then(checked.map(|entered| (command, entered)));
        })
    }

    /// Refuses an update that sets a text, and not the vector that is made of it.
    fn check_texts(&self, command: &Bytes) -> Result<()> {
        let Some(Ok((_, parts))) = format::is_update(command).then(|| format::decode(command))
        else {
            return Ok(());
        };
        let is_fill = parts.iter().any(|part| part.kind == PartKind::Source);
        let values =
            || parts.iter().filter(|of| matches!(of.kind, PartKind::Vectors | PartKind::Scalars));
        self.settings().schema.check_embedded(|id| !is_fill && values().any(|of| of.column == id))
    }
}

/// The bytes of the values that a command may give to rows.
fn brought_bytes(kind: Kind, parts: &[Part], command: &[u8]) -> u64 {
    let bytes = command.len() as u64;
    match kind {
        // Any number of rows may get its values.
        Kind::Update if parts.iter().any(|part| part.kind == PartKind::Filter) => {
            bytes + UNTRIED_BYTES_MAX
        }
        Kind::Insert | Kind::Upsert | Kind::Update => bytes,
        Kind::Delete
        | Kind::DeleteWhere
        | Kind::Catalogue
        | Kind::Fence
        | Kind::Layout
        | Kind::Split => 0,
    }
}
