//! The plan of a tree: an outline, then the words and the ways of each stage.

use super::{micros, node_line};
use crate::reading::print_missing;
use crate::recall;
use serde_json::{Value, json};
use vicinal_client::proto::{ExplainResponse, StagePlan, StageSegment, StageVerdict, StageWay};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(super) fn print(said: &ExplainResponse) -> Result<(), Failure> {
    if said.in_result_cache {
        output::sentence("the result cache has the answer")?;
    }
    print_outline(said)?;
    output::line("")?;
    if let Some(analysis) = &said.analysis {
        output::sentence(format_args!(
            "took {}; {} rows found",
            micros(analysis.total_us),
            output::count(analysis.hits)
        ))?;
    }
    said.recall.iter().map(recall::told).try_for_each(output::sentence)?;
    said.nodes.iter().map(node_line).try_for_each(output::sentence)?;
    print_missing(&said.missing_rows, output::Form::Text)?;
    for stage in &said.stages {
        if stage.kind != "text" && stage.segments.is_empty() && stage.why.is_none() {
            continue;
        }
        print_stage(stage)?;
        print_segments(&stage.segments)?;
    }
    Ok(())
}

/// Prints a stage's words, and how it scores the row of --why.
pub(super) fn print_stage(stage: &StagePlan) -> Result<(), Failure> {
    output::line("")?;
    output::sentence(heading(stage))?;
    stage.why.iter().map(verdict).try_for_each(output::sentence)?;
    stage.why.iter().try_for_each(print_terms)?;
    print_words(stage)
}

/// The last stage and those below it, each with its level. Inputs stand before their stage.
fn outline(stages: &[StagePlan], level: usize) -> Vec<(usize, &StagePlan)> {
    let Some((top, before)) = stages.split_last() else { return Vec::new() };
    let places = top.inputs.iter().filter_map(|name| before.iter().position(|of| of.name == *name));
    let below = places.flat_map(|at| outline(&before[..=at], level + 1));
    std::iter::once((level, top)).chain(below).collect()
}

pub(super) fn print_outline(said: &ExplainResponse) -> Result<(), Failure> {
    let mut heads = vec![("stage", Align::Left), ("kind", Align::Left), ("by", Align::Left)];
    heads.extend(["weight", "depth", "predicted"].map(|head| (head, Align::Right)));
    if said.analysis.is_some() {
        heads.extend([("took", Align::Right), ("found", Align::Right)]);
    }
    let mut grid = Grid::new(&heads).whole(&[]);
    let time = |us: f64| if us > 0.0 { micros(us) } else { String::new() };
    for (level, stage) in outline(&said.stages, 0) {
        grid.row([
            format!("{}{}", "  ".repeat(level), stage.name),
            stage.kind.clone(),
            if stage.kind == "fuse" { stage.target.to_lowercase() } else { stage.target.clone() },
            stage.weight.to_string(),
            output::count(stage.depth.into()),
            time(stage.predicted_us),
            time(stage.us),
            output::count(stage.found),
        ]);
    }
    grid.print()
}

fn heading(stage: &StagePlan) -> String {
    let StagePlan { name, mean_length, .. } = stage;
    if stage.kind != "text" {
        return format!("stage `{name}`");
    }
    if stage.words.is_empty() {
        return format!("stage `{name}`: its text has no word to search for");
    }
    let rows = output::count(stage.scope_rows);
    format!("stage `{name}`: {rows} rows in scope, of {mean_length:.1} words on average")
}

pub(super) fn verdict(why: &StageVerdict) -> String {
    let score = why.score.map_or_else(String::new, |score| format!("scores {score:.4} and "));
    match why.rank {
        0 => format!("the row {score}is dropped: {}", why.reason),
        rank => format!("the row {score}has rank {rank}"),
    }
}

fn print_terms(why: &StageVerdict) -> Result<(), Failure> {
    if why.terms.is_empty() {
        return Ok(());
    }
    let mut grid = Grid::new(&[("term", Align::Left), ("value", Align::Right)]).whole(&[]);
    for term in &why.terms {
        let value = match term.value {
            None => "null".to_owned(),
            Some(value) if value.fract() == 0.0 && value.abs() < 1e16 => value.to_string(),
            Some(value) if (1e-3..1e9).contains(&value.abs()) => format!("{value:.4}"),
            Some(value) => format!("{value:.3e}"),
        };
        grid.row([term.name.clone(), value]);
    }
    grid.print()
}

fn print_words(stage: &StagePlan) -> Result<(), Failure> {
    if stage.words.is_empty() {
        return Ok(());
    }
    let mut heads = vec![("word", Align::Left), ("df", Align::Right), ("idf", Align::Right)];
    if stage.why.is_some() {
        heads.extend([("in the row", Align::Right), ("adds", Align::Right)]);
    }
    let mut grid = Grid::new(&heads).whole(&[]);
    for word in &stage.words {
        grid.row([
            word.word.clone(),
            output::count(word.rows),
            format!("{:.4}", word.idf),
            word.count.to_string(),
            format!("{:.4}", word.share),
        ]);
    }
    grid.print()
}

fn print_segments(segments: &[StageSegment]) -> Result<(), Failure> {
    if segments.is_empty() {
        return Ok(());
    }
    let mut heads = ["segment", "rows", "pass"].map(|head| (head, Align::Right)).to_vec();
    if segments.iter().all(|plan| plan.ways.is_empty()) {
        let mut grid = Grid::new(&heads).whole(&[]);
        for StageSegment { shard, segment, rows, passing_rows, .. } in segments {
            grid.row([
                format!("{shard}.{segment}"),
                output::count(*rows),
                output::count(*passing_rows),
            ]);
        }
        return grid.print();
    }
    heads.extend([("  way", Align::Left), ("predicted", Align::Right)]);
    let has_recall = segments.iter().any(|of| of.recall.is_some());
    if has_recall {
        heads.extend([("candidates", Align::Right), ("recall", Align::Right)]);
    }
    if segments.iter().any(|of| of.blocks_read + of.blocks_skipped > 0) {
        heads.extend([("blocks read", Align::Right), ("skipped", Align::Right)]);
    }
    let mut grid = Grid::new(&heads).whole(&["  way"]);
    for of in segments {
        for (at, way) in of.ways.iter().enumerate() {
            let chosen = |text: String| if at == 0 { text } else { String::new() };
            let mut cells = vec![
                chosen(format!("{}.{}", of.shard, of.segment)),
                chosen(output::count(of.rows)),
                chosen(output::count(of.passing_rows)),
                format!("{} {}", if at == 0 { '>' } else { ' ' }, way_name(way)),
                micros(way.predicted_us),
            ];
            if has_recall {
                let guess = |recall| [output::count(of.candidates), format!("{recall:.3}")];
                cells.extend(of.recall.map(guess).unwrap_or_default().map(chosen));
            }
            cells.extend([of.blocks_read, of.blocks_skipped].map(output::count).map(chosen));
            grid.row(cells);
        }
    }
    grid.print()
}

pub(super) fn way_name(way: &StageWay) -> String {
    way.way.to_lowercase().replace('_', " ")
}

pub(super) fn json_of(stage: &StagePlan) -> Value {
    let words = stage.words.iter().map(|of| {
        let (count, share) = stage.why.as_ref().map(|_| (of.count, of.share)).unzip();
        json!({ "word": of.word, "df": of.rows, "idf": of.idf, "count": count, "share": share })
    });
    json!({
        "name": stage.name,
        "kind": stage.kind,
        "target": stage.target,
        "inputs": stage.inputs,
        "depth": stage.depth,
        "weight": stage.weight,
        "scope_rows": stage.scope_rows,
        "mean_length": stage.mean_length,
        "words": words.collect::<Vec<_>>(),
        "segments": stage.segments.iter().map(segment_json).collect::<Vec<_>>(),
        "predicted_us": stage.predicted_us,
        "us": stage.us,
        "found": stage.found,
        "why": stage.why.as_ref().map(|why| json!({
            "score": why.score,
            "rank": (why.rank > 0).then_some(why.rank),
            "reason": why.reason,
            "terms": Value::from_iter(why.terms.iter().map(|of| (of.name.clone(), of.value))),
        })),
    })
}

fn segment_json(segment: &StageSegment) -> Value {
    let ways = segment.ways.iter().enumerate().map(|(at, way)| {
        let name = way_name(way);
        json!({ "way": name, "chosen": at == 0, "predicted_us": way.predicted_us })
    });
    json!({
        "shard": segment.shard,
        "segment": segment.segment,
        "rows": segment.rows,
        "passing_rows": segment.passing_rows,
        "ways": ways.collect::<Vec<_>>(),
        "candidates": segment.candidates,
        "recall": segment.recall,
        "blocks_read": segment.blocks_read,
        "blocks_skipped": segment.blocks_skipped,
    })
}
