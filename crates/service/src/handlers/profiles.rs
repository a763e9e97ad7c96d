//! Profiles of this node.

use super::Service;
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_config::Config;
use vicinal_gate::Call;
use vicinal_types::{Error, Result};

/// The profiler of this node.
pub(super) struct Profiles;

impl Profiles {
    pub(super) fn new(_: &Config) -> Self {
        Self
    }
}

impl Service {
    pub(super) async fn own_profile(
        &self,
        _: &Call,
        _: v1::ProfileRequest,
    ) -> Result<v1::ProfileResponse> {
        let Profiles = self.profiles;
        Err(Error::unavailable("this server has no profiler"))
    }

    pub(super) async fn keep_profiles(self: Arc<Self>) {}
}
