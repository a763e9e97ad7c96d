//! Orders rows by maximal marginal relevance.
//!
//! A row's value only falls while others are picked. So the scores never rise, and the first picks
//! do not depend on how many follow. Pages by offset rest on both.

use vicinal_distance::kernels;
use vicinal_types::Result;

use super::Rounds;
use crate::request::trees::{FuseMethod, TreeExplain};
use crate::trees::forest::{Action, Checked, Diverse};
use crate::trees::format::{self, Row, Work};
use crate::trees::fusion::comparable;

struct Weighed {
    row: Row,
    /// Empty without a vector.
    unit: Vec<f32>,
    relevance: f64,
    /// Its greatest cosine to the rows picked before it.
    similarity: Option<f32>,
}

impl Rounds {
    /// Picks the rows of a stage among those of its input, which have brought their vectors.
    pub(super) fn diversify(&mut self, at: usize, mut rows: Vec<Row>) -> Result<()> {
        let stage = &self.forest.stages[at];
        let Action::Diverse(diverse) = &stage.action else { return Err(format::unfit()) };
        let input = &self.forest.stages[stage.inputs[0]];
        rows.sort_unstable_by(|a, b| input.order(a, b));
        let relevances = comparable(FuseMethod::MinMax, input, &rows);
        let weighed = |(mut row, relevance): (Row, f64)| {
            let unit = row.take_vector().map(|vector| vector.unit(diverse.kind)).transpose()?;
            row.set_score(1.0);
            Ok(Weighed { row, unit: unit.unwrap_or_default(), relevance, similarity: None })
        };
        let mut all = rows.into_iter().zip(relevances).map(weighed).collect::<Result<Vec<_>>>()?;
        pick(&mut all, stage, diverse);
        if let Some(TreeExplain::Why(id)) = &self.forest.explain {
            let name = self.forest.name_of(id);
            self.states[at].weighed = all.iter().find(|pick| pick.row.id == name).map(|pick| {
                let terms = [
                    ("relevance", Some(pick.relevance)),
                    ("similarity", pick.similarity.map(f64::from)),
                ];
                (pick.row.clone(), terms.map(|(name, value)| (name.to_owned(), value)).into())
            });
        }
        let picked = all.into_iter().take(stage.depth).map(|pick| pick.row).collect();
        self.keep(at, picked, Work::Score, 1);
        Ok(())
    }
}

/// Moves the picks to the front, with their scores. The most relevant row stands first, and stays.
#[expect(clippy::cast_possible_truncation, reason = "scores are f32")]
fn pick(all: &mut [Weighed], stage: &Checked, diverse: &Diverse) {
    let (diversity, kernels) = (f64::from(diverse.diversity), kernels());
    for at in 0..stage.depth.min(all.len()) {
        let best = (at..all.len()).min_by(|a, b| stage.order(&all[*a].row, &all[*b].row));
        all.swap(at, best.filter(|_| at > 0).unwrap_or(at));
        let (picked, rest) = all.split_at_mut(at + 1);
        let picked = &picked[at].unit;
        for other in rest {
            let cosine = if picked.is_empty() || other.unit.is_empty() {
                0.0
            } else {
                kernels.dot_f32(picked, &other.unit).clamp(-1.0, 1.0)
            };
            let similarity = other.similarity.map_or(cosine, |most| most.max(cosine));
            let value = (1.0 - diversity) * other.relevance - diversity * f64::from(similarity);
            other.similarity = Some(similarity);
            // No row ties with the first, and no zero has a sign.
            other.row.set_score((value as f32).min(1_f32.next_down()) + 0.0);
        }
    }
}
