//! Waiting until this node has caught up with the cluster.

use std::time::Duration;
use tokio::sync::oneshot;
use vicinal_config::Config;
use vicinal_engine::{CollectionHandle, Consistency, Done, Engine};
use vicinal_types::{Error, ErrorKind, Result, ShardId};

/// The engine reports a timeout itself, and says more about it. A node whose disk hangs may not,
/// so we give up this much later.
const GRACE: Duration = Duration::from_millis(100);

/// A fail-over takes up to two election times and a few syncs. Twice that is still a quick refusal.
const ELECTIONS_WAITED: u32 = 4;

/// How long a request waits for a group that has no leader.
pub fn patience(config: &Config) -> Duration {
    Duration::from_millis(config.cluster.election_ms) * ELECTIONS_WAITED
}

/// Waits until this node knows every change of names, users and keys that was acknowledged.
pub async fn catalogue(engine: &Engine, within: Duration) -> Result<()> {
    wait(within, |done| engine.fresh_catalogue(within, done)).await
}

/// Like [`catalogue`], for requests that are also answered without a majority. A node that follows a
/// leader is only behind, so it waits for the whole patience and then refuses. Says whether the
/// catalogue is fresh.
pub async fn catalogue_if_led(engine: &Engine, patience: Duration) -> Result<bool> {
    let mut waits = 0;
    loop {
        waits += 1;
        match catalogue(engine, patience / ELECTIONS_WAITED).await {
            Err(error) if error.kind() != ErrorKind::Unavailable => return Err(error),
            Err(_) if !engine.is_catalogue_led() => return Ok(false),
            Err(_) if waits < ELECTIONS_WAITED => {}
            outcome => return outcome.map(|()| true),
        }
    }
}

/// Waits until this node's replicas of the shards satisfy the level, and returns their positions.
pub async fn replicas(
    collection: &CollectionHandle,
    shards: &[ShardId],
    level: Consistency,
    within: Duration,
) -> Result<Vec<(ShardId, u64)>> {
    wait(within, |done| collection.fresh(shards, level, within, done)).await
}

async fn wait<T: Send + 'static>(within: Duration, start: impl FnOnce(Done<T>)) -> Result<T> {
    let (sender, receiver) = oneshot::channel();
    // The receiver is gone if the request has ended.
    start(Box::new(move |outcome| drop(sender.send(outcome))));
    match tokio::time::timeout(within + GRACE, receiver).await {
        Ok(Ok(outcome)) => outcome,
        Ok(Err(_)) => Err(Error::unavailable("the server is shutting down; try again")),
        Err(_) => Err(Error::unavailable(format!(
            "this node has not caught up with the cluster within {} ms; ask another node",
            within.as_millis()
        ))),
    }
}
