//! What a write waits for before it is proposed. Once it is in the log, nothing can refuse it.

use super::entrance::{Arrival, Entered, Retrial, UNTRIED_BYTES_MAX};
use crate::command::format::{self, Envelope, Kind, Part, PartKind};
use crate::command::has_slow_filter;
use crate::shard::{Reply, Shard};
use bytes::Bytes;
use std::sync::Arc;
use vicinal_types::{Cancel, Error};

impl Shard {
    /// Tells `then` whether a command may be proposed, mostly before this returns. It must then be
    /// proposed at once.
    ///
    /// A filter that may be slow has a trial, which `cancel` ends. On a short disk a delete waits for
    /// earlier ones to be flushed. An update waits for its far values, so that a store that fails
    /// refuses it instead of pausing the shard.
    pub fn before_proposing(
        self: &Arc<Self>,
        command: Bytes,
        cancel: Option<Cancel>,
        then: Reply<Entered>,
    ) {
        // Apply reports a command that cannot be read.
        let Ok((envelope, parts)) = format::decode(&command) else {
            return then(Ok(Entered::default()));
        };
        let (kind, bytes) = (envelope.kind, brought_bytes(envelope.kind, &parts, &command));
        if !has_slow_filter(&parts) {
            return self.await_needs(kind, command, Arrival { bytes, trial: None, then });
        }
        let (this, cancel) = (Arc::clone(self), cancel.unwrap_or_else(|| self.part_of_life()));
        let write = Arc::new((envelope, parts, cancel));
        let trial = Some((self.entrance.settled(), self.trial_of(Arc::clone(&write))));
        self.trial_of(write)(Box::new(move |tried| match tried {
            Ok(()) => this.await_needs(kind, command, Arrival { bytes, trial, then }),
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

    fn await_needs(self: &Arc<Self>, kind: Kind, command: Bytes, arrival: Arrival) {
        let is_delete = matches!(kind, Kind::Delete | Kind::DeleteWhere);
        if kind != Kind::Update && !(is_delete && self.holds_room_in_log()) {
            return self.entrance.enter(arrival);
        }
        let entrance = Arc::clone(&self.entrance);
        let enter: Reply<()> = Box::new(move |ready| match ready {
            Ok(()) => entrance.enter(arrival),
            Err(error) => (arrival.then)(Err(error)),
        });
        if is_delete { self.after_flush(enter) } else { self.prefetch(command, enter) }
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
