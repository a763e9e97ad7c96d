//! Answers to searches by trees: the scores of stages, highlights and plans.

use std::time::Duration;

use vicinal_api::v1;
use vicinal_engine::{
    Collection, Highlight, StagePlan, StageScores, StageSegment, TreeAnswer, Verdict, WordPlan,
};
use vicinal_types::Result;

use super::explain::{micros, placement_out, small};
use super::hits::{found_out, recall_out};
use super::inquiry::Found;

/// The hits of trees, with the scores of their stages and their highlights.
pub(crate) fn trees_out(
    collection: &Collection,
    answer: TreeAnswer,
    took: Duration,
) -> Result<Found> {
    let TreeAnswer { found, stages, highlights, matches, ended_by_depth, reply, .. } = answer;
    let mut found = found_out(collection, found, took)?;
    found.batch.round = reply;
    for (hits, stages) in found.batch.results.iter_mut().zip(stages) {
        hits.stages = stages.into_iter().map(scores_out).collect();
    }
    for (hits, highlights) in found.batch.results.iter_mut().zip(highlights) {
        hits.highlights = highlights.into_iter().map(highlight_out).collect();
    }
    for ((hits, matches), ended) in found.batch.results.iter_mut().zip(matches).zip(ended_by_depth)
    {
        (hits.matches, hits.ended_by_depth) = (matches.map(super::page::matches_out), ended);
    }
    Ok(found)
}

/// The plans of a tree. `took` is its time if it was run.
pub(crate) fn tree_explanation_out(
    answer: TreeAnswer,
    took: Option<Duration>,
) -> v1::ExplainResponse {
    let TreeAnswer { found, plans, placement, reply, .. } = answer;
    let (placement, threads) = placement_out(placement);
    let stages = Vec::from_iter(plans.into_iter().map(|plan| plan_out(plan, took.is_some())));
    v1::ExplainResponse {
        k: stages.last().map_or(0, |top| top.depth),
        predicted_latency_us: stages.iter().fold(0.0, |sum, stage| sum + stage.predicted_us),
        placement: placement.into(),
        threads: small(threads),
        analysis: took.map(|took| v1::SearchAnalysis {
            total_us: took.as_secs_f64() * 1e6,
            hits: found.results.first().map_or(0, |hits| hits.scores.len() as u64),
            distances: found.report.distances,
            ..Default::default()
        }),
        recall: found.report.recall.map(recall_out),
        missing_rows: found.missing,
        stages,
        round: reply,
        ..Default::default()
    }
}

fn scores_out(StageScores { name, hits }: StageScores) -> v1::StageScores {
    let (ranks, scores) = hits.into_iter().map(Option::unwrap_or_default).unzip();
    v1::StageScores { name, scores, ranks }
}

fn highlight_out(Highlight { hit, column, item, bytes, snippet }: Highlight) -> v1::Highlight {
    let (starts, ends) =
        bytes.into_iter().map(|range| (small(range.start), small(range.end))).unzip();
    v1::Highlight { hit, column, item, starts, ends, snippet }
}

#[expect(clippy::cast_possible_truncation, reason = "scores are f32")]
fn plan_out(plan: StagePlan, was_run: bool) -> v1::StagePlan {
    let word = |WordPlan { word, rows, idf, summand: (count, share) }| v1::WordPlan {
        word,
        rows,
        idf: idf as f32,
        count,
        share: share as f32,
    };
    let chosen = plan.segments.iter().filter_map(|segment| segment.ways.first());
    v1::StagePlan {
        predicted_us: chosen.fold(0.0, |sum, (_, nanos)| sum + nanos / 1e3),
        name: plan.name,
        kind: plan.kind.to_owned(),
        target: plan.target,
        inputs: plan.inputs,
        depth: small(plan.depth),
        weight: plan.weight,
        scope_rows: plan.scope_rows,
        mean_length: plan.length_sum as f64 / plan.scope_rows.max(1) as f64,
        words: plan.words.into_iter().map(word).collect(),
        segments: plan.segments.into_iter().map(segment_out).collect(),
        us: if was_run { micros(plan.nanos) } else { 0.0 },
        found: plan.found as u64,
        why: plan.verdict.map(|Verdict { score, rank, terms }| v1::StageVerdict {
            score,
            rank: *rank.as_ref().unwrap_or(&0),
            reason: rank.err().unwrap_or_default(),
            terms: terms.into_iter().map(|(name, value)| v1::StageTerm { name, value }).collect(),
        }),
    }
}

fn segment_out(segment: StageSegment) -> v1::StageSegment {
    let StageSegment {
        shard,
        segment,
        rows,
        passing,
        ways,
        blocks: (blocks_read, blocks_skipped),
        candidates,
    } = segment;
    let ways = ways
        .into_iter()
        .map(|(way, nanos)| v1::StageWay { way, predicted_us: nanos / 1e3 })
        .collect();
    v1::StageSegment {
        shard: shard.0,
        segment: segment.0,
        rows,
        passing_rows: passing,
        ways,
        blocks_read,
        blocks_skipped,
        candidates: candidates.map_or(0, |(rows, _)| rows),
        recall: candidates.map(|(_, recall)| recall),
    }
}
