//! What a write waits for before it is proposed. Once it is in the log, nothing can refuse it.

use crate::command::format::{self, Kind};
use crate::command::has_slow_filter;
use crate::shard::{Reply, Shard};
use bytes::Bytes;
use std::sync::Arc;
use vicinal_types::Cancel;

impl Shard {
    /// Tells `then` whether a command may be proposed, mostly before this returns.
    ///
    /// A filter that may be slow has a trial, which `cancel` ends. On a short disk a delete waits for
    /// earlier ones to be flushed. An update waits for its far values, so that a store that fails
    /// refuses it instead of pausing the shard.
    pub fn before_proposing(
        self: &Arc<Self>,
        command: Bytes,
        cancel: Option<Cancel>,
        then: Reply<()>,
    ) {
        // Apply reports a command that cannot be read.
        let Ok((envelope, parts)) = format::decode(&command) else { return then(Ok(())) };
        let background = self.base.background.upgrade().filter(|_| has_slow_filter(&parts));
        let Some(background) = background else {
            return self.await_needs(envelope.kind, command, then);
        };
        let this = Arc::clone(self);
        background.pools().spawn_read(move || {
            let cancel = cancel.unwrap_or_else(|| this.part_of_life());
            match this.try_filters(&envelope, &parts, &cancel) {
                Ok(()) => this.await_needs(envelope.kind, command, then),
                Err(error) => then(Err(error)),
            }
        });
    }

    fn await_needs(self: &Arc<Self>, kind: Kind, command: Bytes, then: Reply<()>) {
        match kind {
            Kind::Update => self.prefetch(command, then),
            Kind::Delete | Kind::DeleteWhere if self.holds_room_in_log() => self.after_flush(then),
            Kind::Delete
            | Kind::DeleteWhere
            | Kind::Insert
            | Kind::Upsert
            | Kind::Catalogue
            | Kind::Fence
            | Kind::Layout
            | Kind::Split => then(Ok(())),
        }
    }
}
