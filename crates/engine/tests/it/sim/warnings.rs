//! Collects the warnings and errors that the engine logs.
//!
//! A job that fails or panics is only logged and tried again. No answer would show it.

use parking_lot::Mutex;
use std::fmt::Debug;
use std::sync::{Arc, OnceLock};
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};

/// Words of the messages that a healthy node may log: about the end of the log after a crash, a
/// graph of very few rows, and a merge that gives way to a write. Damage to L2 and a skipped sweep
/// excuse no failure, so they count as harmless too.
const HARMLESS: [&str; 5] = [
    "torn",
    "reaches recall",
    "while segments were merged",
    "from L2 fails its checksum",
    "sweep of the store is skipped",
];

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
    /// Takes the messages that need a fault as their cause.
    ///
    /// # Panics
    /// If one tells of a panic, which no fault excuses.
    pub(crate) fn take(&self) -> Vec<String> {
        let mut all = std::mem::take(&mut *self.0.lock());
        assert!(!all.iter().any(|text| text.contains("panic")), "the engine logs {all:?}");
        all.retain(|text| !HARMLESS.iter().any(|words| text.contains(words)));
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
