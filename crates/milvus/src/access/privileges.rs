//! Milvus' privileges, and the rights of ours that they amount to.
//!
//! We have four rights, and Milvus has many privileges. A role gets a right only if it was given what
//! the right allows. A privilege that would need a higher right is refused.

use vicinal_access::{Right, Scope};

/// What a privilege or a built-in group is granted on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Level {
    Collection,
    Database,
    Cluster,
}

/// The single privileges, with the right that each needs here.
const SINGLES: [(Level, Right, &str); 8] = [
    (
        Level::Collection,
        Right::Read,
        "Query Search IndexDetail GetFlushState GetLoadState GetLoadingProgress HasPartition
        ShowPartitions DescribeCollection DescribeAlias GetStatistics ListAliases",
    ),
    (Level::Collection, Right::Write, "Insert Delete Upsert Flush"),
    (
        Level::Collection,
        Right::Manage,
        "Load Release Compaction CreateIndex DropIndex CreatePartition DropPartition CreateAlias
        DropAlias AddCollectionField AlterCollectionSchema CreateSnapshot DropSnapshot
        DescribeSnapshot ListSnapshots RestoreSnapshot Import LoadBalance",
    ),
    (Level::Database, Right::Read, "ShowCollections DescribeDatabase"),
    (Level::Database, Right::Manage, "AlterDatabase CreateCollection DropCollection"),
    (Level::Cluster, Right::Read, "ListDatabases"),
    (Level::Cluster, Right::Manage, "FlushAll CreateDatabase DropDatabase RenameCollection"),
    (
        Level::Cluster,
        Right::Admin,
        "SelectOwnership SelectUser CreateOwnership DropOwnership ManageOwnership UpdateUser
        ListPrivilegeGroups CreatePrivilegeGroup DropPrivilegeGroup OperatePrivilegeGroup BackupRBAC
        RestoreRBAC DescribeResourceGroup ListResourceGroups CreateResourceGroup DropResourceGroup
        UpdateResourceGroups TransferNode TransferReplica",
    ),
];

/// The built-in groups, with the right that each gives.
pub(super) const GROUPS: [(&str, Level, Right); 9] = [
    ("CollectionReadOnly", Level::Collection, Right::Read),
    ("CollectionReadWrite", Level::Collection, Right::Write),
    ("CollectionAdmin", Level::Collection, Right::Manage),
    ("DatabaseReadOnly", Level::Database, Right::Read),
    ("DatabaseReadWrite", Level::Database, Right::Write),
    ("DatabaseAdmin", Level::Database, Right::Manage),
    ("ClusterReadOnly", Level::Cluster, Right::Read),
    ("ClusterReadWrite", Level::Cluster, Right::Write),
    ("ClusterAdmin", Level::Cluster, Right::Admin),
];

/// Older names for several privileges at once. `*` and `All` mean every privilege of their object.
const OLD_GROUPS: [(&str, Level, Right); 5] = [
    ("ReadOnly", Level::Collection, Right::Read),
    ("ReadWrite", Level::Collection, Right::Write),
    ("Admin", Level::Collection, Right::Manage),
    ("All", Level::Collection, Right::Manage),
    ("*", Level::Collection, Right::Manage),
];

pub(super) fn single(name: &str) -> Option<(Level, Right)> {
    let mut rows = SINGLES.into_iter();
    let (level, right, _) =
        rows.find(|(.., names)| names.split_whitespace().any(|known| known == name))?;
    Some((level, right))
}

pub(super) fn built_in(name: &str) -> Option<(Level, Right)> {
    let (_, level, right) =
        GROUPS.into_iter().chain(OLD_GROUPS).find(|(known, ..)| *known == name)?;
    Some((level, right))
}

/// The single privileges of a level that a right allows.
pub(super) fn allowed(level: Level, right: Right) -> impl Iterator<Item = &'static str> {
    let rows = SINGLES.into_iter().filter(move |single| single.0 == level && single.1 <= right);
    rows.flat_map(|(.., names)| names.split_whitespace())
}

/// The right that these privileges and built-in groups amount to.
///
/// A search shows all fields of all rows, as a query does, so either one is the right to read. An
/// insert replaces rows here, so it stands for an upsert.
pub(super) fn amount(names: &[String]) -> Option<Right> {
    let has = |name: &str| names.iter().any(|known| known == name);
    let of_groups = names.iter().filter_map(|name| Some(built_in(name)?.1)).max();
    let reads = of_groups.is_some() || has("Search") || has("Query");
    let changes = has("Delete") && (has("Insert") || has("Upsert"));
    let writes = of_groups >= Some(Right::Write) || reads && changes;
    let manages = writes && has("CreateCollection") && has("DropCollection");
    let steps = [(reads, Right::Read), (writes, Right::Write), (manages, Right::Manage)];
    steps.into_iter().filter_map(|(holds, right)| holds.then_some(right)).chain(of_groups).max()
}

/// The built-in group that shows a grant which was made through our own API.
pub(super) fn group_of(right: Right, scope: &Scope) -> &'static str {
    match (right, scope) {
        (Right::Read, _) => "CollectionReadOnly",
        (Right::Write, _) => "CollectionReadWrite",
        (Right::Admin, Scope::Everything) => "ClusterAdmin",
        (Right::Manage | Right::Admin, Scope::Collection(..)) => "CollectionAdmin",
        (Right::Manage | Right::Admin, Scope::Database(_) | Scope::Everything) => "DatabaseAdmin",
    }
}
