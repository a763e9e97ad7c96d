//! Collects the warnings and errors that the engine logs.
//!
//! A job that fails or panics is only logged and tried again. No answer would show it.

use parking_lot::Mutex;
use std::fmt::Debug;
use std::sync::Arc;
use tracing::field::Field;
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

/// Words of the messages that a healthy node may log: about the end of the log after a crash, a
/// graph of very few rows, and a merge that gives way to a write.
const HARMLESS: [&str; 3] = ["torn", "reaches recall", "while segments were merged"];

/// Clones share their messages.
#[derive(Clone, Default)]
pub(crate) struct Warnings(Arc<Mutex<Vec<String>>>);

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
