//! The role of a standby, and the calls of its sync.

use crate::connect::Client;
use crate::error::Result;
use crate::link::Link;
use crate::proto;
use tonic::Code;

impl Client {
    /// Says whether the server is a standby, and how far it is. A release without that role has none.
    ///
    /// # Errors
    /// Those of any call.
    pub async fn standby(&self) -> Result<proto::DescribeStandbyResponse> {
        let send = |link: Link, request| link.standby().describe_standby(request);
        match self.call(proto::DescribeStandbyRequest {}, send).await {
            Err(error) if error.code() == Code::Unimplemented => Ok(Default::default()),
            answer => answer,
        }
    }

    /// Makes a standby take the writes of clients, and none of a sync.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if a copy is not whole, `NOT_FOUND` if it is no standby.
    pub async fn promote(&self, message: proto::PromoteRequest) -> Result<proto::PromoteResponse> {
        self.call(message, |link: Link, request| link.standby().promote(request)).await
    }

    /// Makes a server refuse the writes of clients, and lets a sync replace its rows.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` below feature level 18.
    pub async fn demote(&self, message: proto::DemoteRequest) -> Result<proto::DemoteResponse> {
        self.call(message, |link: Link, request| link.standby().demote(request)).await
    }

    /// Makes the caller the owner of a standby.
    ///
    /// # Errors
    /// `ABORTED` while another has precedence, `INVALID_ARGUMENT` after a promotion.
    pub async fn follow(&self, message: proto::FollowRequest) -> Result<proto::FollowResponse> {
        self.call(message, |link: Link, request| link.standby().follow(request)).await
    }

    /// Stores how far the owner is.
    ///
    /// # Errors
    /// `ABORTED` if there is another owner, `INVALID_ARGUMENT` after a promotion.
    pub async fn report_progress(
        &self,
        message: proto::ReportProgressRequest,
    ) -> Result<proto::ReportProgressResponse> {
        self.call(message, |link: Link, request| link.standby().report_progress(request)).await
    }

    /// Returns what the sync of a table keeps with a collection.
    ///
    /// # Errors
    /// `NOT_FOUND` for the name, `PERMISSION_DENIED` under a row rule, `UNIMPLEMENTED` on an earlier release.
    pub async fn table_sync(&self, collection: &str) -> Result<proto::DescribeTableSyncResponse> {
        let message = proto::DescribeTableSyncRequest {
            database: self.database(),
            collection: collection.into(),
        };
        self.call(message, |link: Link, request| link.standby().describe_table_sync(request)).await
    }

    /// Stores that, in the handle's database, and makes the caller the owner. Returns the reports so far.
    ///
    /// # Errors
    /// The same, and `ABORTED` if another owner has precedence.
    pub async fn report_table_sync(
        &self,
        mut message: proto::ReportTableSyncRequest,
    ) -> Result<u64> {
        message.database = self.database();
        let send = |link: Link, request| link.standby().report_table_sync(request);
        Ok(self.call(message, send).await?.reports)
    }

    /// Returns what Milvus' clients have declared for a collection, or with the empty name for the database.
    ///
    /// # Errors
    /// `NOT_FOUND` for the name.
    pub async fn notes(&self, collection: &str) -> Result<Vec<u8>> {
        let message =
            proto::GetNotesRequest { database: self.database(), collection: collection.into() };
        Ok(self.call(message, |link: Link, request| link.standby().get_notes(request)).await?.notes)
    }

    /// Gives such notes to a copy.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` unless the handle is [that of a sync](Self::with_sync_token).
    pub async fn set_notes(&self, collection: &str, notes: Vec<u8>) -> Result<()> {
        let collection = collection.to_owned();
        let message = proto::SetNotesRequest { database: self.database(), collection, notes };
        self.call(message, |link: Link, request| link.standby().set_notes(request)).await.map(drop)
    }

    /// Returns all users, keys and roles as opaque texts, with the hashes of their secrets.
    ///
    /// # Errors
    /// `PERMISSION_DENIED` unless the caller is an admin.
    pub async fn export_access(&self) -> Result<Vec<String>> {
        let send = |link: Link, request| link.standby().export_access(request);
        Ok(self.call(proto::ExportAccessRequest {}, send).await?.records)
    }

    /// Replaces the users, keys and roles of a standby by such texts.
    ///
    /// # Errors
    /// The same, and `INVALID_ARGUMENT` unless it is a dry run or the handle of a sync.
    pub async fn mirror_access(
        &self,
        message: proto::MirrorAccessRequest,
    ) -> Result<proto::MirrorAccessResponse> {
        self.call(message, |link: Link, request| link.standby().mirror_access(request)).await
    }
}
