//! The request that a log line belongs to.
//!
//! A span of `tracing` would cost every request thousands of instructions, and most requests log
//! nothing. A tag is a value of the task, which only the writing of a line looks at.

use std::fmt;
use std::sync::{Arc, OnceLock};
use tokio::task::futures::TaskLocalFuture;
use tracing::{Event, Subscriber};
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::fmt::format::{DefaultFields, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

tokio::task_local! {
    static TAG: Tag;
}

/// Names a request in log lines. Work that moves to another task or thread takes it along.
#[derive(Clone, Default)]
pub struct Tag(Option<Arc<Request>>);

struct Request {
    id: u64,
    rpc: &'static str,
    collection: OnceLock<String>,
}

/// The fields of a line of text, behind those of its request.
pub(super) struct TaggedText;

/// A line of JSON, with its request under the key `span`.
pub(super) struct TaggedJson<F>(pub(super) F);

impl Tag {
    /// That of a request which has just arrived.
    pub fn new(id: u64, rpc: &'static str) -> Self {
        Self(Some(Arc::new(Request { id, rpc, collection: OnceLock::new() })))
    }

    /// That of the running work. Outside a request it names nothing.
    pub fn current() -> Self {
        TAG.try_with(Self::clone).unwrap_or_default()
    }

    /// Adds the collection to the current tag, unless that has one.
    pub fn note_collection(name: &str) {
        Self::with_request(|request| _ = request.collection.get_or_init(|| name.to_owned()));
    }

    /// Gives the tag to all lines that a future logs.
    pub fn scope<F: Future>(self, work: F) -> TaskLocalFuture<Self, F> {
        TAG.scope(self, work)
    }

    /// The same for a function.
    pub fn during<T>(&self, work: impl FnOnce() -> T) -> T {
        TAG.sync_scope(self.clone(), work)
    }

    fn with_request<T>(look: impl FnOnce(&Request) -> T) -> Option<T> {
        TAG.try_with(|tag| tag.0.as_deref().map(look)).ok().flatten()
    }
}

impl<'a> FormatFields<'a> for TaggedText {
    fn format_fields<R: RecordFields>(&self, mut line: Writer<'a>, fields: R) -> fmt::Result {
        let tagged = Tag::with_request(|Request { id, rpc, collection }| {
            write!(line, "request{{request_id={id:016x} rpc={rpc:?}")?;
            collection.get().map_or(Ok(()), |name| write!(line, " collection={name:?}"))?;
            line.write_str("}: ")
        });
        tagged.transpose()?;
        DefaultFields::new().format_fields(line, fields)
    }
}

impl<S, N, F: FormatEvent<S, N>> FormatEvent<S, N> for TaggedJson<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        cx: &FmtContext<'_, S, N>,
        mut line: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let span = Tag::with_request(|Request { id, rpc, collection }| {
            let mut span = serde_json::json!({ "name": "request", "request_id": format!("{id:016x}"), "rpc": rpc });
            collection.get().into_iter().for_each(|name| span["collection"] = name.as_str().into());
            span
        });
        let Some(span) = span else { return self.0.format_event(cx, line, event) };
        let mut object = String::new();
        self.0.format_event(cx, Writer::new(&mut object), event)?;
        writeln!(
            line,
            "{},\"span\":{span}}}",
            object.trim_end().strip_suffix('}').ok_or(fmt::Error)?
        )
    }
}
