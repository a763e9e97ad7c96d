//! A server for a user's own tests. It implements every method of every service.

use tonic::{Request, Response, Status, Streaming};
use vicinal_client::proto::*;

/// Refuses everything.
pub struct Mock;

macro_rules! mock {
    ($service:path; [$($stream:ident $item:ty),*] $($name:ident $asked:ident $answer:ty,)*) => {
        #[tonic::async_trait]
        impl $service for Mock {
            $(type $stream = Streaming<$item>;)*
            $(async fn $name(&self, _: Request<$asked>) -> Result<Response<$answer>, Status> {
                Err(Status::unimplemented(stringify!($name)))
            })*
        }
    };
}

mock! {
    access_server::Access;
    []
    who_am_i WhoAmIRequest WhoAmIResponse,
    change_password ChangePasswordRequest ChangePasswordResponse,
    create_user CreateUserRequest CreateUserResponse,
    update_user UpdateUserRequest UpdateUserResponse,
    drop_user DropUserRequest DropUserResponse,
    list_users ListUsersRequest ListUsersResponse,
    create_key CreateKeyRequest CreateKeyResponse,
    update_key UpdateKeyRequest UpdateKeyResponse,
    rotate_key RotateKeyRequest RotateKeyResponse,
    drop_key DropKeyRequest DropKeyResponse,
    list_keys ListKeysRequest ListKeysResponse,
    grant_right GrantRightRequest GrantRightResponse,
    revoke_right RevokeRightRequest RevokeRightResponse,
    drop_role DropRoleRequest DropRoleResponse,
    list_roles ListRolesRequest ListRolesResponse,
}

mock! {
    collections_server::Collections;
    []
    create_collection CreateCollectionRequest CreateCollectionResponse,
    apply_collection ApplyCollectionRequest ApplyCollectionResponse,
    add_column AddColumnRequest AddColumnResponse,
    drop_column DropColumnRequest DropColumnResponse,
    describe_collection DescribeCollectionRequest DescribeCollectionResponse,
    list_collections ListCollectionsRequest ListCollectionsResponse,
    drop_collection DropCollectionRequest DropCollectionResponse,
    set_alias SetAliasRequest SetAliasResponse,
    drop_alias DropAliasRequest DropAliasResponse,
    list_aliases ListAliasesRequest ListAliasesResponse,
}

mock! {
    admin_server::Admin;
    []
    stats StatsRequest StatsResponse,
}

mock! {
    cluster_server::Cluster;
    []
    status StatusRequest StatusResponse,
    route RouteRequest RouteResponse,
    invite InviteRequest InviteResponse,
    drain DrainRequest DrainResponse,
    remove RemoveRequest RemoveResponse,
    r#move MoveRequest MoveResponse,
    restart_check RestartCheckRequest RestartCheckResponse,
    hold_level HoldLevelRequest HoldLevelResponse,
    upgrade UpgradeRequest UpgradeResponse,
}

mock! {
    rows_server::Rows;
    [ExportStream ExportResponse]
    insert InsertRequest InsertResponse,
    upsert UpsertRequest UpsertResponse,
    update UpdateRequest UpdateResponse,
    delete DeleteRequest DeleteResponse,
    get GetRequest GetResponse,
    count CountRequest CountResponse,
    scroll ScrollRequest ScrollResponse,
    export ExportRequest Streaming<ExportResponse>,
    aggregate AggregateRequest AggregateResponse,
    flush FlushRequest FlushResponse,
}

mock! {
    search_server::Search;
    []
    search SearchRequest SearchResponse,
    search_batch SearchBatchRequest SearchBatchResponse,
    explain ExplainRequest ExplainResponse,
}

mock! {
    snapshots_server::Snapshots;
    [CreateSnapshotStream CreateSnapshotResponse,
     RestoreSnapshotStream RestoreSnapshotResponse,
     VerifySnapshotStream VerifySnapshotResponse]
    create_snapshot CreateSnapshotRequest Streaming<CreateSnapshotResponse>,
    list_snapshots ListSnapshotsRequest ListSnapshotsResponse,
    restore_snapshot RestoreSnapshotRequest Streaming<RestoreSnapshotResponse>,
    verify_snapshot VerifySnapshotRequest Streaming<VerifySnapshotResponse>,
    delete_snapshot DeleteSnapshotRequest DeleteSnapshotResponse,
}

mock! {
    trials_server::Trials;
    []
    start_trial StartTrialRequest StartTrialResponse,
    get_trial GetTrialRequest GetTrialResponse,
    cancel_trial CancelTrialRequest CancelTrialResponse,
}
