//! The table of Milvus' RPCs, with the handler of each.

use crate::context::Context;
use crate::declare::{
    aliases, collections, connection, databases, evolution, indexes, loading, partitions,
    properties, segments,
};
use crate::failure::{Failure, Outcome};
use crate::proto::common::Status;
use crate::proto::milvus::ComponentStates;
use crate::{access, reads, snapshots, words, writes};
use bytes::Bytes;
use prost::Message;
use std::any::TypeId;
use vicinal_gate::Rpc;
use vicinal_service::Boxed;

/// Decodes a request, calls its handler and encodes the answer.
pub(crate) type Method = fn(Context, Bytes) -> Boxed<'static, Reply>;

pub(crate) struct Reply {
    /// None if the failure is answered as a gRPC status.
    pub(crate) message: Option<Vec<u8>>,
    pub(crate) failure: Option<Failure>,
}

struct Table(Vec<Option<Method>>);

macro_rules! rows {
    ($table:ident; $($rpc:literal $handler:path;)*) => {$(
        $table.add($rpc, |cx, message| Box::pin(async move {
            reply(match decode(message) {
                Ok(request) => $handler(&cx, request).await,
                Err(failure) => Err(failure),
            })
        }));
    )*};
}

/// The methods, by the number of their RPC.
pub(crate) fn methods() -> Vec<Option<Method>> {
    let mut table = Table(Rpc::all().map(|_| None).collect());
    declarations(&mut table);
    upkeep(&mut table);
    changes(&mut table);
    reads(&mut table);
    table.0
}

fn declarations(table: &mut Table) {
    rows! { table;
        "Connect" connection::connect;
        "GetVersion" connection::version;
        "CheckHealth" connection::health;
        "AllocTimestamp" connection::timestamp;
        "GetComponentStates" connection::component_states;
        "GetMetrics" connection::metrics;
        "CreateCollection" collections::create;
        "DescribeCollection" collections::describe;
        "BatchDescribeCollection" collections::describe_all;
        "HasCollection" collections::has;
        "ShowCollections" collections::show;
        "DropCollection" collections::drop;
        "RenameCollection" collections::rename;
        "GetCollectionStatistics" collections::statistics;
        "TruncateCollection" collections::truncate;
        "AlterCollection" properties::alter;
        "AlterCollectionField" evolution::alter_field;
        "AddCollectionField" evolution::add_field;
        "AlterCollectionSchema" evolution::alter_schema;
        "AddCollectionFunction" evolution::add_function;
        "AlterCollectionFunction" evolution::alter_function;
        "DropCollectionFunction" evolution::drop_function;
        "CreateAlias" aliases::create;
        "AlterAlias" aliases::alter;
        "DropAlias" aliases::drop;
        "DescribeAlias" aliases::describe;
        "ListAliases" aliases::list;
        "CreateDatabase" databases::create;
        "AlterDatabase" databases::alter;
        "DropDatabase" databases::drop;
        "DescribeDatabase" databases::describe;
        "ListDatabases" databases::list;
    }
}

fn upkeep(table: &mut Table) {
    rows! { table;
        "CreateIndex" indexes::create;
        "AlterIndex" indexes::alter;
        "DropIndex" indexes::drop;
        "DescribeIndex" indexes::describe;
        "GetIndexStatistics" indexes::statistics;
        "GetIndexState" indexes::state;
        "GetIndexBuildProgress" indexes::progress;
        "LoadCollection" loading::load;
        "LoadPartitions" loading::load_partitions;
        "ReleaseCollection" loading::release;
        "ReleasePartitions" loading::release_partitions;
        "GetLoadState" loading::state;
        "GetLoadingProgress" loading::progress;
        "CreatePartition" partitions::create;
        "DropPartition" partitions::drop;
        "HasPartition" partitions::has;
        "ShowPartitions" partitions::show;
        "GetPartitionStatistics" partitions::statistics;
        "Flush" segments::flush;
        "FlushAll" segments::flush_all;
        "GetFlushState" segments::flush_state;
        "GetFlushAllState" segments::flush_all_state;
        "ManualCompaction" segments::compact;
        "GetCompactionState" segments::compaction_state;
        "GetCompactionStateWithPlans" segments::compaction_plans;
        "GetPersistentSegmentInfo" segments::persistent;
        "GetQuerySegmentInfo" segments::loaded;
        "GetReplicas" segments::replicas;
    }
}

fn changes(table: &mut Table) {
    rows! { table;
        "Insert" writes::insert;
        "Upsert" writes::upsert;
        "Delete" writes::delete;
        "CreateSnapshot" snapshots::create;
        "DropSnapshot" snapshots::remove;
        "ListSnapshots" snapshots::list;
        "DescribeSnapshot" snapshots::describe;
        "RestoreSnapshot" snapshots::restore;
        "GetRestoreSnapshotState" snapshots::restore_state;
        "ListRestoreSnapshotJobs" snapshots::restore_jobs;
        "CreateCredential" access::create_user;
        "UpdateCredential" access::update_user;
        "DeleteCredential" access::drop_user;
        "ListCredUsers" access::list_users;
        "SelectUser" access::select_user;
        "CreateRole" access::create_role;
        "AlterRole" access::alter_role;
        "DropRole" access::drop_role;
        "OperateUserRole" access::operate_user_role;
        "SelectRole" access::select_role;
        "OperatePrivilege" access::operate_privilege;
        "OperatePrivilegeV2" access::operate_privilege_v2;
        "SelectGrant" access::select_grant;
        "CreatePrivilegeGroup" access::create_group;
        "DropPrivilegeGroup" access::drop_group;
        "OperatePrivilegeGroup" access::operate_group;
        "ListPrivilegeGroups" access::list_groups;
    }
}

fn reads(table: &mut Table) {
    rows! { table;
        "Search" reads::search;
        "HybridSearch" reads::hybrid_search;
        "Query" reads::query;
        "RunAnalyzer" words::run_analyzer;
    }
}

impl Table {
    fn add(&mut self, name: &str, method: Method) {
        let rpc = Rpc::named(&format!("Milvus.{name}")).expect("an RPC of the gate's table");
        self.0[rpc.number()] = Some(method);
    }
}

fn decode<Q: Message + Default>(message: Bytes) -> Outcome<Q> {
    let request = Q::decode(message).map_err(Failure::undecodable)?;
    vicinal_gate::look().map_err(Failure::invalid)?;
    Ok(request)
}

/// Encodes an answer with its status. Handlers leave that field out, and it is appended here: a
/// message's fields may come in any order.
fn reply<A: Message + 'static>(outcome: Outcome<A>) -> Reply {
    let (status, mut message, failure) = match outcome {
        Ok(answer) => {
            // An empty status takes two bytes.
            let mut message = Vec::with_capacity(answer.encoded_len() + 2);
            answer.encode_raw(&mut message);
            (Some(Status::default()), message, None)
        }
        Err(failure) => (failure.status(), Vec::new(), Some(failure)),
    };
    let Some(status) = status else { return Reply { message: None, failure } };
    if TypeId::of::<A>() == TypeId::of::<()>() {
        return Reply { message: Some(status.encode_to_vec()), failure };
    }
    // A test holds these numbers against the descriptors.
    let field: u8 = if TypeId::of::<A>() == TypeId::of::<ComponentStates>() { 3 } else { 1 };
    const LENGTH_DELIMITED: u8 = 2;
    message.push(field << 3 | LENGTH_DELIMITED);
    message.extend(status.encode_length_delimited_to_vec());
    Reply { message: Some(message), failure }
}
