//! Collects the warnings and errors that the engine logs.
//!
//! A job that fails or panics is only logged and tried again. No answer would show it.

use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::{Arc, OnceLock};
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

/// A warning that a healthy node logs after a certain event. Its words only tell it from others: the
/// caller must know that the event has happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Expected {
    /// After a crash.
    TornLog,
    /// Over segments of very few rows.
    PoorIndex,
    /// After the drop of a column.
    MergeGivesWay,
    /// After bits of L2 were flipped.
    DamagedPiece,
    /// After a pause, or while the node stops.
    SkippedSweep,
}

impl Expected {
    fn words(self) -> &'static str {
        match self {
            Self::TornLog => "torn",
            Self::PoorIndex => "reaches recall",
            Self::MergeGivesWay => "while segments were merged",
            Self::DamagedPiece => "from L2 fails its checksum",
            Self::SkippedSweep => "sweep of the store is skipped",
        }
    }
}

/// Clones share their messages.
#[derive(Clone)]
pub(crate) struct Warnings(Arc<Mutex<Vec<String>>>);

impl Default for Warnings {
    fn default() -> Self {
        // While there is only one subscriber, `tracing` switches a message off for all threads if
        // one without a subscriber logs it first. So a second one is kept, which hears nothing.
        static SECOND: OnceLock<Dispatch> = OnceLock::new();
        SECOND.get_or_init(|| Dispatch::new(Self(Arc::default())));
        Self(Arc::default())
    }
}

impl Warnings {
    /// Takes all messages.
    ///
    /// # Panics
    /// If one tells of a panic, which no fault excuses.
    pub(crate) fn take(&self) -> Vec<String> {
        let all = std::mem::take(&mut *self.0.lock());
        assert!(!all.iter().any(|text| text.contains("panic")), "the engine logs {all:?}");
        all
    }

    /// Takes the messages that need a fault as their cause.
    pub(crate) fn take_unexpected(&self, expected: &BTreeSet<Expected>) -> Vec<String> {
        let mut all = self.take();
        all.retain(|text| !expected.iter().any(|of| text.contains(of.words())));
        all
    }
}

impl Subscriber for Warnings {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event() && *metadata.level() <= Level::WARN
    }

    fn event(&self, event: &Event<'_>) {
        let mut text = String::new();
        event
            .record(&mut |field: &Field, value: &dyn Debug| text += &format!("{field}={value:?} "));
        self.0.lock().push(text);
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
