//! Reports the best index and the Pareto front of the trials, as text, JSON or a plot.

use super::settings::Settings;
use super::trials::Trial;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use vicinal_bench::Curve;
use vicinal_bench::Figure;
use vicinal_planner::{Figures, Wishes, front};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::{IndexObjective, IndexSpec};

/// Recalls at which rates are shown, besides the one that is asked for.
const RECALLS: [f64; 3] = [0.90, 0.95, 0.99];

/// All trials, the declared index first.
pub(super) struct Outcome {
    pub(super) trials: Vec<Trial>,
    /// The queries per second that correspond to a speed of 1.
    pub(super) rate: f64,
    pub(super) rows: u32,
    pub(super) wishes: Wishes,
}

/// Derives the tuning goals from the settings. `declared` is the first trial.
pub(super) fn wishes(settings: &Settings, declared: &Trial, rate: f64, rows: u32) -> Wishes {
    let given = |value: f64| (value > 0.0).then_some(value);
    let objective = settings.objective(&declared.spec);
    let half = || match objective {
        // Require a minimum rate, or having no index would always win on memory.
        IndexObjective::Memory => declared.figures_at(settings.min_recall(), rate).rate / 2.0,
        IndexObjective::Latency | IndexObjective::Throughput => 0.0,
    };
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "bytes are positive, and far fewer than 2^64"
    )]
    let bytes = |of_row: f64| (of_row * f64::from(rows)) as u64;
    Wishes {
        objective,
        min_recall: settings.min_recall(),
        min_rate: given(settings.min_queries_per_s).unwrap_or_else(half),
        max_bytes: given(settings.max_bytes_per_row).map(bytes),
        max_build_s: given(settings.max_build_s),
    }
}

impl Outcome {
    /// A trial's figures at the requested recall.
    pub(super) fn figures(&self, at: usize) -> Figures {
        self.trials[at].figures_at(self.wishes.min_recall, self.rate)
    }

    /// The place of the best index: the declared one unless another is clearly better.
    pub(super) fn best(&self) -> usize {
        let cost = |at: usize| self.wishes.cost(&self.figures(at));
        let best = (0..self.trials.len()).min_by(|&a, &b| cost(a).total_cmp(&cost(b)));
        best.filter(|best| self.wishes.prefer(&self.figures(*best), &self.figures(0))).unwrap_or(0)
    }

    /// The best index, if it differs from the declared one.
    pub(super) fn winner(&self) -> Option<IndexSpec> {
        let best = self.best();
        (best > 0).then(|| self.trials[best].spec)
    }

    /// The trial and point index of every point on the Pareto front.
    fn front(&self) -> BTreeSet<(usize, usize)> {
        let (mut places, mut all) = (Vec::new(), Vec::new());
        for (at, trial) in self.trials.iter().enumerate() {
            let figures = trial.figures(self.rate);
            places.extend((0..figures.len()).map(|point| (at, point)));
            all.extend(figures);
        }
        front(&all).into_iter().map(|at| places[at]).collect()
    }

    /// The trials with a point on the front, the declared and the best one, by rate.
    fn shown(&self) -> Vec<usize> {
        let mut shown: BTreeSet<_> = self.front().into_iter().map(|(at, _)| at).collect();
        shown.extend([0, self.best()]);
        let mut shown: Vec<_> = shown.into_iter().collect();
        let key = |at: &usize| {
            let figures = self.figures(*at);
            (figures.recall >= self.wishes.min_recall, figures.rate)
        };
        shown.sort_by(|a, b| {
            let (a, b) = (key(a), key(b));
            b.0.cmp(&a.0).then(b.1.total_cmp(&a.1))
        });
        shown
    }

    fn role(&self, at: usize) -> &'static str {
        match (at == self.best(), at == 0) {
            (true, true) => "best, declared",
            (true, false) => "best",
            (false, true) => "declared",
            (false, false) => "",
        }
    }

    /// Prints a line for each index on the Pareto front, then the verdict.
    pub(super) fn print(&self) -> Result<(), Failure> {
        let mut recalls: Vec<_> = RECALLS.into_iter().chain([self.wishes.min_recall]).collect();
        recalls.sort_by(f64::total_cmp);
        recalls.dedup();
        let headers: Vec<_> = recalls.iter().map(|recall| format!("at {recall}")).collect();
        let mut columns = vec![("queries/s", Align::Left)];
        columns.extend(headers.iter().map(|header| (header.as_str(), Align::Right)));
        columns.extend([("bytes/row", Align::Right), ("build s", Align::Right), ("", Align::Left)]);
        let mut grid = Grid::new(&columns);
        let shown = self.shown();
        for &at in &shown {
            let (trial, curve) = (&self.trials[at], self.trials[at].curve(self.rate));
            let rate =
                |recall: &f64| curve.qps_at(*recall).map_or_else(|| "–".to_owned(), output::rate);
            let mut cells = vec![trial.params.to_string()];
            cells.extend(recalls.iter().map(rate));
            cells.push(output::rate(self.bytes_per_row(at)));
            cells.push(format!("{:.1}", trial.build_s));
            cells.push(self.role(at).to_owned());
            grid.row(cells);
        }
        grid.print()?;
        let left_out = self.trials.len() - shown.len();
        if left_out > 0 {
            output::line(format_args!(
                "{left_out} more indexes were built; others beat them in recall, rate, bytes and build time"
            ))?;
        }
        if let Some(answers) = self.best_answers() {
            output::line(answers)?;
        }
        output::line(self.verdict())
    }

    /// One sentence on the answers of the best index, at the least effort that reaches the recall.
    fn best_answers(&self) -> Option<String> {
        let points = &self.trials[self.best()].points;
        let point = points.iter().find(|point| point.recall >= self.wishes.min_recall)?;
        Some(format!(
            "at effort {} the best has a recall of {:.4}; {}",
            point.effort, point.recall, point.bad_answers
        ))
    }

    /// One sentence on the best index.
    fn verdict(&self) -> String {
        let (best, recall) = (self.best(), self.wishes.min_recall);
        let (figures, declared) = (self.figures(best), self.figures(0));
        let name = &self.trials[best].params;
        if !self.wishes.are_kept(&figures) {
            return "no index keeps what was asked for".to_owned();
        }
        if best == 0 {
            return format!("the declared index, {name}, is as good as any that was tried");
        }
        let (rate, bytes) = (figures.rate / declared.rate.max(1e-9), self.bytes_per_row(best));
        format!(
            "best is {name}: {rate:.2} times the queries/s of the declared index at recall {recall}, {} bytes a row instead of {}",
            output::rate(bytes),
            output::rate(self.bytes_per_row(0))
        )
    }

    fn bytes_per_row(&self, at: usize) -> f64 {
        self.trials[at].bytes as f64 / f64::from(self.rows).max(1.0)
    }

    /// Everything that was measured.
    pub(super) fn json(&self) -> Value {
        let (front, best) = (self.front(), self.best());
        let rounded = |number: f64, digits: i32| {
            let scale = 10_f64.powi(digits);
            (number * scale).round() / scale
        };
        let trial = |(at, trial): (usize, &Trial)| {
            let point = |(place, figures): (usize, Figures)| {
                json!({
                    "effort": trial.points[place].effort,
                    "recall": rounded(figures.recall, 4),
                    "bad_answers": trial.points[place].bad_answers,
                    "queries_per_s": rounded(figures.rate, 1),
                    "on_front": front.contains(&(at, place)),
                })
            };
            let points = trial.figures(self.rate).into_iter().enumerate().map(point);
            json!({
                "index": trial.spec,
                "built": trial.params.to_string(),
                "is_declared": at == 0,
                "is_best": at == best,
                "keeps_wishes": self.wishes.are_kept(&self.figures(at)),
                "queries_per_s": rounded(self.figures(at).rate, 1),
                "bytes_per_row": rounded(self.bytes_per_row(at), 1),
                "build_s": rounded(trial.build_s, 2),
                "points": points.collect::<Vec<_>>(),
            })
        };
        json!({
            "rows": self.rows,
            "min_recall": self.wishes.min_recall,
            "trials": self.trials.iter().enumerate().map(trial).collect::<Vec<_>>(),
        })
    }

    /// Plots the indexes on the Pareto front. The legend shows bytes and build time.
    pub(super) fn draw(&self, figure: &Figure) -> String {
        let curve = |at: usize| {
            let curve = self.trials[at].curve(self.rate);
            let (bytes, build_s) = (self.bytes_per_row(at), self.trials[at].build_s);
            let role = self.role(at);
            let name =
                if role.is_empty() { curve.name } else { format!("{} ({role})", curve.name) };
            let params = format!("{bytes:.0} B/row, {build_s:.1} s, {}", curve.params);
            Curve { name, params, ..curve }
        };
        figure.draw(&self.shown().into_iter().map(curve).collect::<Vec<_>>())
    }
}

#[cfg(test)]
mod tests {
    use super::super::trials::TrialPoint;
    use super::*;
    use vicinal_index::IndexParams;

    /// An index with a speed at recall 0.95, and a third of it at 0.99.
    fn trial(m: u32, speed: f64, bytes: u64) -> Trial {
        let bad_answers = vicinal_bench::BadAnswers { below_0_8: 0.25, below_0_5: 0.125 };
        let point = |effort, recall, speed| TrialPoint { effort, recall, bad_answers, speed };
        Trial {
            spec: IndexSpec { m, ..IndexSpec::default() },
            params: IndexParams::Flat,
            build_s: 1.0,
            bytes,
            points: vec![point(16, 0.95, speed), point(64, 0.99, speed / 3.0)],
        }
    }

    fn outcome(objective: IndexObjective, trials: Vec<Trial>) -> Outcome {
        let mut trials = trials;
        trials[0].spec.objective = objective;
        let settings = Settings::read(None).expect("the defaults");
        let wishes = wishes(&settings, &trials[0], 1_000.0, 10);
        Outcome { trials, rate: 1_000.0, rows: 10, wishes }
    }

    #[test]
    fn the_best_index_is_clearly_better_than_the_declared_one() {
        let best = |objective, trials: &[Trial]| {
            let outcome = outcome(objective, trials.to_vec());
            (outcome.best(), outcome.winner().map(|spec| spec.m))
        };
        let declared = trial(2, 1.0, 1_000);
        let (faster, smaller) = (trial(3, 1.2, 1_000), trial(4, 0.6, 500));
        let little = trial(5, 1.04, 990);
        use IndexObjective::{Latency, Memory};
        assert_eq!(best(Latency, &[declared.clone(), little.clone()]), (0, None));
        let all = [declared.clone(), little, faster, smaller];
        assert_eq!(best(Latency, &all), (2, Some(3)));
        assert_eq!(best(Memory, &all), (3, Some(4)));
        let slow = trial(6, 0.4, 100);
        assert_eq!(best(Memory, &[declared, slow]), (0, None), "half the rate is kept");
    }

    #[test]
    fn an_index_that_misses_the_recall_is_no_winner() {
        let mut trials = vec![trial(2, 1.0, 1_000), trial(3, 9.0, 1_000)];
        for point in trials.iter_mut().flat_map(|trial| &mut trial.points) {
            point.recall -= 0.2;
        }
        let outcome = outcome(IndexObjective::Latency, trials);
        assert_eq!(outcome.winner(), None);
        assert!(outcome.verdict().starts_with("no index keeps what was asked for"));
    }

    #[test]
    fn bad_answers_stand_beside_the_recall() {
        let outcome = outcome(IndexObjective::Latency, vec![trial(2, 1.0, 1_000)]);
        let said = outcome.best_answers().expect("it reaches the recall");
        assert!(said.starts_with("at effort 16 the best has a recall of 0.9500; 25.0 %"), "{said}");
        assert_eq!(outcome.json()["trials"][0]["points"][0]["bad_answers"]["below_0_5"], 0.125);
    }

    #[test]
    fn json_says_which_points_are_on_the_front() {
        let outcome =
            outcome(IndexObjective::Latency, vec![trial(2, 1.0, 1_000), trial(3, 2.0, 900)]);
        let json = outcome.json();
        let on_front = |at: usize| {
            let points = json["trials"][at]["points"].as_array().expect("points").iter();
            points.map(|point| point["on_front"] == true).collect::<Vec<_>>()
        };
        assert_eq!((on_front(0), on_front(1)), (vec![false, false], vec![true, true]));
        assert_eq!(json["trials"][1]["is_best"], true);
        assert_eq!(json["trials"][1]["queries_per_s"], 2_000.0);
        assert_eq!(outcome.shown(), [1, 0], "the declared one is shown all the same");
    }
}
