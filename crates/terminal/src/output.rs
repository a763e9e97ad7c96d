//! Everything that is printed: lines, tables, JSON, progress bars, the error line.

use crate::failure::Failure;
use comfy_table::{Cell, CellAlignment, ContentArrangement, Row, Table};
use console::Term;
use indicatif::{ProgressBar, ProgressStyle};
use serde::Serialize;
use std::io::{ErrorKind, Write as _};
use std::time::Duration;
use vicinal_client::Value;
use vicinal_filter::print_timestamp;

/// The width that texts are cut to where there is no terminal.
const WIDTH_ELSEWHERE: usize = 120;

/// Prints a line to standard output.
pub fn line(text: impl std::fmt::Display) -> Result<(), Failure> {
    match writeln!(std::io::stdout(), "{text}") {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Err(Failure::OutputClosed),
        Err(error) => Err(Failure::new(format!("cannot write to standard output: {error}"))),
    }
}

/// Prints a value as one line of JSON.
pub fn json(value: &impl Serialize) -> Result<(), Failure> {
    let text = serde_json::to_string(value)
        .map_err(|error| Failure::new(format!("the result does not go into JSON: {error}")))?;
    line(text)
}

/// Says something that is not the result to standard error.
pub fn note(text: impl std::fmt::Display) {
    // There is nobody left to tell if standard error is closed.
    let _closed = writeln!(std::io::stderr(), "{text}");
}

/// Whether a person looks at standard output.
pub fn is_terminal() -> bool {
    Term::stdout().is_term()
}

/// Columns of the terminal, if standard output is one.
fn terminal_width() -> Option<u16> {
    let (_, columns) = Term::stdout().size_checked()?;
    is_terminal().then_some(columns)
}

/// The start of a long text: what a line has room for beside `others` columns.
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

/// How a column of a [`Grid`] is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Align {
    /// For text.
    Left,
    /// For numbers.
    Right,
}

/// A table of aligned columns, cut to the width of the terminal if there is one.
pub struct Grid {
    table: Table,
    aligns: Vec<Align>,
}

impl Grid {
    /// An empty table with these headings.
    pub fn new(columns: &[(&str, Align)]) -> Self {
        let mut table = Table::new();
        table.load_style(comfy_table::presets::NOTHING);
        if let Some(width) = terminal_width() {
            table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
        } else {
            // Who pipes a table wants all of it.
            table.set_content_arrangement(ContentArrangement::Disabled);
        }
        let aligns: Vec<_> = columns.iter().map(|(_, align)| *align).collect();
        let mut grid = Self { table, aligns };
        let header = grid.cells(columns.iter().map(|(name, _)| name.to_uppercase()));
        grid.table.set_header(header);
        grid
    }

    /// Adds a row; what does not fit is cut, so that a row stays a line.
    pub fn row(&mut self, cells: impl IntoIterator<Item = String>) {
        let mut row = self.cells(cells);
        row.max_height(1);
        self.table.add_row(row);
    }

    /// Prints the table to standard output.
    pub fn print(&self) -> Result<(), Failure> {
        line(self.table.trim_fmt())
    }

    fn cells(&self, cells: impl IntoIterator<Item = String>) -> Row {
        let cells = cells.into_iter().zip(&self.aligns).map(|(text, align)| {
            let text = text.replace(char::is_control, " ");
            Cell::new(text).set_alignment(match align {
                Align::Left => CellAlignment::Left,
                Align::Right => CellAlignment::Right,
            })
        });
        Row::from(cells.collect::<Vec<_>>())
    }
}

/// A bar with rate and remaining time; hidden when standard error is not a terminal.
pub fn bar(total: u64, what: &str) -> ProgressBar {
    let bar = ProgressBar::new(total);
    let template = format!(
        "{what} {{wide_bar}} {{percent:>3}} %  {{human_pos}}/{{human_len}}  {{per_sec}}  {{eta}} left"
    );
    bar.set_style(
        ProgressStyle::with_template(&template).expect("the template has only known keys"),
    );
    bar.enable_steady_tick(Duration::from_millis(200));
    bar
}

/// A bar over bytes with rate and remaining time; hidden like [`bar`].
pub fn bytes_bar(what: &str) -> ProgressBar {
    let bar = ProgressBar::new(0);
    let template = format!(
        "{what} {{wide_bar}} {{percent:>3}} %  {{binary_bytes}}/{{binary_total_bytes}}  {{binary_bytes_per_sec}}  {{eta}} left"
    );
    bar.set_style(
        ProgressStyle::with_template(&template).expect("the template has only known keys"),
    );
    bar.enable_steady_tick(Duration::from_millis(200));
    bar
}

/// A value as a cell of a table, where an empty one would not say that it is null.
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

/// A float as it is written: with an exponent where it would be a long row of zeros.
fn float(value: f64, written: &(impl std::fmt::Display + std::fmt::LowerExp)) -> String {
    let is_short = value == 0.0 || (1e-7..1e16).contains(&value.abs());
    if is_short { written.to_string() } else { format!("{written:e}") }
}

fn list(items: impl Iterator<Item = String>) -> String {
    format!("[{}]", items.collect::<Vec<_>>().join(","))
}

/// A value as JSON; a JSON column's document as itself.
pub fn value_json(value: &Value<'_>) -> serde_json::Value {
    match value {
        Value::Null => serde_json::Value::Null,
        Value::Bool(value) => (*value).into(),
        Value::Int(value) | Value::Timestamp(value) => (*value).into(),
        Value::Float32(value) => (*value).into(),
        Value::Float(value) => (*value).into(),
        Value::Text(text) => (*text).into(),
        Value::Json(text) => serde_json::from_str(text).unwrap_or_else(|_| (*text).into()),
        Value::Vector(values) => values.clone().into(),
        Value::Array(items) => items.iter().map(value_json).collect(),
    }
}

/// A count with its thousands set apart.
pub fn count(count: u64) -> String {
    indicatif::HumanCount(count).to_string()
}

/// A rounded number with its thousands set apart.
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
