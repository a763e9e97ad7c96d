//! Log lines on standard error, for people or for machines.

mod tag;

pub use tag::Tag;

use crate::error::SetupError;
use std::io::IsTerminal as _;
use tag::{TaggedJson, TaggedText};
use tracing::Subscriber;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use vicinal_config::{LogConfig, LogFormat};

/// The subscriber that turns events into lines.
type Lines = Box<dyn Subscriber + Send + Sync>;

/// The target that stands for all crates of the server.
const SERVER: &str = "vicinal_server";

/// The other crates that it stands for.
const SERVER_PARTS: [&str; 6] = [
    "vicinal_gate",
    "vicinal_observe",
    "vicinal_service",
    "vicinal_snapshots",
    "vicinal_store",
    "vicinal_transport",
];

/// The start of the targets of foyer, which tells its own steps at the level `info`.
const FOYER: &str = "foyer";

/// Whether text lines are coloured.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Colours {
    On,
    Off,
}

/// Starts logging for the whole process.
///
/// # Errors
/// [`SetupError::Logs`] if the filter is invalid, or logging was already started.
pub fn start_logs(config: &LogConfig) -> Result<(), SetupError> {
    let colours = if std::io::stderr().is_terminal() { Colours::On } else { Colours::Off };
    let lines = lines(config, std::io::stderr, colours)?;
    lines.try_init().map_err(|error| SetupError::Logs(error.to_string()))
}

/// Lines written to `writer`; those inside a request carry its [`Tag`].
fn lines<W>(config: &LogConfig, writer: W, colours: Colours) -> Result<Lines, SetupError>
where
    W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
{
    let filter: Result<Targets, _> = config.level.parse();
    let filter = quiet_foyer(widened(filter.map_err(|error| SetupError::Logs(error.to_string()))?));
    let lines = tracing_subscriber::fmt::layer().with_writer(writer);
    let filtered = tracing_subscriber::registry().with(filter);
    Ok(match config.format {
        LogFormat::Text => {
            let lines = lines.with_ansi(colours == Colours::On).with_target(false);
            Box::new(filtered.with(lines.fmt_fields(TaggedText)))
        }
        LogFormat::Json => {
            let lines = lines.json().flatten_event(true).with_span_list(false);
            Box::new(filtered.with(lines.map_event_format(TaggedJson)))
        }
    })
}

/// Gives the server's level to those of its crates that have none of their own.
fn widened(filter: Targets) -> Targets {
    let level_of = |name| filter.iter().find(|(target, _)| *target == name).map(|(_, level)| level);
    let Some(level) = level_of(SERVER) else { return filter };
    let parts = SERVER_PARTS.map(|part| (part, level_of(part).unwrap_or(level)));
    filter.with_targets(parts)
}

/// Lets foyer only warn at the level `info`, unless it has a level of its own.
fn quiet_foyer(filter: Targets) -> Targets {
    let is_named = filter.iter().any(|(target, _)| target == FOYER);
    if is_named || filter.default_level() != Some(LevelFilter::INFO) {
        return filter;
    }
    filter.with_target(FOYER, LevelFilter::WARN)
}

#[cfg(test)]
mod tests {
    use super::*;
    use parking_lot::Mutex;
    use std::io::{self, Write};
    use std::sync::Arc;

    #[derive(Clone, Default)]
    struct Sink(Arc<Mutex<Vec<u8>>>);

    impl Write for Sink {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn lines_of(level: &str, format: LogFormat, work: fn()) -> Vec<String> {
        let sink = Sink::default();
        let writer = sink.clone();
        let config = LogConfig { level: level.to_owned(), format };
        let lines = lines(&config, move || writer.clone(), Colours::Off).expect("a right filter");
        tracing::subscriber::with_default(lines, work);
        let bytes = sink.0.lock().clone();
        String::from_utf8(bytes).expect("UTF-8").lines().map(str::to_owned).collect()
    }

    /// The lines of two events inside a request and one outside.
    fn written(level: &str, format: LogFormat) -> Vec<String> {
        lines_of(level, format, || {
            tracing::info!("outside");
            Tag::new(0xff, "Rows.Get").during(|| {
                tracing::debug!("quiet");
                tracing::warn!(segment = 3, "inside");
            });
        })
    }

    #[test]
    fn a_line_has_the_fields_that_its_request_has_by_then() {
        let work = || {
            let moved = Tag::new(15, "Rows.Get").during(|| {
                tracing::info!("first");
                Tag::note_collection("é \"b\"");
                Tag::current()
            });
            moved.during(|| tracing::info!("second"));
        };
        let (text, id) = (lines_of("info", LogFormat::Text, work), "000000000000000f");
        let start = format!(r#"INFO request{{request_id={id} rpc="Rows.Get""#);
        assert!(text[0].ends_with(&format!("{start}}}: first")), "{text:?}");
        assert!(
            text[1].ends_with(&format!(r#"{start} collection="é \"b\""}}: second"#)),
            "{text:?}"
        );
        let json = lines_of("info", LogFormat::Json, work);
        let line: serde_json::Value = serde_json::from_str(&json[1]).expect("JSON");
        let span = serde_json::json!({ "name": "request", "request_id": id, "rpc": "Rows.Get", "collection": "é \"b\"" });
        assert_eq!(line["span"], span);
    }

    #[test]
    fn every_line_of_a_request_carries_its_id() {
        let text = written("info", LogFormat::Text);
        assert_eq!(text.len(), 2, "{text:?}");
        assert!(!text[0].contains("request"), "{}", text[0]);
        assert!(text[1].contains("00ff rpc=") && text[1].contains("segment=3"), "{}", text[1]);
        assert_eq!(written("warn", LogFormat::Text).len(), 1);
        assert_eq!(written("debug", LogFormat::Text).len(), 3);
    }

    #[test]
    fn the_level_of_the_server_reaches_all_its_crates() {
        assert_eq!(written("warn,vicinal_server=debug", LogFormat::Text).len(), 3);
        assert_eq!(written("vicinal_server=debug,vicinal_observe=warn", LogFormat::Text).len(), 1);
        assert_eq!(written("warn,vicinal_engine=debug", LogFormat::Text).len(), 1);
    }

    #[test]
    fn foyer_only_warns_unless_more_is_asked_for() {
        let tells = |level: &str| {
            let filter = quiet_foyer(level.parse().expect("a filter"));
            filter.would_enable("foyer_storage::store", &tracing::Level::INFO)
        };
        assert_eq!(["info", "debug", "info,foyer=info"].map(tells), [false, true, true]);
    }

    #[test]
    fn json_lines_are_objects_with_the_same_fields() {
        let lines = written("info", LogFormat::Json);
        let line: serde_json::Value = serde_json::from_str(&lines[1]).expect("JSON");
        assert_eq!(line["message"], "inside");
        assert_eq!(line["segment"], 3);
        assert_eq!(line["span"]["request_id"], "00000000000000ff");
        assert_eq!(line["level"], "WARN");
    }
}
