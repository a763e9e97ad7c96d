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

/// What a favoured column gets at least. A column of the second width at most is never left out for one.
const FAVOURED_WIDTH_MIN: usize = 24;
const NARROW_WIDTH_MAX: usize = 12;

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
    /// The headings of the columns that get their room before others.
    favoured: Vec<String>,
}

/// The widths that a column may have.
struct Span {
    least: usize,
    whole: usize,
}

impl Grid {
    /// An empty table with these headings.
    pub fn new(columns: &[(&str, Align)]) -> Self {
        let aligns = columns.iter().map(|(_, align)| *align).collect();
        let width = terminal_width().map(usize::from);
        let mut grid = Self { aligns, lines: Vec::new(), width, keys: None, favoured: Vec::new() };
        grid.row(columns.iter().map(|(name, _)| name.to_uppercase()));
        grid
    }

    /// Makes the table lose nothing in a terminal. Long texts go on in further lines, and columns
    /// in a further table, which repeats the first one and those headed by `keys`.
    #[must_use]
    pub fn whole(self, keys: &'static [&'static str]) -> Self {
        Self { keys: Some(keys), ..self }
    }

    /// Gives some columns their room in a terminal first. Only narrow numbers before them come earlier.
    #[must_use]
    pub fn favouring(self, names: &[String]) -> Self {
        Self { favoured: names.iter().map(|name| name.to_uppercase()).collect(), ..self }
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
        let mut shown = self.with_room();
        let fitting = (shown.len() < self.aligns.len()).then(|| self.only(&shown));
        let fitting = fitting.as_ref().unwrap_or(self);
        let widths = fitting.widths();
        line(fitting.text(&widths))?;
        shown.truncate(widths.len());
        let others = (0..self.aligns.len()).filter(|at| !shown.contains(at));
        let left_out = Vec::from_iter(others.map(|at| self.lines[0][at].as_str()));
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
        self.only(&Vec::from_iter(kept))
    }

    /// The columns that have room beside the favoured ones, ascending. Without any, all may try.
    fn with_room(&self) -> Vec<usize> {
        let mut all = Vec::from_iter(0..self.aligns.len());
        let is_favoured = |at: &usize| self.favoured.contains(&self.lines[0][*at]);
        let (Some(mut room), Some(first)) = (self.width, all.iter().copied().find(is_favoured))
        else {
            return all;
        };
        let is_narrow = |at: usize| {
            at < first && self.aligns[at] == Align::Right && self.span(at).whole <= NARROW_WIDTH_MAX
        };
        all.sort_by_key(|at| (*at > 0 && !is_narrow(*at), !is_favoured(at)));
        all.retain(|at| {
            let left = room.checked_sub(self.span(*at).least + PADDING);
            room = left.unwrap_or(room);
            left.is_some() || *at == 0
        });
        all.sort_unstable();
        all
    }

    fn only(&self, kept: &[usize]) -> Self {
        let cells =
            |all: &Vec<String>| kept.iter().filter_map(|at| all.get(*at).cloned()).collect();
        let aligns = kept.iter().map(|at| self.aligns[*at]).collect();
        Self {
            aligns,
            lines: self.lines.iter().map(cells).collect(),
            favoured: self.favoured.clone(),
            ..*self
        }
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

    fn span(&self, column: usize) -> Span {
        let heading = &self.lines[0][column];
        let text_min = match self.keys {
            Some(_) => WRAPPED_WIDTH_MIN,
            None if self.favoured.contains(heading) => FAVOURED_WIDTH_MIN,
            None => TEXT_WIDTH_MIN,
        };
        let cells = self.lines.iter().filter_map(|cells| cells.get(column));
        let whole = cells.map(|text| measure_text_width(text)).max().unwrap_or(0);
        let least = whole.min(match self.aligns[column] {
            Align::Left => measure_text_width(heading).max(text_min),
            Align::Right => NUMBER_WIDTH_MIN,
        });
        Span { least, whole }
    }

    /// The width of each column that is shown.
    fn widths(&self) -> Vec<usize> {
        let Some(room) = self.width else { return vec![usize::MAX; self.aligns.len()] };
        let (mut columns, mut used) = (Vec::new(), 0);
        for at in 0..self.aligns.len() {
            let Span { least, whole } = self.span(at);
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
    fn issue_97_favoured_columns_get_room_before_a_long_id() {
        let (number, text) = (Align::Right, Align::Left);
        let columns =
            [("score", number), ("id", number), ("path", text), ("heading", text), ("text", text)];
        for (id_width, room, expected) in
            [(32, 80, &[0, 2, 3, 4][..]), (32, 120, &[0, 1, 2, 3, 4]), (5, 70, &[0, 1, 3, 4])]
        {
            let grid = Grid { width: Some(room), ..Grid::new(&columns) };
            let mut grid = grid.favouring(&["heading".into(), "text".into()]);
            grid.row([6, id_width, 30, 60, 200].map(|width| "x".repeat(width)));
            assert_eq!(grid.with_room(), expected);
            assert_eq!(grid.only(expected).widths().len(), expected.len());
        }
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
