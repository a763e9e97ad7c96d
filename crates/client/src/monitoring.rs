//! What the nodes have seen: windows, slow requests, findings and profiles.

use crate::connect::Client;
use crate::error::Result;
use crate::link::Link;
use crate::proto;

impl Client {
    /// Returns rates, latencies and resources, for each node and in total.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin. A node that is away is no error: the
    /// answer names it.
    pub async fn windows(&self, request: proto::WindowsRequest) -> Result<proto::WindowsResponse> {
        self.call(request, |link: Link, request| async move { link.admin().windows(request).await })
            .await
    }

    /// Returns the last slow requests of all nodes.
    ///
    /// # Errors
    /// As [`windows`](Self::windows).
    pub async fn slow(&self, request: proto::SlowRequest) -> Result<proto::SlowResponse> {
        self.call(request, |link: Link, request| async move { link.admin().slow(request).await })
            .await
    }

    /// Returns what the doctor finds on all nodes.
    ///
    /// # Errors
    /// As [`windows`](Self::windows).
    pub async fn findings(
        &self,
        request: proto::FindingsRequest,
    ) -> Result<proto::FindingsResponse> {
        self.call(
            request,
            |link: Link, request| async move { link.admin().findings(request).await },
        )
        .await
    }

    /// Takes a profile of a node. The call is sent once, and has no timeout.
    ///
    /// # Errors
    /// `RESOURCE_EXHAUSTED` while another profile runs. `PERMISSION_DENIED` unless the caller is an
    /// admin.
    pub async fn profile(&self, request: proto::ProfileRequest) -> Result<proto::ProfileResponse> {
        let request = self.unhurried(request);
        self.answer(self.live_link().await?.admin().profile(request).await)
    }
}
