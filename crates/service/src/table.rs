//! The table of all RPCs, with the handler of each.

use crate::handlers::{Native, Service};
use crate::local::{Answers, Boxed};
use prost::Message;
use std::sync::Arc;
use vicinal_api::v1::*;
use vicinal_gate::Call;
use vicinal_types::{Error, ErrorFacts, Result};

/// Answers the message `Q` with `A`.
pub type Handler<Q, A> = fn(Arc<Service>, Call, Q) -> Boxed<'static, Result<A>>;

/// A protocol in front of the handlers.
///
/// A door passes a request through the gate, decodes its message, calls the handler and encodes the
/// answer. [`offer_handlers`] gives it each handler once, under the name that the gate's table has.
pub trait Door {
    /// Takes a handler that answers with one message.
    fn unary<Q, A>(&mut self, rpc: &'static str, handler: Handler<Q, A>)
    where
        Q: Message + Default + 'static,
        A: Message + 'static;

    /// Takes a handler that answers with a stream.
    fn stream<Q, A>(&mut self, rpc: &'static str, handler: Handler<Q, Answers<A>>)
    where
        Q: Message + Default + 'static,
        A: Message + 'static;
}

/// The handlers as plain functions. A closure would be compiled again in the crate of each door, and
/// with it the whole handler. A function that is neither generic nor inlined is compiled here.
struct Compiled;

/// Rows of the table. Each is offered to doors by the function `$part`, and is a method of [`Native`].
macro_rules! rows {
    ($part:ident; $($kind:ident $rpc:literal $name:ident($request:ty) -> $answer:ty;)+) => {
        impl Compiled {$(
            #[inline(never)]
            fn $name(service: Arc<Service>, call: Call, request: $request) -> Boxed<'static, Result<$answer>> {
                Box::pin(async move { service.$name(&call, request).await.map_err(|error| settled(&call, error)) })
            }
        )+}
        impl Native {$(
            #[doc = concat!("Calls the handler of `", $rpc, "`, with its right.")]
            pub fn $name(&self, request: $request) -> Boxed<'static, Result<$answer>> {
                self.run($rpc, move |service, call| Compiled::$name(service, call, request))
            }
        )+}
        fn $part(door: &mut impl Door) {
            $(door.$kind($rpc, Compiled::$name);)+
        }
    };
}

/// Takes the doubt off the error of a request that only reads. A read within a write of another protocol keeps it.
#[cold]
fn settled(call: &Call, error: Error) -> Error {
    let rpc = call.record().rpc;
    if rpc.right() != vicinal_access::Right::Read || rpc.manages() {
        return error;
    }
    let facts = ErrorFacts { may_be_applied: false, ..error.facts() };
    error.with_facts(facts)
}

/// Gives a door the handlers of all RPCs.
pub fn offer_handlers(door: &mut impl Door) {
    data(door);
    upkeep(door);
    access(door);
}

rows! { data;
    unary "Search.Search" search(SearchRequest) -> SearchResponse;
    unary "Search.SearchBatch" search_batch(SearchBatchRequest) -> SearchBatchResponse;
    unary "Search.Explain" explain(ExplainRequest) -> ExplainResponse;
    unary "Search.Analyze" analyze(AnalyzeRequest) -> AnalyzeResponse;
    unary "Search.Map" map(MapRequest) -> MapResponse;
    unary "Rows.Insert" insert(InsertRequest) -> InsertResponse;
    unary "Rows.Upsert" upsert(UpsertRequest) -> UpsertResponse;
    unary "Rows.Update" update(UpdateRequest) -> UpdateResponse;
    unary "Rows.Delete" delete(DeleteRequest) -> DeleteResponse;
    unary "Rows.Get" get(GetRequest) -> GetResponse;
    unary "Rows.Count" count(CountRequest) -> CountResponse;
    unary "Rows.Scroll" scroll(ScrollRequest) -> ScrollResponse;
    stream "Rows.Export" export(ExportRequest) -> Answers<ExportResponse>;
    unary "Rows.Aggregate" aggregate(AggregateRequest) -> AggregateResponse;
    unary "Rows.Flush" flush(FlushRequest) -> FlushResponse;
    unary "Rows.ListTenants" list_tenants(ListTenantsRequest) -> ListTenantsResponse;
    unary "Rows.DropTenant" drop_tenant(DropTenantRequest) -> DropTenantResponse;
    unary "Rows.Embed" embed(EmbedRequest) -> EmbedResponse;
    unary "Collections.CreateCollection" create_collection(CreateCollectionRequest) -> CreateCollectionResponse;
    unary "Collections.ApplyCollection" apply_collection(ApplyCollectionRequest) -> ApplyCollectionResponse;
    unary "Collections.AddColumn" add_column(AddColumnRequest) -> AddColumnResponse;
    unary "Collections.DropColumn" drop_column(DropColumnRequest) -> DropColumnResponse;
    unary "Collections.DescribeCollection" describe_collection(DescribeCollectionRequest) -> DescribeCollectionResponse;
    unary "Collections.ListCollections" list_collections(ListCollectionsRequest) -> ListCollectionsResponse;
    unary "Collections.DropCollection" drop_collection(DropCollectionRequest) -> DropCollectionResponse;
    unary "Collections.SetAlias" set_alias(SetAliasRequest) -> SetAliasResponse;
    unary "Collections.DropAlias" drop_alias(DropAliasRequest) -> DropAliasResponse;
    unary "Collections.ListAliases" list_aliases(ListAliasesRequest) -> ListAliasesResponse;
    unary "Collections.RenameCollection" rename_collection(RenameCollectionRequest) -> RenameCollectionResponse;
    unary "Collections.CreateDatabase" create_database(CreateDatabaseRequest) -> CreateDatabaseResponse;
    unary "Collections.DropDatabase" drop_database(DropDatabaseRequest) -> DropDatabaseResponse;
    unary "Collections.ListDatabases" list_databases(ListDatabasesRequest) -> ListDatabasesResponse;
    unary "Collections.ListModels" list_models(ListModelsRequest) -> ListModelsResponse;
    unary "Collections.CountTokens" count_tokens(CountTokensRequest) -> CountTokensResponse;
}

rows! { upkeep;
    unary "Admin.Stats" stats(StatsRequest) -> StatsResponse;
    unary "Admin.Windows" windows(WindowsRequest) -> WindowsResponse;
    unary "Admin.Slow" slow(SlowRequest) -> SlowResponse;
    unary "Admin.Findings" findings(FindingsRequest) -> FindingsResponse;
    unary "Admin.Profile" profile(ProfileRequest) -> ProfileResponse;
    stream "Snapshots.CreateSnapshot" create_snapshot(CreateSnapshotRequest) -> Answers<CreateSnapshotResponse>;
    unary "Snapshots.ListSnapshots" list_snapshots(ListSnapshotsRequest) -> ListSnapshotsResponse;
    stream "Snapshots.RestoreSnapshot" restore_snapshot(RestoreSnapshotRequest) -> Answers<RestoreSnapshotResponse>;
    stream "Snapshots.RestoreTenant" restore_tenant(RestoreTenantRequest) -> Answers<RestoreTenantResponse>;
    stream "Snapshots.VerifySnapshot" verify_snapshot(VerifySnapshotRequest) -> Answers<VerifySnapshotResponse>;
    unary "Snapshots.DeleteSnapshot" delete_snapshot(DeleteSnapshotRequest) -> DeleteSnapshotResponse;
    unary "Store.WarmCollection" warm_collection(WarmCollectionRequest) -> WarmCollectionResponse;
    unary "Store.VerifyStore" verify_store(VerifyStoreRequest) -> VerifyStoreResponse;
    unary "Store.ClaimStore" claim_store(ClaimStoreRequest) -> ClaimStoreResponse;
    unary "History.DescribeHistory" describe_history(DescribeHistoryRequest) -> DescribeHistoryResponse;
    unary "History.CloneCollection" clone_collection(CloneCollectionRequest) -> CloneCollectionResponse;
    unary "History.Undo" undo(UndoRequest) -> UndoResponse;
    unary "History.Changes" changes(ChangesRequest) -> ChangesResponse;
    unary "History.Erase" erase(EraseRequest) -> EraseResponse;
    unary "History.VerifyCollection" verify_collection(VerifyCollectionRequest) -> VerifyCollectionResponse;
    unary "Standby.DescribeStandby" describe_standby(DescribeStandbyRequest) -> DescribeStandbyResponse;
    unary "Standby.Promote" promote(PromoteRequest) -> PromoteResponse;
    unary "Standby.Demote" demote(DemoteRequest) -> DemoteResponse;
    unary "Standby.Follow" follow(FollowRequest) -> FollowResponse;
    unary "Standby.ReportProgress" report_progress(ReportProgressRequest) -> ReportProgressResponse;
    unary "Standby.GetNotes" get_notes(GetNotesRequest) -> GetNotesResponse;
    unary "Standby.SetNotes" copy_notes(SetNotesRequest) -> SetNotesResponse;
    unary "Standby.ExportAccess" export_access(ExportAccessRequest) -> ExportAccessResponse;
    unary "Standby.MirrorAccess" mirror_access(MirrorAccessRequest) -> MirrorAccessResponse;
    unary "Standby.DescribeTableSync" describe_table_sync(DescribeTableSyncRequest) -> DescribeTableSyncResponse;
    unary "Standby.ReportTableSync" report_table_sync(ReportTableSyncRequest) -> ReportTableSyncResponse;
    unary "Trials.StartTrial" start_trial(StartTrialRequest) -> StartTrialResponse;
    unary "Trials.GetTrial" get_trial(GetTrialRequest) -> GetTrialResponse;
    unary "Trials.CancelTrial" cancel_trial(CancelTrialRequest) -> CancelTrialResponse;
    unary "Cluster.Status" cluster_status(StatusRequest) -> StatusResponse;
    unary "Cluster.Route" route(RouteRequest) -> RouteResponse;
    unary "Cluster.Invite" invite(InviteRequest) -> InviteResponse;
    unary "Cluster.Drain" drain_node(DrainRequest) -> DrainResponse;
    unary "Cluster.Remove" remove_node(RemoveRequest) -> RemoveResponse;
    unary "Cluster.Move" move_replica(MoveRequest) -> MoveResponse;
    unary "Cluster.CancelMove" cancel_move(CancelMoveRequest) -> CancelMoveResponse;
    unary "Cluster.GiveUpShard" give_up_shard(GiveUpShardRequest) -> GiveUpShardResponse;
    unary "Cluster.RestartCheck" restart_check(RestartCheckRequest) -> RestartCheckResponse;
    unary "Cluster.HoldLevel" hold_level(HoldLevelRequest) -> HoldLevelResponse;
    unary "Cluster.Upgrade" upgrade(UpgradeRequest) -> UpgradeResponse;
}

rows! { access;
    unary "Access.WhoAmI" who_am_i(WhoAmIRequest) -> WhoAmIResponse;
    unary "Access.ChangePassword" change_password(ChangePasswordRequest) -> ChangePasswordResponse;
    unary "Access.RenewExport" renew_export(RenewExportRequest) -> RenewExportResponse;
    unary "Access.CreateUser" create_user(CreateUserRequest) -> CreateUserResponse;
    unary "Access.UpdateUser" update_user(UpdateUserRequest) -> UpdateUserResponse;
    unary "Access.DropUser" drop_user(DropUserRequest) -> DropUserResponse;
    unary "Access.ListUsers" list_users(ListUsersRequest) -> ListUsersResponse;
    unary "Access.CreateKey" create_key(CreateKeyRequest) -> CreateKeyResponse;
    unary "Access.UpdateKey" update_key(UpdateKeyRequest) -> UpdateKeyResponse;
    unary "Access.RotateKey" rotate_key(RotateKeyRequest) -> RotateKeyResponse;
    unary "Access.DropKey" drop_key(DropKeyRequest) -> DropKeyResponse;
    unary "Access.ListKeys" list_keys(ListKeysRequest) -> ListKeysResponse;
    unary "Access.GrantRight" grant_right(GrantRightRequest) -> GrantRightResponse;
    unary "Access.RevokeRight" revoke_right(RevokeRightRequest) -> RevokeRightResponse;
    unary "Access.EndSessions" end_sessions(EndSessionsRequest) -> EndSessionsResponse;
    unary "Access.DropRole" drop_role(DropRoleRequest) -> DropRoleResponse;
    unary "Access.ListRoles" list_roles(ListRolesRequest) -> ListRolesResponse;
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_gate::Rpc;

    /// The names of the handlers, and whether each streams.
    struct Names(Vec<(&'static str, bool)>);

    impl Door for Names {
        fn unary<Q, A>(&mut self, rpc: &'static str, _: Handler<Q, A>) {
            self.0.push((rpc, false));
        }

        fn stream<Q, A>(&mut self, rpc: &'static str, _: Handler<Q, Answers<A>>) {
            self.0.push((rpc, true));
        }
    }

    #[test]
    fn every_rpc_of_ours_has_one_handler_and_no_other_has() {
        let mut offered = Names(Vec::new());
        offer_handlers(&mut offered);
        let ours = Rpc::all().filter(|rpc| rpc.is_ours());
        let mut expected: Vec<_> = ours.map(|rpc| (rpc.name(), rpc.is_stream())).collect();
        offered.0.sort_unstable();
        expected.sort_unstable();
        assert_eq!(offered.0, expected);
    }
}
