//! The recalls of many answers: their mean, and the shares of bad ones.
//!
//! A mean of 0.95 may hide that one answer in twenty is useless.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The sums over the recalls of single answers.
#[derive(Clone, Copy, Debug, Default)]
pub struct Recalls {
    count: u64,
    sum: f64,
    below_0_8_count: u64,
    below_0_5_count: u64,
}

/// The shares of answers with a low recall, each from 0 to 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BadAnswers {
    /// Those that lack more than a fifth of their true neighbours.
    pub below_0_8: f64,
    /// Those that lack more than half.
    pub below_0_5: f64,
}

impl Recalls {
    /// Counts an answer.
    pub fn add(&mut self, recall: f64) {
        debug_assert!((0.0..=1.0).contains(&recall), "a recall of {recall} is no share");
        self.count += 1;
        self.sum += recall;
        self.below_0_8_count += u64::from(recall < 0.8);
        self.below_0_5_count += u64::from(recall < 0.5);
    }

    /// Counts other answers too.
    pub fn join(&mut self, other: Self) {
        self.count += other.count;
        self.sum += other.sum;
        self.below_0_8_count += other.below_0_8_count;
        self.below_0_5_count += other.below_0_5_count;
    }

    /// Returns the mean. It is 1 without answers, since nothing was missed.
    pub fn mean(&self) -> f64 {
        if self.count == 0 { 1.0 } else { self.sum / self.count as f64 }
    }

    /// Returns the shares of bad answers.
    pub fn bad_answers(&self) -> BadAnswers {
        let count = self.count.max(1) as f64;
        BadAnswers {
            below_0_8: self.below_0_8_count as f64 / count,
            below_0_5: self.below_0_5_count as f64 / count,
        }
    }
}

impl FromIterator<f64> for Recalls {
    fn from_iter<I: IntoIterator<Item = f64>>(each: I) -> Self {
        let mut recalls = Self::default();
        for recall in each {
            recalls.add(recall);
        }
        recalls
    }
}

impl BadAnswers {
    /// The name of their column in a table.
    pub const HEADER: &str = "% <0.8/<0.5";

    /// Returns both shares in percent, for that column.
    pub fn cell(self) -> String {
        format!("{:.1}/{:.1}", 100.0 * self.below_0_8, 100.0 * self.below_0_5)
    }

    /// Returns the shares among all answers of some groups of equal size.
    pub fn mean(groups: &[Self]) -> Self {
        let count = groups.len().max(1) as f64;
        Self {
            below_0_8: groups.iter().map(|group| group.below_0_8).sum::<f64>() / count,
            below_0_5: groups.iter().map(|group| group.below_0_5).sum::<f64>() / count,
        }
    }
}

impl fmt::Display for BadAnswers {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{:.1} % of the answers are below 0.8, and {:.1} % below 0.5",
            100.0 * self.below_0_8,
            100.0 * self.below_0_5
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_at_a_limit_is_not_below_it() {
        let mut recalls = Recalls::from_iter([0.8, 0.7]);
        recalls.join(Recalls::from_iter([0.5, 0.4]));
        let bad = recalls.bad_answers();
        assert!((recalls.mean() - 0.6).abs() < 1e-9);
        assert_eq!(bad.cell(), "75.0/25.0");
        assert_eq!(bad.to_string(), "75.0 % of the answers are below 0.8, and 25.0 % below 0.5");
        assert_eq!(BadAnswers::mean(&[bad, BadAnswers::default()]).cell(), "37.5/12.5");
    }

    #[test]
    fn without_answers_nothing_is_missed() {
        assert_eq!(Recalls::default().mean(), 1.0);
        assert_eq!(Recalls::default().bad_answers(), BadAnswers::default());
    }
}
