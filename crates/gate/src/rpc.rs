//! The table of all RPCs and HTTP routes, with the right that each needs.
//!
//! A path that is not in this table never reaches a handler.

mod milvus;

use Effect::{ChangesAccess, Manages, Reads, Watches, Writes};
use Requirement::{Nothing, OnEverything, OnObject, SignIn};
use vicinal_access::Right::{self, Admin, Manage, Read, Write};

/// A row of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Rpc(usize);

/// The condition for calling an RPC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requirement {
    /// Anybody may call it.
    Nothing,
    /// Valid credentials, but no right.
    SignIn,
    /// The right on the request's object. The gate checks that the caller has it anywhere, and
    /// the handler names the object to its `Call`.
    OnObject(Right),
    /// The right on all databases.
    OnEverything(Right),
}

/// The kind of an RPC for the audit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Reads,
    /// Reads what the nodes have seen. It waits for no other node to let it in.
    Watches,
    Writes,
    Manages,
    ChangesAccess,
}

struct Row {
    name: &'static str,
    requirement: Requirement,
    effect: Effect,
    is_stream: bool,
}

/// The rows that the constants of [`Rpc`] name come first. A test holds the others against the
/// descriptors.
const TABLE: &[Row] = &[
    unary("other", Nothing, Reads),
    stream("other", Nothing, Reads),
    stream("other", OnObject(Read), Reads),
    unary("/healthz", Nothing, Reads),
    unary("/readyz", Nothing, Reads),
    unary("/metrics", OnEverything(Read), Reads),
    unary("/debug/cpu", OnEverything(Admin), Reads),
    unary("/debug/heap", OnEverything(Admin), Reads),
    unary("/debug/tasks", OnEverything(Admin), Reads),
    unary("Search.Search", OnObject(Read), Reads),
    unary("Search.SearchBatch", OnObject(Read), Reads),
    unary("Search.Explain", OnObject(Read), Reads),
    unary("Search.Analyze", OnObject(Read), Reads),
    unary("Search.Map", OnObject(Read), Reads),
    unary("Rows.Insert", OnObject(Write), Writes),
    unary("Rows.Upsert", OnObject(Write), Writes),
    unary("Rows.Update", OnObject(Write), Writes),
    unary("Rows.Delete", OnObject(Write), Writes),
    unary("Rows.Get", OnObject(Read), Reads),
    unary("Rows.Count", OnObject(Read), Reads),
    unary("Rows.Scroll", OnObject(Read), Reads),
    stream("Rows.Export", OnObject(Read), Reads),
    unary("Rows.Aggregate", OnObject(Read), Reads),
    unary("Rows.Flush", OnObject(Write), Writes),
    unary("Rows.ListTenants", OnObject(Read), Reads),
    unary("Rows.DropTenant", OnObject(Write), Writes),
    unary("Rows.Embed", OnObject(Write), Writes),
    unary("Collections.CreateCollection", OnObject(Manage), Manages),
    unary("Collections.ApplyCollection", OnObject(Manage), Manages),
    unary("Collections.DescribeCollection", OnObject(Read), Reads),
    unary("Collections.ListCollections", OnObject(Read), Reads),
    unary("Collections.DropCollection", OnObject(Manage), Manages),
    unary("Collections.AddColumn", OnObject(Manage), Manages),
    unary("Collections.DropColumn", OnObject(Manage), Manages),
    unary("Collections.SetAlias", OnObject(Manage), Manages),
    unary("Collections.DropAlias", OnObject(Manage), Manages),
    unary("Collections.ListAliases", OnObject(Read), Reads),
    unary("Collections.RenameCollection", OnObject(Manage), Manages),
    unary("Collections.CreateDatabase", OnObject(Manage), Manages),
    unary("Collections.DropDatabase", OnObject(Manage), Manages),
    unary("Collections.ListDatabases", OnObject(Read), Reads),
    unary("Collections.ListModels", OnObject(Read), Reads),
    unary("Collections.CountTokens", OnObject(Write), Reads),
    unary("Admin.Stats", OnObject(Manage), Reads),
    unary("Admin.Windows", OnEverything(Admin), Watches),
    unary("Admin.Slow", OnEverything(Admin), Watches),
    unary("Admin.Findings", OnEverything(Admin), Watches),
    unary("Admin.Profile", OnEverything(Admin), Reads),
    stream("Snapshots.CreateSnapshot", OnObject(Manage), Manages),
    unary("Snapshots.ListSnapshots", OnObject(Manage), Reads),
    stream("Snapshots.RestoreSnapshot", OnObject(Manage), Manages),
    stream("Snapshots.RestoreTenant", OnObject(Manage), Manages),
    stream("Snapshots.VerifySnapshot", OnObject(Manage), Reads),
    unary("Snapshots.DeleteSnapshot", OnObject(Manage), Manages),
    unary("Store.WarmCollection", OnObject(Manage), Manages),
    unary("Store.VerifyStore", OnObject(Manage), Reads),
    unary("Store.ClaimStore", OnEverything(Admin), Manages),
    unary("History.DescribeHistory", OnObject(Manage), Reads),
    unary("History.CloneCollection", OnObject(Manage), Manages),
    unary("History.Undo", OnObject(Manage), Manages),
    unary("History.Changes", OnObject(Read), Reads),
    unary("History.Erase", OnObject(Manage), Manages),
    unary("History.VerifyCollection", OnObject(Manage), Manages),
    unary("Standby.DescribeStandby", OnObject(Read), Reads),
    unary("Standby.Promote", OnObject(Manage), Manages),
    unary("Standby.Demote", OnObject(Manage), Manages),
    unary("Standby.Follow", OnObject(Manage), Manages),
    // It comes every second, and would flood the audit log as a change of the catalogue.
    unary("Standby.ReportProgress", OnObject(Manage), Writes),
    unary("Standby.GetNotes", OnObject(Read), Reads),
    unary("Standby.SetNotes", OnObject(Manage), Manages),
    unary("Standby.ExportAccess", OnEverything(Admin), Manages),
    unary("Standby.MirrorAccess", OnEverything(Admin), ChangesAccess),
    unary("Standby.DescribeTableSync", OnObject(Read), Reads),
    unary("Standby.ReportTableSync", OnObject(Write), Writes),
    unary("Trials.StartTrial", OnObject(Manage), Manages),
    unary("Trials.GetTrial", OnObject(Manage), Reads),
    unary("Trials.CancelTrial", OnObject(Manage), Manages),
    unary("Cluster.Status", OnEverything(Admin), Reads),
    unary("Cluster.Route", OnObject(Read), Reads),
    unary("Cluster.Invite", OnEverything(Admin), ChangesAccess),
    unary("Cluster.Drain", OnEverything(Admin), Manages),
    unary("Cluster.Remove", OnEverything(Admin), Manages),
    unary("Cluster.Move", OnEverything(Admin), Manages),
    unary("Cluster.CancelMove", OnEverything(Admin), Manages),
    unary("Cluster.GiveUpShard", OnEverything(Admin), Manages),
    unary("Cluster.RestartCheck", OnEverything(Admin), Reads),
    unary("Cluster.HoldLevel", OnEverything(Admin), Manages),
    unary("Cluster.Upgrade", OnEverything(Admin), Manages),
    unary("Access.WhoAmI", SignIn, Reads),
    unary("Access.ChangePassword", SignIn, ChangesAccess),
    unary("Access.RenewExport", SignIn, Reads),
    unary("Access.CreateUser", OnEverything(Admin), ChangesAccess),
    unary("Access.UpdateUser", OnEverything(Admin), ChangesAccess),
    unary("Access.DropUser", OnEverything(Admin), ChangesAccess),
    unary("Access.ListUsers", OnEverything(Admin), Reads),
    unary("Access.CreateKey", OnEverything(Admin), ChangesAccess),
    unary("Access.UpdateKey", OnEverything(Admin), ChangesAccess),
    unary("Access.RotateKey", OnEverything(Admin), ChangesAccess),
    unary("Access.DropKey", OnEverything(Admin), ChangesAccess),
    unary("Access.ListKeys", OnEverything(Admin), Reads),
    unary("Access.GrantRight", OnEverything(Admin), ChangesAccess),
    unary("Access.RevokeRight", OnEverything(Admin), ChangesAccess),
    unary("Access.DropRole", OnEverything(Admin), ChangesAccess),
    unary("Access.ListRoles", OnEverything(Admin), Reads),
    unary("Access.EndSessions", OnEverything(Admin), ChangesAccess),
];

const fn unary(name: &'static str, requirement: Requirement, effect: Effect) -> Row {
    Row { name, requirement, effect, is_stream: false }
}

const fn stream(name: &'static str, requirement: Requirement, effect: Effect) -> Row {
    Row { name, requirement, effect, is_stream: true }
}

impl Rpc {
    pub(crate) const UNKNOWN: Self = Self(0);
    const HEALTH: Self = Self(1);
    const REFLECTION: Self = Self(2);
    /// The route that tells whether the process lives.
    pub const HEALTHZ: Self = Self(3);
    /// The route that tells whether it serves.
    pub const READYZ: Self = Self(4);
    /// The route of the metrics.
    pub const METRICS: Self = Self(5);
    /// The route of CPU profiles.
    pub const DEBUG_CPU: Self = Self(6);
    /// The route of heap profiles.
    pub const DEBUG_HEAP: Self = Self(7);
    /// The route of the tasks.
    pub const DEBUG_TASKS: Self = Self(8);
    const FIRST_OF_OURS: usize = Self::DEBUG_TASKS.0 + 1;
    const FIRST_OF_MILVUS: usize = TABLE.len();
    pub(crate) const COUNT: usize = TABLE.len() + milvus::TABLE.len();

    /// The rows of the table, in its order.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..Self::COUNT).map(Self)
    }

    /// Finds the RPC of a path on the gRPC port.
    pub fn of(path: &str) -> Self {
        let Some((service, method)) = path.rsplit_once('/') else { return Self::UNKNOWN };
        let Some(service) = service.strip_prefix("/vicinal.v1.") else {
            return match service {
                "/grpc.health.v1.Health" => Self::HEALTH,
                "/grpc.reflection.v1.ServerReflection"
                | "/grpc.reflection.v1alpha.ServerReflection" => Self::REFLECTION,
                milvus::SERVICE => Self::of_milvus(method),
                _ => Self::UNKNOWN,
            };
        };
        let mut ours = (Self::FIRST_OF_OURS..Self::FIRST_OF_MILVUS).map(Self);
        ours.find(|rpc| rpc.name().split_once('.') == Some((service, method)))
            .unwrap_or(Self::UNKNOWN)
    }

    fn of_milvus(method: &str) -> Self {
        let at = milvus::TABLE.iter().position(|row| &row.name[milvus::PREFIX.len()..] == method);
        Self(Self::FIRST_OF_MILVUS + at.unwrap_or(0))
    }

    fn row(self) -> &'static Row {
        TABLE.get(self.0).unwrap_or_else(|| &milvus::TABLE[self.0 - Self::FIRST_OF_MILVUS])
    }

    /// Finds the RPC that is called `Service.Method`.
    pub fn named(name: &str) -> Option<Self> {
        (Self::FIRST_OF_OURS..Self::COUNT).map(Self).find(|rpc| rpc.name() == name)
    }

    /// Finds the route of a path on the HTTP port.
    pub fn route(path: &str) -> Self {
        // Collectors of profiles ask for Go's paths.
        let path = match path {
            "/debug/pprof/profile" => "/debug/cpu",
            "/debug/pprof/heap" => "/debug/heap",
            other => other,
        };
        let mut routes = (Self::HEALTHZ.0..Self::FIRST_OF_OURS).map(Self);
        routes.find(|route| route.name() == path).unwrap_or(Self::UNKNOWN)
    }

    /// `Service.Method`, a route, or `other`.
    pub fn name(self) -> &'static str {
        self.row().name
    }

    /// Its place in the table.
    pub fn number(self) -> usize {
        self.0
    }

    /// Says whether it belongs to the package `vicinal.v1`.
    pub fn is_ours(self) -> bool {
        (Self::FIRST_OF_OURS..Self::FIRST_OF_MILVUS).contains(&self.0)
    }

    /// Says whether it belongs to Milvus' protocol.
    pub fn is_milvus(self) -> bool {
        self.0 >= Self::FIRST_OF_MILVUS
    }

    /// Says whether it reaches the database, unlike health, reflection and the routes.
    pub(crate) fn has_handler(self) -> bool {
        self.0 >= Self::FIRST_OF_OURS
    }

    /// Says whether its outcome comes only after a stream of answers.
    pub fn is_stream(self) -> bool {
        self.row().is_stream
    }

    /// Says whether it reads or writes rows, and should not take long.
    pub(crate) fn is_quick(self) -> bool {
        let name = self.name();
        name.starts_with("Search.") && name != "Search.Map"
            || name.starts_with("Rows.") && !self.is_stream() && name != "Rows.Flush"
            || matches!(
                name.strip_prefix(milvus::PREFIX),
                Some("Search" | "HybridSearch" | "Query" | "Insert" | "Upsert" | "Delete")
            )
    }

    /// Says whether it may take the gate's [short way](crate::Gate::answer_short).
    pub fn may_be_short(self) -> bool {
        self.is_ours() && self.is_quick()
    }

    /// Says whether only those call it who run the server. It must get through under any load.
    pub(crate) fn is_for_operators(self) -> bool {
        matches!(self.requirement(), OnEverything(_) | OnObject(Manage | Admin))
    }

    /// Says whether it changes rows.
    pub(crate) fn writes_rows(self) -> bool {
        self.effect() == Writes
    }

    /// Says whether it changes collections, nodes or access.
    pub fn manages(self) -> bool {
        matches!(self.effect(), Manages | ChangesAccess)
    }

    /// Says whether its caller is checked again while it runs.
    pub(crate) fn has_lease(self) -> bool {
        self.is_stream() || self.name() == "History.Changes"
    }

    /// Says whether its credentials are needed after it was let in.
    pub(crate) fn keeps_credentials(self) -> bool {
        // Milvus' snapshots are answered by our streams.
        let others = ["Access.RenewExport", "Milvus.CreateSnapshot", "Milvus.RestoreSnapshot"];
        self.has_lease() || others.contains(&self.name())
    }

    /// The condition for calling it.
    pub fn requirement(self) -> Requirement {
        self.row().requirement
    }

    /// The right that it needs on an object. An RPC that names none gets the strictest.
    pub fn right(self) -> Right {
        match self.requirement() {
            OnObject(right) | OnEverything(right) => right,
            Nothing | SignIn => Admin,
        }
    }

    pub(crate) fn effect(self) -> Effect {
        self.row().effect
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost::Message as _;
    use prost_types::FileDescriptorSet;
    use std::collections::BTreeSet;

    #[test]
    fn every_rpc_of_the_descriptors_has_a_name_and_no_other_has() {
        let files = FileDescriptorSet::decode(vicinal_api::DESCRIPTORS).expect("descriptors").file;
        let mut declared = BTreeSet::new();
        for file in files {
            for service in &file.service {
                for method in &service.method {
                    let names = (file.package(), service.name(), method.name());
                    let rpc = Rpc::of(&format!("/{}.{}/{}", names.0, names.1, names.2));
                    assert!(
                        rpc.is_ours() && rpc.requirement() != Nothing,
                        "{names:?} has no right"
                    );
                    assert_eq!(rpc.is_stream(), method.server_streaming(), "{names:?}");
                    declared.insert(rpc.name());
                }
            }
        }
        assert_eq!(declared.len(), Rpc::FIRST_OF_MILVUS - Rpc::FIRST_OF_OURS);
        assert_eq!(Rpc::of("/vicinal.v1.Rows/Get").name(), "Rows.Get");
        assert_eq!(Rpc::of("/grpc.health.v1.Health/Check"), Rpc::HEALTH);
        for path in ["/vicinal.v1.Rows/New", "/vicinal.v1.Rows/Get/", "/metrics", ""] {
            assert_eq!(Rpc::of(path), Rpc::UNKNOWN, "{path}");
        }
    }
}
