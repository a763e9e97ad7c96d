//! Index trials. They run on tokio's blocking pool, and clients poll for their state.

use super::Local;
use crate::convert;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Trial};
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_observe::Tag;
use vicinal_types::{CollectionId, Error, Result};

/// The last trial of each collection since the server started.
#[derive(Default)]
pub(crate) struct RunningTrials {
    /// Rank: a leaf.
    by_collection: Mutex<BTreeMap<CollectionId, Arc<Trial>>>,
}

impl RunningTrials {
    /// Registers a trial that is about to run.
    fn add(&self, trial: Trial) -> Result<Arc<Trial>> {
        let (id, collection) = (trial.collection().id, &trial.collection().spec.name);
        let mut trials = self.by_collection.lock();
        if trials.get(&id).is_some_and(|running| !running.is_over()) {
            return Err(Error::already_exists(format!(
                "an index is being tried on collection `{collection}` already; wait for it or cancel that trial"
            )));
        }
        // Forget finished trials of dropped collections.
        trials.retain(|_, trial| !trial.is_over() || trial.collection().is_there());
        let trial = Arc::new(trial);
        trials.insert(id, Arc::clone(&trial));
        Ok(trial)
    }

    fn get(&self, id: CollectionId, name: &str) -> Result<Arc<Trial>> {
        let trial = self.by_collection.lock().get(&id).cloned();
        trial.ok_or_else(|| {
            Error::not_found(format!(
                "no index was tried on collection `{name}` since the server started"
            ))
        })
    }
}

impl Local {
    pub(crate) async fn start_trial(
        &self,
        _: &Call,
        _: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::StartTrialRequest,
    ) -> Result<v1::StartTrialResponse> {
        let dimensions = collection.spec.index(&request.column).dimensions;
        let left_out = vicinal_types::IndexSpec { dimensions, ..self.index };
        let trial = collection.prepare_trial(convert::trial_in(request, left_out)?)?;
        let trial = self.trials.add(trial)?;
        let (engine, tag) = (self.engine.clone(), Tag::current());
        // It outlives the request, and ends by itself when the engine is closed.
        drop(tokio::task::spawn_blocking(move || tag.during(|| engine.run_trial(&trial))));
        Ok(v1::StartTrialResponse {})
    }

    pub(crate) async fn get_trial(
        &self,
        _: &Call,
        _: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::GetTrialRequest,
    ) -> Result<v1::GetTrialResponse> {
        let trial = self.trials.get(collection.id, &request.collection)?;
        Ok(v1::GetTrialResponse { trial: Some(convert::trial_out(&trial)) })
    }

    pub(crate) async fn cancel_trial(
        &self,
        _: &Call,
        _: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::CancelTrialRequest,
    ) -> Result<v1::CancelTrialResponse> {
        self.trials.get(collection.id, &request.collection)?.cancel();
        Ok(v1::CancelTrialResponse {})
    }
}
