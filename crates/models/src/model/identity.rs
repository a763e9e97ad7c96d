//! Which model answers at an address. Endpoints take any name, so only a vector tells.

use super::{Model, Side, Terms};
use crate::answer::Vector;
use crate::fingerprint;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_types::{Error, Reason, Result};

/// A model that is in use is probed this often.
const PROBE_PAUSE: Duration = Duration::from_secs(30);

/// What the probes have shown.
#[derive(Default)]
pub(super) struct Identity {
    /// Rank: a leaf.
    state: Mutex<State>,
    /// Held during a probe that is only due.
    probing: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct State {
    /// The fingerprint of the last probe, and its time.
    known: Option<(String, Instant)>,
    /// The hash of the name in the last answer.
    name: Option<u64>,
    /// Whether that has changed since the last probe, or the endpoint has failed.
    is_doubted: bool,
}

impl Model {
    /// The fingerprint of the model that answers now.
    ///
    /// # Errors
    /// Those of [`rows`](Self::rows).
    pub async fn fingerprint(self: &Arc<Self>, time_left: Duration) -> Result<String> {
        self.current(&Terms::new(Side::Rows, time_left)).await
    }

    /// Refuses another model than the one of a column's fingerprint. An empty one takes any.
    pub(super) async fn check_identity(
        self: &Arc<Self>,
        terms: &Terms,
        recorded: &str,
    ) -> Result<()> {
        if recorded.is_empty() {
            return Ok(());
        }
        let Some(cosine) = fingerprint::difference(recorded, &self.current(terms).await?) else {
            return Ok(());
        };
        // The right one may be back at any moment.
        self.doubt();
        Err(Error::unavailable(self.said(&format!(
            "is not the one that made the vectors of this column: a fixed text now gets another vector, at cosine {cosine:.2}; bring that model back with its `fields`, or fill a new column with `vicinal embed`"
        )))
        .because(Reason::ModelFailed))
    }

    /// Embeds the fixed text as a row, and notes its fingerprint.
    pub(super) async fn probe(self: &Arc<Self>, terms: &Terms) -> Result<Vector> {
        let terms = Terms { fields: Side::Rows, dim: None, ..terms.clone() };
        let vector = if terms.side == Side::Rows {
            let _turn = self.turn(terms.side).await?;
            self.fixed_text(&terms).await?
        } else {
            self.share_probe(&terms).await?
        };
        let (found, mut state) = (fingerprint::of(&vector), self.identity.state.lock());
        if state
            .known
            .as_ref()
            .is_some_and(|(last, _)| fingerprint::difference(last, &found).is_some())
        {
            tracing::error!("{}", self.said("gives other vectors than before"));
            self.cache.invalidate_all();
            self.paid.invalidate_all();
        }
        (state.known, state.is_doubted) = (Some((found, self.clock.now())), false);
        Ok(vector)
    }

    /// Notes the hash of the name that an answer gives its model.
    pub(super) fn note_answer(&self, name: u64) {
        let mut state = self.identity.state.lock();
        if state.name.replace(name).is_some_and(|last| last != name) {
            state.is_doubted = true;
            tracing::warn!("{}", self.said("answers under another name than before"));
        }
    }

    /// Lets the next job wait for a probe.
    pub(super) fn doubt(&self) {
        self.identity.state.lock().is_doubted = true;
    }

    async fn current(self: &Arc<Self>, terms: &Terms) -> Result<String> {
        let trusted = |age_max: Duration| {
            let state = self.identity.state.lock();
            let (found, at) = state.known.as_ref().filter(|_| !state.is_doubted)?;
            (self.clock.now().saturating_duration_since(*at) < age_max).then(|| found.clone())
        };
        if let Some(found) = trusted(PROBE_PAUSE) {
            return Ok(found);
        }
        // No job waits for the probe of another. In doubt each makes its own.
        let only = self.identity.probing.try_lock();
        if let Some(found) = trusted(Duration::MAX).filter(|_| only.is_err()) {
            return Ok(found);
        }
        match self.probe(terms).await {
            Ok(vector) => Ok(fingerprint::of(&vector)),
            // A limit of its rate says nothing against it.
            Err(error) => trusted(Duration::MAX).ok_or(error),
        }
    }
}
