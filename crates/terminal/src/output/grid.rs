//! Tables that fit the terminal.

use super::fitting::{cut, wrapped};
use super::{harmless, line, note, terminal_width};
use crate::failure::Failure;
use comfy_table::{Cell, CellAlignment, Table};
use console::measure_text_width;

/// The spaces around a cell.
const PADDING: usize = 2;

/// A text that is cut shorter than this says too little. Numbers are not cut, but ids may be texts.
const TEXT_WIDTH_MIN: usize = 12;
const NUMBER_WIDTH_MIN: usize = 36;

/// A text that goes on in further lines gets at least this much.
const WRAPPED_WIDTH_MIN: usize = 30;

/// The alignment of a [`Grid`] column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Align {
    /// For text.
    Left,
    /// For numbers.
    Right,
}

/// A table of aligned columns with one line for each row. In a terminal, long texts are cut, and
/// the last columns are left out if that is not enough. Piped output is whole.
pub struct Grid {
    aligns: Vec<Align>,
    /// The headings, then the rows.
    lines: Vec<Vec<String>>,
    width: Option<usize>,
    /// If nothing may be lost: the headings of the columns that name a row.
    keys: Option<&'static [&'static str]>,
}

impl Grid {
    /// An empty table with these headings.
    pub fn new(columns: &[(&str, Align)]) -> Self {
        let aligns = columns.iter().map(|(_, align)| *align).collect();
        let width = terminal_width().map(usize::from);
        let mut grid = Self { aligns, lines: Vec::new(), width, keys: None };
        grid.row(columns.iter().map(|(name, _)| name.to_uppercase()));
        grid
    }

    /// Makes the table lose nothing in a terminal. Long texts go on in further lines, and columns
    /// in a further table, which repeats the first one and those headed by `keys`.
    #[must_use]
    pub fn whole(self, keys: &'static [&'static str]) -> Self {
        Self { keys: Some(keys), ..self }
    }

    /// Adds a row.
    pub fn row(&mut self, cells: impl IntoIterator<Item = String>) {
        // A letter with its accents is several characters.
        let letters_max =
            self.width.filter(|_| self.keys.is_none()).map_or(usize::MAX, |width| 4 * width);
        let cell = |text: String| {
            let letters = text.chars().take(letters_max);
            let flat: String = letters.map(|it| if it.is_control() { ' ' } else { it }).collect();
            harmless(&flat).into_owned()
        };
        self.lines.push(cells.into_iter().take(self.aligns.len()).map(cell).collect());
    }

    /// Prints the table to standard output.
    pub fn print(&self) -> Result<(), Failure> {
        let widths = self.widths();
        line(self.text(&widths))?;
        let left_out = &self.lines[0][widths.len()..];
        if left_out.is_empty() {
            return Ok(());
        }
        if let Some(keys) = self.keys {
            line("")?;
            return self.rest(widths.len(), keys).print();
        }
        let text = format!("no room for {}; pipe the output to see all", left_out.join(", "));
        wrapped(&text, self.width.unwrap_or(usize::MAX)).into_iter().for_each(note);
        Ok(())
    }

    /// The table without its first `shown` columns, but for those that name a row.
    fn rest(&self, shown: usize, keys: &[&str]) -> Self {
        let is_key = |at: usize| at == 0 || keys.contains(&&*self.lines[0][at].to_lowercase());
        // If only these had room, they would take it again.
        let repeats = !(0..shown).all(is_key);
        let kept = (0..self.aligns.len()).filter(|at| *at >= shown || repeats && is_key(*at));
        let kept = Vec::from_iter(kept);
        let cells =
            |all: &Vec<String>| kept.iter().filter_map(|at| all.get(*at).cloned()).collect();
        let aligns = kept.iter().map(|at| self.aligns[*at]).collect();
        Self { aligns, lines: self.lines.iter().map(cells).collect(), ..*self }
    }

    fn text(&self, widths: &[usize]) -> String {
        let mut table = Table::new();
        table.load_style(comfy_table::presets::NOTHING);
        let fitted =
            widths.iter().enumerate().map(|(at, width)| self.fitted(at, *width).into_iter());
        let mut columns = Vec::from_iter(fitted);
        for _ in &self.lines {
            table.add_row(columns.iter_mut().zip(&self.aligns).map(|(texts, align)| {
                Cell::new(texts.next().unwrap_or_default()).set_alignment(match align {
                    Align::Left => CellAlignment::Left,
                    Align::Right => CellAlignment::Right,
                })
            }));
        }
        table.trim_fmt()
    }

    /// The cells of a column, none wider than `width`.
    fn fitted(&self, column: usize, width: usize) -> Vec<String> {
        let texts = self.lines.iter().map(|cells| cells.get(column).map_or("", String::as_str));
        match (self.width, self.keys) {
            (None, _) => texts.map(str::to_owned).collect(),
            (Some(_), None) => cut(&Vec::from_iter(texts), width),
            (Some(_), Some(_)) => texts.map(|text| wrapped(text, width).join("\n")).collect(),
        }
    }

    /// The width of each column that is shown.
    fn widths(&self) -> Vec<usize> {
        let Some(room) = self.width else { return vec![usize::MAX; self.aligns.len()] };
        let text_min = self.keys.map_or(TEXT_WIDTH_MIN, |_| WRAPPED_WIDTH_MIN);
        let (mut columns, mut used) = (Vec::new(), 0);
        for (at, align) in self.aligns.iter().enumerate() {
            let cells = self.lines.iter().filter_map(|cells| cells.get(at));
            let whole = cells.map(|text| measure_text_width(text)).max().unwrap_or(0);
            let least = whole.min(match align {
                Align::Left => measure_text_width(&self.lines[0][at]).max(text_min),
                Align::Right => NUMBER_WIDTH_MIN,
            });
            used += least + PADDING;
            if used > room && at > 0 {
                break;
            }
            columns.push((least, whole));
        }
        // The longest texts give way first.
        let cut =
            |limit: usize| columns.iter().map(move |(least, whole)| limit.clamp(*least, *whole));
        let fits = |limit: &usize| cut(*limit).map(|width| width + PADDING).sum::<usize>() <= room;
        cut((0..=room).rev().find(fits).unwrap_or(0)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(width: Option<usize>) -> Vec<String> {
        let (number, text) = (Align::Right, Align::Left);
        let columns = [("score", number), ("word", text), ("gloss", text), ("category", text)];
        let mut grid = Grid { width, ..Grid::new(&columns) };
        let gloss = "a body of water, 湖, with land all around";
        grid.row(["0.98765", "la\u{202e}ke\n", gloss, "noun.object"].map(String::from));
        grid.text(&grid.widths()).lines().map(str::to_owned).collect()
    }

    #[test]
    fn a_table_fits_the_terminal_and_keeps_its_numbers_38() {
        let whole =
            " 0.98765  la\\u202eke   a body of water, 湖, with land all around  noun.object";
        assert_eq!([&shown(None)[1], &shown(Some(200))[1]], [whole; 2]);
        assert_eq!(shown(Some(56))[1], " 0.98765  la\\u202eke   a body of water, …  noun.object");
        assert_eq!(shown(Some(25)), ["   SCORE  WORD", " 0.98765  la\\u202eke"]);
        for width in 9..100 {
            let lines = shown(Some(width));
            assert!(lines.iter().all(|line| measure_text_width(line) <= width), "{lines:#?}");
            assert!(lines.len() == 2 && lines[1].contains("0.98765"), "{lines:#?}");
        }
    }
}
