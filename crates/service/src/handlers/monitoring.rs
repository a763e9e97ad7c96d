//! Windows, slow requests and findings.

use super::Service;
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_gate::Call;
use vicinal_types::{Error, Result};

impl Service {
    /// Watches the node until the task is aborted.
    pub async fn keep_watch(self: Arc<Self>) {
        self.keep_profiles().await;
    }

    /// What the node works on now.
    pub fn tasks(&self) -> v1::Tasks {
        v1::Tasks::default()
    }

    pub(crate) async fn windows(
        &self,
        _: &Call,
        _: v1::WindowsRequest,
    ) -> Result<v1::WindowsResponse> {
        Err(Error::unavailable("this server keeps no windows"))
    }

    pub(crate) async fn slow(&self, _: &Call, _: v1::SlowRequest) -> Result<v1::SlowResponse> {
        Err(Error::unavailable("this server keeps no slow log"))
    }

    pub(crate) async fn findings(
        &self,
        _: &Call,
        _: v1::FindingsRequest,
    ) -> Result<v1::FindingsResponse> {
        Err(Error::unavailable("this server has no doctor"))
    }

    pub(crate) async fn profile(
        &self,
        call: &Call,
        request: v1::ProfileRequest,
    ) -> Result<v1::ProfileResponse> {
        self.own_profile(call, request).await
    }
}
