//! The hits of a tree, with the scores of its stages and the places of its words.

use super::{HitGroup, Hits, Matches, facets};
use crate::rows::Rows;
use crate::{proto, unfrozen};
use std::ops::Range;

/// The rows found for one [`Query`](crate::Query), in the order of [`Hits`].
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Ranked {
    /// Their ids and the columns asked for.
    pub rows: Rows,
    /// The score of each in the top stage.
    pub scores: Vec<f32>,
    /// The groups, ordered by their nearest row. Empty without grouping.
    pub groups: Vec<HitGroup>,
    /// Each stage below the top, and the top if it has a name. Inputs come first.
    pub stages: Vec<Stage>,
    /// For each row, its texts with a word of the search, if highlights were asked for.
    pub highlights: Vec<Vec<Highlight>>,
    /// The total and the facets, if they were asked for.
    pub matches: Option<Matches>,
    /// Whether there are fewer than k hits because a stage has reached its depth.
    pub ended_by_depth: bool,
}

/// What one stage made of the rows found.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Stage {
    /// See [`Query::name`](crate::Query::name).
    pub name: String,
    /// One for each row; none where the stage did not hand the row up.
    pub hits: Vec<Option<StageHit>>,
}

/// The standing of one row in one stage.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub struct StageHit {
    /// The stage's own score.
    pub score: f32,
    /// From 1.
    pub rank: u32,
}

/// Where the words of a search stand in one text.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Highlight {
    /// The column of the text.
    pub column: String,
    /// The text's place in an array; 0 for a string.
    pub item: usize,
    /// Ranges of bytes, in order. They cover whole characters, and do not overlap.
    pub ranges: Vec<Range<usize>>,
    /// If snippets were asked for: the part of the text that the ranges are in.
    pub snippet: String,
}

impl Ranked {
    /// The stage of that name.
    pub fn stage(&self, name: &str) -> Option<&Stage> {
        self.stages.iter().find(|stage| stage.name == name)
    }
}

impl From<Ranked> for Hits {
    fn from(Ranked { rows, scores, groups, .. }: Ranked) -> Self {
        Self { rows, scores, groups }
    }
}

pub(super) fn read(mut message: unfrozen::Hits) -> Result<Ranked, String> {
    let stages = std::mem::take(&mut message.stages);
    let places = std::mem::take(&mut message.highlights);
    let (matches, ended_by_depth) =
        (message.matches.take().map(facets::read), message.ended_by_depth);
    let Hits { rows, scores, groups } = super::hits(message)?;
    let stages = stages.into_iter().map(|of| stage(of, rows.len())).collect::<Result<_, _>>()?;
    let mut highlights = vec![Vec::new(); rows.len()];
    for proto::Highlight { hit, column, item, starts, ends, snippet } in places {
        let own = highlights.get_mut(hit as usize).filter(|_| starts.len() == ends.len());
        let own = own.ok_or_else(|| format!("a highlight of hit {hit} does not fit the hits"))?;
        let ranges = starts.into_iter().zip(ends).map(|(start, end)| start as usize..end as usize);
        own.push(Highlight { column, item: item as usize, ranges: ranges.collect(), snippet });
    }
    Ok(Ranked { rows, scores, groups, stages, highlights, matches, ended_by_depth })
}

fn stage(message: proto::StageScores, row_count: usize) -> Result<Stage, String> {
    let proto::StageScores { name, scores, ranks } = message;
    if [scores.len(), ranks.len()] != [row_count; 2] {
        return Err(format!("stage `{name}` lacks a score and a rank for each of {row_count} ids"));
    }
    let hit = |(score, rank)| (rank > 0).then_some(StageHit { score, rank });
    Ok(Stage { name, hits: scores.into_iter().zip(ranks).map(hit).collect() })
}
