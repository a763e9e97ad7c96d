//! Everything that is printed: lines, tables, JSON, progress bars, the error line.

mod fitting;
mod grid;

pub use grid::{Align, Grid};

use crate::failure::Failure;
use console::Term;
use indicatif::{ProgressBar, ProgressStyle};
use serde::Serialize;
use std::borrow::Cow;
use std::io::{ErrorKind, Write as _};
use std::time::Duration;
use vicinal_client::Value;
use vicinal_filter::print_timestamp;

/// The width that texts are cut to where there is no terminal.
const WIDTH_ELSEWHERE: usize = 120;

/// Whether a result is printed for people or for programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// Lines and tables.
    Text,
    /// JSON.
    Json,
}

/// From the flag `--json`.
impl From<bool> for Form {
    fn from(is_json: bool) -> Self {
        if is_json { Self::Json } else { Self::Text }
    }
}

/// Prints a line to standard output.
pub fn line(text: impl std::fmt::Display) -> Result<(), Failure> {
    let text = text.to_string();
    let shown =
        if text.contains(steers) && is_terminal() { harmless(&text) } else { (&text).into() };
    match writeln!(std::io::stdout(), "{shown}") {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Err(Failure::OutputClosed),
        Err(error) => Err(Failure::new(format!("cannot write to standard output: {error}"))),
    }
}

/// Prints a text after a label. A terminal gets it broken between words, and a pipe as one line.
pub fn labelled(label: &str, text: impl std::fmt::Display) -> Result<(), Failure> {
    let Some(width) = terminal_width() else { return line(format_args!("{label}{text}")) };
    let indent = console::measure_text_width(label);
    let room = usize::from(width).saturating_sub(indent);
    let lines = fitting::wrapped(&harmless(&text.to_string()), room);
    line(format_args!("{label}{}", lines.join(&format!("\n{:indent$}", ""))))
}

/// Prints a text like [`labelled`], without a label.
pub fn sentence(text: impl std::fmt::Display) -> Result<(), Failure> {
    labelled("", text)
}

/// Prints a value as one line of JSON.
pub fn json(value: &impl Serialize) -> Result<(), Failure> {
    let text = serde_json::to_string(value)
        .map_err(|error| Failure::new(format!("the result does not go into JSON: {error}")))?;
    line(text)
}

/// Prints a note to standard error, apart from the result.
pub fn note(text: impl std::fmt::Display) {
    // If standard error is closed, there is nowhere to report that.
    let _closed = writeln!(std::io::stderr(), "{}", harmless(&text.to_string()));
}

/// Whether a terminal would act on the character: it begins an escape sequence, or changes the
/// direction of the text behind it.
fn steers(letter: char) -> bool {
    letter.is_control() && !matches!(letter, '\n' | '\t')
        || matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Spells out the characters that a terminal would act on, in the way that JSON does.
pub fn harmless(text: &str) -> Cow<'_, str> {
    if !text.contains(steers) {
        return text.into();
    }
    let spelled = |letter: char| {
        if steers(letter) { format!("\\u{:04x}", u32::from(letter)) } else { letter.to_string() }
    };
    text.chars().map(spelled).collect()
}

/// Whether standard output is a terminal.
pub fn is_terminal() -> bool {
    Term::stdout().is_term()
}

/// Columns of the terminal, if standard output is one.
fn terminal_width() -> Option<u16> {
    let (_, columns) = Term::stdout().size_checked()?;
    is_terminal().then_some(columns)
}

/// Lines of the terminal, if standard output is one.
pub fn terminal_height() -> Option<usize> {
    Term::stdout().size_checked().map(|(lines, _)| lines.into())
}

/// Truncates a text to fit a line in which `others` columns are already taken.
pub fn cut(text: &str, others: usize) -> String {
    let width = terminal_width().map_or(WIDTH_ELSEWHERE, usize::from);
    let room = width.saturating_sub(others).max(20);
    if text.chars().count() <= room {
        return text.to_owned();
    }
    let mut start: String = text.chars().take(room - 1).collect();
    start.push('…');
    start
}

/// A bar with rate and remaining time; hidden when standard error is not a terminal.
pub fn bar(total: u64, what: &str) -> ProgressBar {
    ticking_bar(total, what, "{human_pos}/{human_len}  {per_sec}")
}

/// A [`bar`] over rows, or a plain count of them where their total is not known.
pub fn rows_bar(total: Option<u64>, what: &str) -> ProgressBar {
    let bar = bar(total.unwrap_or(u64::MAX), what);
    if total.is_none() {
        let template = format!("{what} {{spinner}} {{human_pos}} rows  {{elapsed}}");
        bar.set_style(
            ProgressStyle::with_template(&template).expect("the template has only known keys"),
        );
    }
    bar
}

/// A bar over bytes with rate and remaining time; hidden like [`bar`].
pub fn bytes_bar(what: &str) -> ProgressBar {
    ticking_bar(0, what, "{binary_bytes}/{binary_total_bytes}  {binary_bytes_per_sec}")
}

fn ticking_bar(total: u64, what: &str, figures: &str) -> ProgressBar {
    let template = format!("{what} {{wide_bar}} {{percent:>3}} %  {figures}  {{eta}} left");
    let style = ProgressStyle::with_template(&template).expect("the template has only known keys");
    let bar = ProgressBar::new(total).with_style(style);
    bar.enable_steady_tick(Duration::from_millis(200));
    bar
}

/// A sign of life for work whose progress is not known; hidden like [`bar`].
pub fn spinner(what: &str) -> ProgressBar {
    let bar = bar(0, what);
    let template = format!("{what} {{spinner}} {{elapsed}}");
    bar.set_style(
        ProgressStyle::with_template(&template).expect("the template has only known keys"),
    );
    bar
}

/// Waits for work behind a [`spinner`].
pub async fn spinning<T>(what: &str, work: impl Future<Output = T>) -> T {
    let spinner = spinner(what);
    let outcome = work.await;
    spinner.finish_and_clear();
    outcome
}

/// A text as one word of a shell's command.
pub fn shell_word(text: &str) -> String {
    let is_plain = text.chars().all(|letter| letter.is_alphanumeric() || "/._-:,".contains(letter));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

/// Formats a value for a table cell. Null is spelled out, since an empty cell would be ambiguous.
pub fn cell(value: &Value<'_>) -> String {
    if matches!(value, Value::Null) { "null".to_owned() } else { text(value) }
}

/// A value as people read it.
pub fn text(value: &Value<'_>) -> String {
    match value {
        Value::Timestamp(micros) => print_timestamp(*micros).unwrap_or_else(|| micros.to_string()),
        Value::Float32(value) => float(f64::from(*value), value),
        Value::Float(value) => float(*value, value),
        Value::Vector(values) => list(values.iter().map(|value| float(f64::from(*value), value))),
        Value::Array(items) => list(items.iter().map(text)),
        Value::Null | Value::Bool(_) | Value::Int(_) | Value::Text(_) | Value::Json(_) => {
            value.to_string()
        }
    }
}

/// Formats a float, with an exponent if it would otherwise have many zeros.
fn float(value: f64, written: &(impl std::fmt::Display + std::fmt::LowerExp)) -> String {
    let is_short = value == 0.0 || (1e-7..1e16).contains(&value.abs());
    if is_short { written.to_string() } else { format!("{written:e}") }
}

fn list(items: impl Iterator<Item = String>) -> String {
    format!("[{}]", items.collect::<Vec<_>>().join(","))
}

/// Converts a value to JSON. A JSON column's document is embedded as it is.
pub fn value_json(value: &Value<'_>) -> serde_json::Value {
    match value {
        Value::Null => serde_json::Value::Null,
        Value::Bool(value) => (*value).into(),
        Value::Int(value) | Value::Timestamp(value) => (*value).into(),
        Value::Float32(value) => (*value).into(),
        Value::Float(value) => (*value).into(),
        Value::Text(text) => (*text).into(),
        Value::Json(text) => vicinal_types::parse_json(text).unwrap_or_else(|_| (*text).into()),
        Value::Vector(values) => values.clone().into(),
        Value::Array(items) => items.iter().map(value_json).collect(),
    }
}

/// Formats a count with thousands separators.
pub fn count(count: u64) -> String {
    indicatif::HumanCount(count).to_string()
}

/// Formats a rounded number with thousands separators.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "rates and counts are positive and far below 2^64"
)]
pub fn rate(number: f64) -> String {
    count(number.round() as u64)
}

/// Bytes in the largest fitting unit.
pub fn bytes(bytes: u64) -> String {
    indicatif::BinaryBytes(bytes).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_cannot_steer_the_terminal_38() {
        assert_eq!(harmless("a\x1b[2J\u{202e}\u{9b}\r\nä"), "a\\u001b[2J\\u202e\\u009b\\u000d\nä");
    }

    #[test]
    fn values_are_short_and_exact() {
        let floats = [1e308, -0.1, 0.0, 1e16, 123_456.75, 5e-324].map(Value::Float);
        assert_eq!(text(&Value::Array(floats.to_vec())), "[1e308,-0.1,0,1e16,123456.75,5e-324]");
        assert_eq!(text(&Value::Vector(vec![3e38, 0.1])), "[3e38,0.1]");
        assert_eq!(text(&Value::Float32(0.1)), "0.1");
        let times = vec![Value::Timestamp(1_799_107_200_000_000)];
        assert_eq!(text(&Value::Array(times)), "[2027-01-05T00:00:00Z]");
        assert_eq!([text(&Value::Null), cell(&Value::Null)], ["", "null"]);
    }
}
