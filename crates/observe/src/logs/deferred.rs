//! Formats the fields of a request's span only when a line needs them. Most requests log nothing, and
//! formatting costs them several thousand instructions.

use parking_lot::Mutex;
use std::fmt::{Debug, Write as _};
use tracing::field::{Field, Value, Visit, display};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

/// The name of the span that the gate opens. Its fields are all texts.
const REQUEST: &str = "request";

/// The layer that writes lines, which learns of a request with its first line.
pub(super) struct Deferred<L> {
    lines: L,
    /// Held while fields are handed over, so that another thread writes no line without them.
    /// Rank: before the extensions of spans.
    handing: Mutex<()>,
}

/// The values of a span, one after the other.
struct Kept {
    text: String,
    values: Vec<KeptValue>,
}

struct KeptValue {
    field: Field,
    end: usize,
    /// Whether it was a string, which lines of text put in quotes.
    is_quoted: bool,
}

impl<L> Deferred<L> {
    pub(super) fn new(lines: L) -> Self {
        Self { lines, handing: Mutex::new(()) }
    }
}

impl<S: Subscriber + for<'a> LookupSpan<'a>, L: Layer<S>> Layer<S> for Deferred<L> {
    fn on_new_span(&self, attributes: &Attributes<'_>, id: &Id, cx: Context<'_, S>) {
        if attributes.metadata().name() != REQUEST {
            return self.lines.on_new_span(attributes, id, cx);
        }
        let values = Vec::with_capacity(attributes.fields().len());
        let mut kept = Kept { text: String::with_capacity(64), values };
        attributes.record(&mut kept);
        cx.span(id).expect("it has just been made").extensions_mut().insert(kept);
    }

    fn on_record(&self, id: &Id, values: &Record<'_>, cx: Context<'_, S>) {
        let keep = |kept: &mut Kept| values.record(kept);
        if cx.span(id).and_then(|span| span.extensions_mut().get_mut().map(keep)).is_none() {
            self.lines.on_record(id, values, cx);
        }
    }

    fn on_event(&self, event: &Event<'_>, cx: Context<'_, S>) {
        for span in cx.event_scope(event).into_iter().flatten().chain(cx.lookup_current()) {
            let _handing = self.handing.lock();
            let Some(Kept { text, values }) = span.extensions_mut().remove() else { continue };
            let mut start = 0;
            for KeptValue { field, end, is_quoted } in values {
                let text = &text[std::mem::replace(&mut start, end)..end];
                let plain = display(text);
                let value: &dyn Value = if is_quoted { &text } else { &plain };
                // As the macros of `tracing` make their values.
                let pair = [(&field, Some(value))];
                let values = span.fields().value_set(&pair);
                self.lines.on_record(&span.id(), &Record::new(&values), cx.clone());
            }
        }
        self.lines.on_event(event, cx);
    }
}

impl Visit for Kept {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.text.push_str(value);
        self.values.push(KeptValue { field: field.clone(), end: self.text.len(), is_quoted: true });
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        write!(self.text, "{value:?}").expect("a string takes all text");
        let end = self.text.len();
        self.values.push(KeptValue { field: field.clone(), end, is_quoted: false });
    }
}
