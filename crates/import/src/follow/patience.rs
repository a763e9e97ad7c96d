//! Decides at which error a sync stops.

use super::events::{Event, Report};
use crate::mirror::is_passing;
use std::time::Duration;
use vicinal_client::Code;
use vicinal_sources::Error;
use vicinal_terminal::failure::Failure;

/// The wait before another attempt.
pub(super) const PAUSE: Duration = Duration::from_secs(1);

/// Why an attempt ends before its job is done.
pub(super) enum End {
    /// One side has another shape, and the next attempt may begin at once.
    Changed,
    /// Another sync owns the collection.
    Taken(Error),
    /// To follow the table as it is now would ruin the collection, or somebody must let the sync in again.
    Unfit(Error),
    Failed(Error),
}

/// Tells of the waits for one thing.
#[derive(Clone)]
pub(super) struct Waits {
    pub(super) subject: String,
    pub(super) report: Report,
    /// Otherwise any failure ends the sync.
    pub(super) goes_on: bool,
}

impl From<Error> for End {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

impl From<vicinal_client::Error> for End {
    fn from(error: vicinal_client::Error) -> Self {
        if error.code() == Code::Aborted {
            Self::Taken(error.into())
        } else {
            Self::Failed(error.into())
        }
    }
}

impl Waits {
    pub(super) fn begin(&self, reason: impl std::fmt::Display) {
        (self.report)(Event::Waiting {
            subject: self.subject.clone(),
            failure: Some(Failure::new(reason)),
        });
    }

    pub(super) fn end(&self) {
        (self.report)(Event::Waiting { subject: self.subject.clone(), failure: None });
    }

    /// Pauses if the call is worth repeating, so that a long copy outlasts an outage. Else it fails.
    pub(super) async fn bear(&self, error: vicinal_client::Error) -> Result<(), Error> {
        if !self.goes_on || !is_passing(&error) || error.code() == Code::Aborted {
            return Err(error.into());
        }
        self.begin(error);
        tokio::time::sleep(PAUSE).await;
        Ok(())
    }
}

/// How many more errors in a row a sync gets over, of those that do not go away by themselves.
#[derive(Clone, Copy, Debug)]
pub(super) struct Patience(u32);

impl Patience {
    /// A migration and a restart in the wrong moment each cause one such error.
    pub(super) const FULL: Self = Self(2);

    /// Counts an error, and says whether another attempt follows.
    pub(super) fn bears(&mut self, error: &Error) -> bool {
        if error.is_passing {
            *self = Self::FULL;
            return true;
        }
        let is_left = self.0 > 0;
        self.0 = self.0.saturating_sub(1);
        is_left
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_third_lasting_error_in_a_row_stops_a_sync_whatever_it_says_90() {
        let mut patience = Patience(0);
        assert!(patience.bears(&Error::passing("away")));
        let goes_on = ["row 1", "row 2", "row 3"].map(|text| patience.bears(&Error::new(text)));
        assert_eq!(goes_on, [true, true, false]);
    }
}
