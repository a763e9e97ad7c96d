//! Trying an index beside the live one, on the server.

use super::Args;
use indicatif::ProgressBar;
use serde_json::json;
use std::time::Duration;
use vicinal_client::Collection;
use vicinal_client::proto::{Trial, TrialFigures, TrialState};
use vicinal_planner::BadAnswers;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::IndexSpec;

/// How often the server is asked.
const POLL: Duration = Duration::from_millis(200);

/// Shows or stops the last trial.
pub(super) fn look(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = collection(args).await?;
        if args.cancel {
            collection.cancel_trial().await?;
            return show(args, &watched(&collection).await?);
        }
        show(args, &collection.trial().await?)
    })
}

/// Starts a trial, waits for it and shows the outcome.
pub(super) fn try_index(
    args: &Args,
    column: &str,
    index: IndexSpec,
    min_recall: f64,
) -> Result<(), Failure> {
    #[expect(clippy::cast_possible_truncation, reason = "a recall goes as a 32-bit float")]
    let min_recall = min_recall as f32;
    block_on(async {
        let collection = collection(args).await?;
        collection.start_trial_over(column, (index.into(), index.dimensions), min_recall).await?;
        let trial = watched(&collection).await?;
        show(args, &trial)?;
        match trial.state() {
            TrialState::Failed => Err(Failure::new(format!("the trial failed: {}", trial.failure))),
            TrialState::Unspecified
            | TrialState::Building
            | TrialState::Replaying
            | TrialState::Won
            | TrialState::Lost => Ok(()),
        }
    })
}

async fn collection(args: &Args) -> Result<Collection, Failure> {
    let name = args.collection.clone().unwrap_or_default();
    Ok(args.connection.connect().await?.collection(name))
}

/// Waits for a trial to end, showing a progress bar.
async fn watched(collection: &Collection) -> Result<Trial, Failure> {
    let bar = output::bar(100, "trying beside the live index");
    loop {
        let trial = collection.trial().await?;
        let is_over = match trial.state() {
            TrialState::Unspecified | TrialState::Building | TrialState::Replaying => false,
            TrialState::Won | TrialState::Lost | TrialState::Failed => true,
        };
        if is_over {
            bar.finish_and_clear();
            return Ok(trial);
        }
        advance(&bar, &trial);
        tokio::time::sleep(POLL).await;
    }
}

/// Builds take nine tenths of the time, or so.
fn advance(bar: &ProgressBar, trial: &Trial) {
    let built = f64::from(trial.built_segments) + trial.progress.clamp(0.0, 1.0);
    let part = (built / f64::from(trial.segments.max(1))).min(1.0);
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "between 0 and 90"
    )]
    bar.set_position((part * 90.0) as u64);
}

fn show(args: &Args, trial: &Trial) -> Result<(), Failure> {
    if args.json {
        return output::json(&as_json(trial));
    }
    let columns = [
        ("", Align::Left),
        ("index", Align::Left),
        ("recall", Align::Right),
        (BadAnswers::HEADER, Align::Right),
        ("µs/query", Align::Right),
        ("bytes", Align::Right),
    ];
    let mut grid = Grid::new(&columns);
    for (name, figures) in [("live", &trial.live), ("tried", &trial.tried)] {
        if let Some(figures @ TrialFigures { index, recall, query_us, bytes, .. }) = figures {
            let recall = format!("{recall:.3}");
            let bad = bad_answers(figures).map_or_else(String::new, BadAnswers::cell);
            let cells = [name.to_owned(), index.clone(), recall, bad, format!("{query_us:.1}")];
            grid.row(cells.into_iter().chain([output::bytes(*bytes)]));
        }
    }
    if trial.live.is_some() {
        grid.print()?;
        output::line(format_args!(
            "{} segments with {} rows; {} queries of users, {} made of rows; k {}",
            trial.segments,
            output::count(trial.rows),
            trial.recorded_queries,
            trial.made_queries,
            trial.k
        ))?;
    }
    output::line(verdict(trial))
}

fn bad_answers(figures: &TrialFigures) -> Option<BadAnswers> {
    Some(BadAnswers { below_0_8: figures.poor_share?, below_0_5: figures.lost_share? })
}

fn verdict(trial: &Trial) -> String {
    match trial.state() {
        TrialState::Unspecified | TrialState::Building => {
            format!("{} of {} segments are built", trial.built_segments, trial.segments)
        }
        TrialState::Replaying => "queries are being asked of both indexes".to_owned(),
        TrialState::Won => {
            "the new index won and is declared; `vicinal describe` shows segments that still get it"
                .to_owned()
        }
        TrialState::Lost => "the live index stays: the new one is not clearly better".to_owned(),
        TrialState::Failed => format!("the live index stays: {}", trial.failure),
    }
}

fn as_json(trial: &Trial) -> serde_json::Value {
    let figures = |figures: &Option<TrialFigures>| {
        figures.as_ref().map(|figures| {
            json!({
                "index": figures.index,
                "recall": figures.recall,
                "bad_answers": bad_answers(figures),
                "query_us": figures.query_us,
                "bytes": figures.bytes,
            })
        })
    };
    let state = match trial.state() {
        TrialState::Unspecified | TrialState::Building => "building",
        TrialState::Replaying => "replaying",
        TrialState::Won => "won",
        TrialState::Lost => "lost",
        TrialState::Failed => "failed",
    };
    json!({
        "trial": state,
        "failure": trial.failure,
        "segments": trial.segments,
        "rows": trial.rows,
        "recorded_queries": trial.recorded_queries,
        "made_queries": trial.made_queries,
        "k": trial.k,
        "live": figures(&trial.live),
        "tried": figures(&trial.tried),
    })
}
