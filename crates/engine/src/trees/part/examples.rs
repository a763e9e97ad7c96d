//! A stage that searches by examples.
//!
//! The best rows by their best score are among the best rows of each positive. So the method BEST
//! merges these lists, drops the rows that are nearer to a negative, and asks for longer lists
//! while too few are left.

use std::collections::{HashMap, HashSet};

use vicinal_segment::Passing;
use vicinal_types::Result;
use vicinal_types::limits::K_MAX;

use super::{GROUPS_NANOS, Job, ROW_NANOS};
use crate::request::trees::{RecommendMethod, StageSegment};
use crate::trees::forest::Checked;
use crate::trees::format::{self, Packed, Queries, Reply, Work};

/// The factor by which the lists grow.
const GROWTH: usize = 4;

/// About the time of a stage, if one search of its column takes `search_nanos`.
pub(super) fn examples_nanos(stage: &Checked, search_nanos: u64) -> u64 {
    let Some(examples) = &stage.examples else { return search_nanos };
    let (searches, negatives) = match examples.method {
        RecommendMethod::Best => (examples.positive.len(), examples.negative.len()),
        RecommendMethod::Average | RecommendMethod::Sum => (1, 0),
    };
    // The length of a sparse vector or a list is not known yet, and negatives may rule out nearly all rows.
    let unknown = if examples.kind().is_none() || negatives > 0 { GROUPS_NANOS } else { 0 };
    searches as u64 * search_nanos + (negatives * stage.depth) as u64 * ROW_NANOS + unknown
}

impl Job<'_> {
    pub(super) fn search_examples(&self, among: Option<Vec<Passing>>) -> Result<Reply> {
        let queries = self.task.queries.as_ref().ok_or_else(format::unfit)?;
        match (&queries.positive[..], &queries.negative[..]) {
            ([], _) => Ok(Reply::default()),
            ([only], []) => Job { stage: &self.with_vector(only)?, ..*self }.search(among),
            _ if among.is_some() => {
                Ok(self.liked(queries, self.task.rows.len().max(1), among.as_deref())?.0)
            }
            _ => self.find_liked(queries),
        }
    }

    fn find_liked(&self, queries: &Queries) -> Result<Reply> {
        let mut depth = self.depth * if queries.negative.is_empty() { 1 } else { 2 };
        loop {
            // Only a search among given rows can have any depth.
            let each = (0..self.view.segments.len()).map(|at| self.passing(self.filter(), at));
            let all = (depth > K_MAX).then(|| each.collect::<Result<Vec<_>>>()).transpose()?;
            let (mut reply, has_more) = self.liked(queries, depth, all.as_deref())?;
            if self.is_grouped() {
                let (picks, are_full) =
                    self.pick_groups(reply.rows.iter().filter_map(|row| row.place))?;
                if are_full || !has_more {
                    reply.rows = picks.into_iter().map(|at| reply.rows[at].clone()).collect();
                    return self.give_keys(&mut reply.rows).map(|()| reply);
                }
            } else if reply.rows.len() >= self.depth || !has_more {
                reply.rows.truncate(self.depth);
                return Ok(reply);
            }
            depth *= GROWTH;
        }
    }

    /// Those of the best `depth` rows that no negative rules out, and whether more may follow.
    fn liked(
        &self,
        queries: &Queries,
        depth: usize,
        among: Option<&[Passing]>,
    ) -> Result<(Reply, bool)> {
        let mut all = Reply::default();
        let mut memory = self.part.forest.memory.another();
        for vector in &queries.positive {
            memory.check_time()?;
            let stage = Checked { radius: self.stage.radius, ..self.plain(vector, depth)? };
            let found = Job { stage: &stage, depth, ..*self }.search(among.map(<[_]>::to_vec))?;
            add_costs(&mut all.segments, found.segments);
            all.rows.extend(found.rows);
            memory.set(all.memory_bytes())?;
            all.rows.sort_by(|a, b| self.stage.order(a, b));
            let mut seen = HashSet::with_capacity(all.rows.len());
            all.rows.retain(|row| seen.len() < depth && seen.insert(row.id.clone()));
        }
        let has_more = all.rows.len() == depth;
        if queries.negative.is_empty() || all.rows.is_empty() {
            return Ok((all, has_more));
        }
        let places = all.rows.iter().map(|row| row.place).collect::<Option<Vec<_>>>();
        let rows = places.map(|places| self.sets_of(places.into_iter()));
        let rows = rows.as_deref().or(among).ok_or_else(format::unfit)?;
        let (mut nearest, merit) = (HashMap::new(), |score| self.stage.merit(score));
        for vector in &queries.negative {
            memory.check_time()?;
            let stage = self.plain(vector, depth)?;
            for row in (Job { stage: &stage, depth, ..*self }).search(Some(rows.to_vec()))?.rows {
                let score = row.score();
                let best = nearest.entry(row.id).or_insert(score);
                *best = if merit(score) > merit(*best) { score } else { *best };
            }
        }
        if self.task.work == Work::Judge {
            let scores = [Some(all.rows[0].score()), nearest.get(&all.rows[0].id).copied()];
            let named = ["positive", "negative"].into_iter().zip(scores);
            all.terms = named.map(|(name, score)| (name.into(), score.map(f64::from))).collect();
        }
        all.rows.retain(|row| {
            nearest.get(&row.id).is_none_or(|other| merit(*other) <= merit(row.score()))
        });
        Ok((all, has_more))
    }

    fn with_vector(&self, vector: &Packed) -> Result<Checked> {
        self.stage.with_vector(&self.part.live.info.spec.schema, vector)
    }

    /// A search for one example, without groups and radius.
    fn plain(&self, vector: &Packed, depth: usize) -> Result<Checked> {
        Ok(Checked { depth, is_top: false, radius: None, ..self.with_vector(vector)? })
    }
}

/// Adds the plans of one search to those of the others.
fn add_costs(all: &mut Vec<StageSegment>, more: Vec<StageSegment>) {
    for own in more {
        let same =
            all.iter_mut().find(|known| (known.shard, known.segment) == (own.shard, own.segment));
        let Some(same) = same else {
            all.push(own);
            continue;
        };
        same.blocks = (same.blocks.0 + own.blocks.0, same.blocks.1 + own.blocks.1);
        for (way, nanos) in &mut same.ways {
            *nanos += own.ways.iter().find(|known| known.0 == *way).map_or(0.0, |known| known.1);
        }
    }
}
