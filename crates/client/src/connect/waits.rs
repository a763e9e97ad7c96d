//! What a client tells about its waits, and how long it waits for a model.

use super::ClientBuilder;
use crate::error::Error;
use crate::retry::{Listener, ModelWaits};
use std::sync::Arc;
use std::time::Duration;

impl ClientBuilder {
    /// Calls a function before each retry, with the failure and the time that its attempt took. Use
    /// it to tell people why a call takes long.
    #[must_use]
    pub fn on_retry(mut self, listen: impl Fn(&Error, Duration) + Send + Sync + 'static) -> Self {
        self.listener = Some(Listener(Arc::new(listen)));
        self
    }

    /// Lets calls wait for as long as a model of the server limits its rate, beyond their retries and
    /// their timeout. Use it for loads. The function gets each refusal with the wait that it asks for,
    /// and returns the time to sleep: `wait_for_models(|_, asked| asked)`.
    #[must_use]
    pub fn wait_for_models(
        mut self,
        decide: impl Fn(&Error, Duration) -> Duration + Send + Sync + 'static,
    ) -> Self {
        self.model_waits = Some(ModelWaits(Arc::new(decide)));
        self
    }
}
