//! Tables that fit the terminal.

use super::{harmless, line, note, terminal_width};
use crate::failure::Failure;
use comfy_table::{Cell, CellAlignment, Table};
use console::{measure_text_width, truncate_str};

/// The spaces around a cell.
const PADDING: usize = 2;

/// A text that is cut shorter than this says too little. Numbers are not cut, but ids may be texts.
const TEXT_WIDTH_MIN: usize = 12;
const NUMBER_WIDTH_MIN: usize = 36;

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
}

impl Grid {
    /// An empty table with these headings.
    pub fn new(columns: &[(&str, Align)]) -> Self {
        let aligns = columns.iter().map(|(_, align)| *align).collect();
        let mut grid = Self { aligns, lines: Vec::new(), width: terminal_width().map(usize::from) };
        grid.row(columns.iter().map(|(name, _)| name.to_uppercase()));
        grid
    }

    /// Adds a row.
    pub fn row(&mut self, cells: impl IntoIterator<Item = String>) {
        // A letter with its accents is several characters.
        let letters_max = self.width.map_or(usize::MAX, |width| 4 * width);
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
        if !left_out.is_empty() {
            note(format_args!(
                "too wide for the terminal, so left out: {}; pipe the output to see all",
                left_out.join(" ")
            ));
        }
        Ok(())
    }

    fn text(&self, widths: &[usize]) -> String {
        let mut table = Table::new();
        table.load_style(comfy_table::presets::NOTHING);
        for cells in &self.lines {
            table.add_row(cells.iter().zip(widths).zip(&self.aligns).map(
                |((text, width), align)| {
                    let is_cut = self.width.is_some() && measure_text_width(text) > *width;
                    let text = if is_cut { truncate_str(text, *width, "…") } else { text.into() };
                    Cell::new(text).set_alignment(match align {
                        Align::Left => CellAlignment::Left,
                        Align::Right => CellAlignment::Right,
                    })
                },
            ));
        }
        table.trim_fmt()
    }

    /// The width of each column that is shown.
    fn widths(&self) -> Vec<usize> {
        let Some(room) = self.width else { return vec![usize::MAX; self.aligns.len()] };
        let (mut columns, mut used) = (Vec::new(), 0);
        for (at, align) in self.aligns.iter().enumerate() {
            let cells = self.lines.iter().filter_map(|cells| cells.get(at));
            let whole = cells.map(|text| measure_text_width(text)).max().unwrap_or(0);
            let least = whole.min(match align {
                Align::Left => measure_text_width(&self.lines[0][at]).max(TEXT_WIDTH_MIN),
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
