//! Trials of indexes.

use vicinal_api::{or, v1};
use vicinal_engine::{Trial, TrialFigures, TrialRequest, TrialState};
use vicinal_types::{Effort, IndexSpec, Result};

/// Parses a trial request. Omitted index parameters come from the configuration.
pub(crate) fn trial_in(request: v1::StartTrialRequest, index: IndexSpec) -> Result<TrialRequest> {
    let Effort::MinRecall(default) = Effort::DEFAULT else {
        unreachable!("searches ask for recall")
    };
    Ok(TrialRequest {
        column: request.column,
        index: request.index.unwrap_or_default().read(index)?,
        min_recall: or(request.min_recall, default),
    })
}

/// A trial as it is now.
pub(crate) fn trial_out(trial: &Trial) -> v1::Trial {
    let (request, report) = (trial.request(), trial.report());
    let (state, failure) = match report.state {
        TrialState::Building => (v1::TrialState::Building, String::new()),
        TrialState::Replaying => (v1::TrialState::Replaying, String::new()),
        TrialState::Won => (v1::TrialState::Won, String::new()),
        TrialState::Lost => (v1::TrialState::Lost, String::new()),
        TrialState::Failed(reason) => (v1::TrialState::Failed, reason),
    };
    v1::Trial {
        column: request.column.clone(),
        index: Some(request.index.into()),
        state: state.into(),
        failure,
        segments: report.segments,
        built_segments: report.built_segments,
        progress: report.progress,
        rows: report.rows,
        recorded_queries: report.recorded_queries,
        made_queries: report.made_queries,
        k: report.k,
        live: report.live.map(figures_out),
        tried: report.tried.map(figures_out),
    }
}

fn figures_out(figures: TrialFigures) -> v1::TrialFigures {
    let TrialFigures { index, recall, bad_answers, query_us, bytes } = figures;
    v1::TrialFigures {
        index,
        recall,
        query_us,
        bytes,
        poor_share: Some(bad_answers.below_0_8),
        lost_share: Some(bad_answers.below_0_5),
    }
}
