//! Trying an index beside the one that searches use.

use crate::collection::Collection;
use crate::error::Result;
use crate::index_spec::IndexSpec;
use crate::link::Link;
use crate::probe::Feature;
use crate::proto;
use vicinal_api::v1;

impl Collection {
    /// Starts a trial of an index for a vector column. The index is adopted if it is clearly better
    /// and reaches `min_recall`. It has as many first dimensions as the declared one.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` while another one runs, `INVALID_ARGUMENT` naming what is wrong with
    /// the index.
    pub async fn start_trial(&self, column: &str, index: IndexSpec, min_recall: f32) -> Result<()> {
        self.try_index(column, index.message(), min_recall).await
    }

    /// Like [`start_trial`](Self::start_trial), for an index over the first `dimensions`, or over all
    /// if that is 0.
    ///
    /// # Errors
    /// As `start_trial`.
    pub async fn start_trial_over(
        &self,
        column: &str,
        (index, dimensions): (IndexSpec, u32),
        min_recall: f32,
    ) -> Result<()> {
        let released = index.message();
        let index = v1::IndexSpec { dimensions: Some(dimensions), ..released };
        self.try_index(column, index, min_recall).await
    }

    async fn try_index(&self, column: &str, index: v1::IndexSpec, min_recall: f32) -> Result<()> {
        let (client, needed) =
            (self.client(), (index.dimensions() > 0).then_some(Feature::Ranking));
        let message = v1::StartTrialRequest {
            database: client.database(),
            collection: self.name().to_owned(),
            column: column.to_owned(),
            index: Some(index),
            min_recall,
        };
        let (path, probe) = ("/vicinal.v1.Trials/StartTrial", (self.name(), needed));
        let _: proto::StartTrialResponse = client.declare(path, message, probe).await?;
        Ok(())
    }

    /// The progress or outcome of the last trial.
    ///
    /// # Errors
    /// `NOT_FOUND` if there was none since the server started.
    pub async fn trial(&self) -> Result<proto::Trial> {
        let client = self.client();
        let message = proto::GetTrialRequest {
            database: client.database(),
            collection: self.name().to_owned(),
        };
        let get = |link: Link, request| async move { link.trials().get_trial(request).await };
        let trial = client.call(message, get).await?.trial;
        trial.ok_or_else(|| client.answer_error("it has no trial"))
    }

    /// Stops the last trial, if it is not over; the live index stays.
    ///
    /// # Errors
    /// `NOT_FOUND` if there was none since the server started.
    pub async fn cancel_trial(&self) -> Result<()> {
        let client = self.client();
        let message = proto::CancelTrialRequest {
            database: client.database(),
            collection: self.name().to_owned(),
        };
        let cancel = |link: Link, request| async move { link.trials().cancel_trial(request).await };
        client.call(message, cancel).await.map(drop)
    }
}
