//! Summarizes all cells.

use super::cells::Cell;
use vicinal_planner::BadAnswers;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Prints a line for each cell.
pub(super) fn print_cells(cells: &[Cell]) -> Result<(), Failure> {
    let names = [
        "k",
        "passing",
        "asked",
        "found",
        "±",
        BadAnswers::HEADER,
        "expected",
        "at least",
        "% no bound",
        "by",
    ];
    let columns = names.map(|name| (name, Align::Right));
    let left = [("queries", Align::Left), ("wanted", Align::Left), ("among", Align::Left)];
    let columns: Vec<_> = left.into_iter().chain(columns).chain([("", Align::Left)]).collect();
    let mut grid = Grid::new(&columns);
    for cell in cells {
        let verdict = match (cell.is_covered(), cell.is_kept()) {
            (true, true) => "",
            (true, false) => "less than asked",
            (false, true) => "below its bound",
            (false, false) => "below its bound, less than asked",
        };
        grid.row([
            cell.queries.clone(),
            cell.form.clone(),
            cell.among.clone(),
            output::count(cell.k.into()),
            output::count(cell.passing_rows),
            format!("{:.2}", cell.min_recall),
            format!("{:.4}", cell.recall),
            format!("{:.4}", cell.standard_error),
            cell.bad_answers.map_or_else(String::new, BadAnswers::cell),
            format!("{:.4}", cell.expected),
            format!("{:.4}", cell.at_least),
            format!("{:.0}", 100.0 * cell.unbounded),
            format!("{} {}", cell.grounds_queries, cell.grounds),
            verdict.to_owned(),
        ]);
    }
    grid.print()
}

/// One line for all cells, and one for those that an index was searched in. A third counts
/// the cells that lack bounds, since a bound of 0 always holds.
pub(super) fn of(cells: &[Cell]) -> Vec<String> {
    let searched: Vec<_> = cells.iter().filter(|cell| !cell.is_exact()).collect();
    let all = line("all cells", &cells.iter().collect::<Vec<_>>());
    let mut lines = vec![all, line("where an index was searched", &searched)];
    let unbounded_count = cells.iter().filter(|cell| cell.unbounded > 0.0).count();
    if unbounded_count > 0 {
        lines.push(format!("cells with reports that had no bound: {unbounded_count}"));
    }
    lines
}

fn line(which: &str, cells: &[&Cell]) -> String {
    let count = cells.len();
    if count == 0 {
        return format!("{which}: none");
    }
    let percent = |is: fn(&Cell) -> bool| {
        100.0 * cells.iter().filter(|cell| is(cell)).count() as f64 / count as f64
    };
    let mut widths: Vec<_> = cells.iter().map(|cell| cell.expected - cell.at_least).collect();
    widths.sort_unstable_by(f64::total_cmp);
    let (covered, kept) = (percent(Cell::is_covered), percent(Cell::is_kept));
    let width = widths[count / 2];
    format!(
        "{which}: {count}; the bound holds in {covered:.1} %, its median width is {width:.4}; what was asked for was found in {kept:.1} %"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exact_cells_count_among_all_only() {
        let cell = |recall, grounds: &str| Cell {
            queries: "q".into(),
            query_count: 1,
            rows: 10,
            k: 1,
            form: "nearest".into(),
            among: "all".into(),
            passing_rows: 10,
            min_recall: 0.9,
            recall,
            bad_answers: None,
            standard_error: 0.0,
            expected: 0.95,
            at_least: 0.92,
            unbounded: 0.0,
            grounds: grounds.into(),
            grounds_queries: 1,
        };
        let said =
            of(&[cell(1.0, "exact"), cell(0.91, "rows"), cell(0.5, "rows"), cell(0.93, "queries")]);
        assert!(said[0].contains(": 4; the bound holds in 50.0 %"), "{}", said[0]);
        assert!(said[0].ends_with("found in 75.0 %"), "{}", said[0]);
        assert!(said[1].contains(": 3; the bound holds in 33.3 %"), "{}", said[1]);
        assert!(said[1].contains("width is 0.0300"), "{}", said[1]);
        assert_eq!(said.len(), 2);
        let said = of(&[Cell { unbounded: 0.5, ..cell(1.0, "nothing") }]);
        assert_eq!(said[2], "cells with reports that had no bound: 1");
        assert_eq!(of(&[])[0], "all cells: none");
    }
}
