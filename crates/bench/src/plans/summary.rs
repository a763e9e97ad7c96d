//! Summarizes the results of all filters.

use super::measure::{Line, Way};
use super::statistics::{quantile, rank_correlation};
use vicinal_planner::BadAnswers;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Where bands of selectivity end, in percent of the rows.
const BANDS: [f64; 10] = [0.1, 0.3, 1.0, 3.0, 10.0, 20.0, 40.0, 60.0, 80.0, 100.0];

/// A chosen plan may take this many times as long as the fastest.
const TIMES_MAX: f64 = 1.3;

/// The filters in one selectivity band.
fn band(lines: &[Line], at: usize) -> Vec<&Line> {
    let least = if at == 0 { 0.0 } else { BANDS[at - 1] };
    let percent = |line: &Line| 100.0 * line.passing_rows as f64 / line.rows.max(1) as f64;
    let is_in =
        |line: &&Line| (least..=BANDS[at]).contains(&percent(line)) && percent(line) > least;
    lines.iter().filter(is_in).collect()
}

/// The mean recall of the searches of a band.
fn recall(lines: &[&Line]) -> Option<f64> {
    let recalls: Vec<_> = lines.iter().filter_map(|line| line.recall).collect();
    (!recalls.is_empty()).then(|| recalls.iter().sum::<f64>() / recalls.len() as f64)
}

/// The fraction of filters whose chosen plans were nearly as fast as the fastest.
fn fast(lines: &[&Line]) -> Option<f64> {
    let times: Vec<_> = lines.iter().filter_map(|line| line.times()).collect();
    let fast = times.iter().filter(|times| **times <= TIMES_MAX).count();
    (!times.is_empty()).then(|| fast as f64 / times.len() as f64)
}

/// Prints a line for each band.
pub(super) fn print_bands(lines: &[Line], min_recall: f32) -> Result<(), Failure> {
    let names = ["% pass", "filters", "recall", BadAnswers::HEADER, "fast enough %", "index %"];
    let columns: Vec<_> = names.map(|name| (name, Align::Right)).into_iter().collect();
    let mut grid = Grid::new(&[&columns[..], &[("", Align::Left)]].concat());
    for (at, most) in BANDS.iter().enumerate() {
        let band = band(lines, at);
        let Some(recall) = recall(&band) else { continue };
        let chosen = || band.iter().flat_map(|line| line.segments.iter().flatten());
        let chosen: Vec<_> = chosen().filter(|way| way.is_chosen).collect();
        let indexed = chosen.iter().filter(|way| way.effort > 0).count();
        let bad_answers: Vec<_> = band.iter().filter_map(|line| line.bad_answers).collect();
        let is_kept = recall >= f64::from(min_recall);
        grid.row([
            format!("≤ {most}"),
            output::count(band.len() as u64),
            format!("{recall:.4}"),
            BadAnswers::mean(&bad_answers).cell(),
            fast(&band).map_or_else(String::new, |fast| format!("{:.0}", 100.0 * fast)),
            format!("{:.0}", 100.0 * indexed as f64 / chosen.len().max(1) as f64),
            if is_kept { "" } else { "less than asked" }.to_owned(),
        ]);
    }
    grid.print()
}

/// Summary lines on the requested recall, the chosen plans and the predictions.
pub(super) fn said(lines: &[Line], min_recall: f32) -> Vec<String> {
    let bands: Vec<_> = (0..BANDS.len()).filter_map(|at| recall(&band(lines, at))).collect();
    let kept = bands.iter().filter(|recall| **recall >= f64::from(min_recall)).count();
    let all: Vec<_> = lines.iter().collect();
    let times = || lines.iter().filter_map(Line::times);
    let none = lines.iter().filter(|line| line.passing_rows == 0).count();
    let mut said = vec![
        format!(
            "{} filters, of which {none} let no row pass; recall {min_recall} was found in {kept} of {} bands",
            lines.len(),
            bands.len()
        ),
        format!(
            "what was chosen took at most {TIMES_MAX} × the fastest in {:.1} % of {}; 90 % took at most {:.2} ×",
            100.0 * fast(&all).unwrap_or(1.0),
            times().count(),
            quantile(times(), 0.9),
        ),
    ];
    let ways: Vec<_> = lines.iter().flat_map(|line| line.segments.iter().flatten()).collect();
    said.push(told("predicted times", &ways, |way| way.predicted_us));
    // Row counts give no times, so use the time per row that fits best.
    let row = quantile(ways.iter().map(|way| way.us / way.rows), 0.5);
    said.push(told("rows counted", &ways, |way| way.rows * row));
    let mut kinds: Vec<_> = ways.iter().map(|way| &way.way).collect();
    kinds.sort_unstable();
    kinds.dedup();
    for kind in kinds {
        let ways: Vec<_> = ways.iter().copied().filter(|way| way.way == *kind).collect();
        let parts = |part| quantile(ways.iter().map(|way| way.predicted_us / way.us), part);
        let (least, median, most) = (parts(0.1), parts(0.5), parts(0.9));
        said.push(format!(
            "  {kind}: predicted over real {median:.2}, from {least:.2} to {most:.2}, of {}",
            ways.len()
        ));
    }
    said
}

/// Describes how well an estimate predicts the plans' times.
fn told(what: &str, ways: &[&Way], predicted: impl Fn(&Way) -> f64) -> String {
    let pairs: Vec<_> = ways.iter().map(|way| (predicted(way), way.us)).collect();
    let times = || pairs.iter().map(|(predicted, real)| predicted / real);
    let error = quantile(times().map(|times| (times - 1.0).abs()), 0.5);
    let off = quantile(times().map(|times| times.max(1.0 / times)), 0.9);
    format!(
        "{what}: rank correlation {:.3}, median error {:.0} %, 90th percentile {off:.2} ×",
        rank_correlation(&pairs),
        100.0 * error
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(passing_rows: u64, recall: f64, us: [f64; 2]) -> Line {
        let way = |(at, us): (usize, f64)| Way {
            way: ["index", "survivors"][at].into(),
            is_chosen: at == 0,
            predicted_us: us,
            us,
            rows: 10.0,
            effort: 1,
            recall: 1.0,
        };
        let ways = us.into_iter().enumerate().map(way).collect();
        let recall = (passing_rows > 0).then_some(recall);
        let segments = if passing_rows > 0 { vec![ways] } else { Vec::new() };
        Line {
            filter: "a = 1".into(),
            is_near: true,
            passing_rows,
            rows: 1_000,
            recall,
            bad_answers: None,
            segments,
        }
    }

    #[test]
    fn bands_and_choices_are_counted() {
        let lines = [
            line(0, 0.0, [1.0, 1.0]),
            line(500, 0.99, [10.0, 20.0]),
            line(550, 0.93, [12.0, 10.0]),
            line(5, 0.5, [30.0, 10.0]),
        ];
        let said = said(&lines, 0.95);
        assert!(said[0].starts_with("4 filters, of which 1"), "{said:?}");
        assert!(said[0].ends_with("in 1 of 2 bands"), "{said:?}");
        assert!(said[1].contains("in 66.7 % of 3"), "{said:?}");
        assert!(said[2].contains("rank correlation 1.000, median error 0 %"), "{said:?}");
        assert!(said[4].contains("index: predicted over real 1.00"), "{said:?}");
    }
}
