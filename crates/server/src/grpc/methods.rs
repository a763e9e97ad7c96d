//! The table of our gRPC methods, with the handler of each.

use super::Api;
use crate::body::Metered;
use crate::exchange::{Answer, Exchange};
use crate::rpc::Rpc;
use crate::status::answer;
use hyper::body::Incoming;

/// Decodes a request, calls its handler and encodes the answer.
pub(super) type Method = fn(Exchange<Api, Metered<Incoming>>) -> Answer;

/// A row of the table. A function could not take the handler without a bound on its future.
macro_rules! method {
    ($name:literal, $kind:ident, $($handler:tt)+) => {
        ($name, |exchange| {
            exchange.$kind(|api, request| {
                Box::pin(async move { answer(api.$($handler)+(request).await) })
            })
        })
    };
}

const METHODS: &[(&str, Method)] = &[
    method!("Search.Search", unary, search_one),
    method!("Search.SearchBatch", unary, search_many),
    method!("Search.Explain", unary, explain_one),
    method!("Rows.Insert", unary, insert_rows),
    method!("Rows.Upsert", unary, upsert_rows),
    method!("Rows.Update", unary, update_rows),
    method!("Rows.Delete", unary, delete_rows),
    method!("Rows.Get", unary, get_rows),
    method!("Rows.Count", unary, count_rows),
    method!("Rows.Scroll", unary, scroll_rows),
    method!("Rows.Export", stream, export_rows),
    method!("Rows.Aggregate", unary, aggregate_rows),
    method!("Rows.Flush", unary, flush_rows),
    method!("Collections.CreateCollection", unary, create),
    method!("Collections.ApplyCollection", unary, apply),
    method!("Collections.AddColumn", unary, add),
    method!("Collections.DropColumn", unary, remove),
    method!("Collections.DescribeCollection", unary, describe),
    method!("Collections.ListCollections", unary, list),
    method!("Collections.DropCollection", unary, drop),
    method!("Collections.SetAlias", unary, point),
    method!("Collections.DropAlias", unary, unpoint),
    method!("Collections.ListAliases", unary, aliases),
    method!("Admin.Stats", unary, all_stats),
    method!("Snapshots.CreateSnapshot", stream, create_snapshot),
    method!("Snapshots.ListSnapshots", unary, list_snapshots),
    method!("Snapshots.RestoreSnapshot", stream, restore_snapshot),
    method!("Snapshots.VerifySnapshot", stream, verify_snapshot),
    method!("Snapshots.DeleteSnapshot", unary, delete_snapshot),
    method!("Trials.StartTrial", unary, start),
    method!("Trials.GetTrial", unary, look),
    method!("Trials.CancelTrial", unary, stop),
    method!("Cluster.Status", unary, 0.status),
    method!("Cluster.Route", unary, route_of),
    method!("Cluster.Invite", unary, 0.invite),
    method!("Cluster.Drain", unary, 0.drain),
    method!("Cluster.Remove", unary, 0.remove),
    method!("Cluster.Move", unary, 0.move_replica),
    method!("Cluster.CancelMove", unary, 0.cancel_move),
    method!("Cluster.GiveUpShard", unary, 0.give_up_shard),
    method!("Cluster.RestartCheck", unary, 0.restart_check),
    method!("Cluster.HoldLevel", unary, 0.hold),
    method!("Cluster.Upgrade", unary, 0.upgrade),
    method!("Access.WhoAmI", unary, who_am_i),
    method!("Access.ChangePassword", unary, change_password),
    method!("Access.RenewExport", unary, renew_export),
    method!("Access.CreateUser", unary, create_user),
    method!("Access.UpdateUser", unary, update_user),
    method!("Access.DropUser", unary, drop_user),
    method!("Access.ListUsers", unary, list_users),
    method!("Access.CreateKey", unary, create_key),
    method!("Access.UpdateKey", unary, update_key),
    method!("Access.RotateKey", unary, rotate_key),
    method!("Access.DropKey", unary, drop_key),
    method!("Access.ListKeys", unary, list_keys),
    method!("Access.GrantRight", unary, grant_right),
    method!("Access.RevokeRight", unary, revoke_right),
    method!("Access.DropRole", unary, drop_role),
    method!("Access.ListRoles", unary, list_roles),
];

/// The method that serves an RPC, if that is one of ours.
pub(super) fn of(rpc: Rpc) -> Option<Method> {
    METHODS.iter().find(|(name, _)| *name == rpc.name()).map(|&(_, method)| method)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rpc_of_ours_has_one_method_and_no_other_has() {
        for rpc in Rpc::all() {
            assert_eq!(of(rpc).is_some(), rpc.is_ours(), "{}", rpc.name());
        }
        assert_eq!(METHODS.len(), Rpc::all().filter(|rpc| rpc.is_ours()).count());
    }
}
