//! Watching a collection until every segment has its index.

use crate::failure::Failure;
use crate::output;
use indicatif::ProgressBar;
use std::time::Duration;
use tokio::sync::Notify;
use vicinal_client::{Code, Collection, FlushUntil, proto};

/// How often the server is asked.
const POLL: Duration = Duration::from_millis(200);

/// Waits with a progress bar until nothing is left to be sealed, indexed or moved to its tier.
pub async fn wait(collection: &Collection) -> Result<(), Failure> {
    let described = collection.describe().await?;
    let is_far = described.tiering.is_some_and(|tiering| tiering.tier() == proto::Tier::Far);
    let may_move = is_far || described.segments.iter().any(|segment| segment.far_bytes > 0);
    let bar = output::bar(0, "indexing");
    let written = Notify::new();
    let hurrying = async {
        hurry(collection).await?;
        if !may_move {
            written.notified().await;
        }
        Ok(())
    };
    let outcome = tokio::select! {
        outcome = watch(collection, &bar, &written) => outcome,
        outcome = hurrying => outcome,
    };
    bar.finish_and_clear();
    outcome
}

/// Only a flush ends a load and makes segments move before they are due, and tells why one cannot. It also ends
/// while others write, whereas a collection with growing rows is never fully indexed.
async fn hurry(collection: &Collection) -> Result<(), Failure> {
    loop {
        match collection.flush(FlushUntil::Indexed).await {
            // The server's default timeout has ended it.
            Err(error) if error.code() == Code::DeadlineExceeded => tokio::time::sleep(POLL).await,
            outcome => return Ok(outcome.map(drop)?),
        }
    }
}

/// Notifies `written` if there are growing rows, or if a row rule hides the segments.
async fn watch(
    collection: &Collection,
    bar: &ProgressBar,
    written: &Notify,
) -> Result<(), Failure> {
    loop {
        let described = collection.describe().await?;
        let (done, total) = progress(&described.segments);
        bar.set_length(total);
        bar.set_position(done);
        if described.fully_indexed {
            return Ok(());
        }
        let grows = |of: &proto::SegmentDescription| {
            of.state() == proto::SegmentState::Growing && of.rows > of.deleted_rows
        };
        if described.segments.is_empty() || described.segments.iter().any(grows) {
            written.notify_one();
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Rows that have their final index, and total rows to index.
pub fn progress(segments: &[proto::SegmentDescription]) -> (u64, u64) {
    let mut done = 0.0;
    let mut total = 0;
    for segment in segments {
        let is_sealed = segment.state() == proto::SegmentState::Sealed;
        if segment.state() == proto::SegmentState::Growing {
            continue;
        }
        total += segment.rows;
        let built = |index: &proto::SegmentIndex| {
            if index.building.is_empty() { 1.0 } else { index.progress }
        };
        let slowest = segment.indexes.iter().map(built).fold(1.0, f64::min);
        if is_sealed {
            done += slowest * segment.rows as f64;
        }
    }
    #[expect(clippy::cast_possible_truncation, reason = "at most `total`")]
    let done = done as u64;
    (done, total)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segment(
        state: proto::SegmentState,
        rows: u64,
        building: &str,
        progress: f64,
    ) -> proto::SegmentDescription {
        let building = building.to_owned();
        let index = proto::SegmentIndex { building, progress, ..Default::default() };
        let state = state.into();
        proto::SegmentDescription { state, rows, indexes: vec![index], ..Default::default() }
    }

    #[test]
    fn progress_counts_rows_of_frozen_and_sealed_segments() {
        use proto::SegmentState::{Frozen, Growing, Sealed};
        let segments = [
            segment(Growing, 1_000, "", 0.0),
            segment(Frozen, 10, "", 0.0),
            segment(Sealed, 100, "HNSW", 0.25),
            segment(Sealed, 200, "", 0.0),
        ];
        assert_eq!(progress(&segments), (225, 310));
        assert_eq!(progress(&[]), (0, 0));
    }
}
