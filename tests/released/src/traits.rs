//! Holds each released message to the traits that it has.
//!
//! prost derives `Copy`, `Eq` and `Hash` from the fields. A new text takes the first away, and a new
//! float the others. If this file does not compile, put the new field into another message.

use std::hash::Hash;
use vicinal_client::proto;

const fn has_all<T: Copy + Eq + Hash>() {}
const fn is_copy<T: Copy>() {}
const fn is_hashed<T: Eq + Hash>() {}

macro_rules! hold {
    ($check:ident: $($name:ident)*) => {
        const _: () = {
            $($check::<proto::$name>();)*
        };
    };
}

hold! {
    has_all:
    AddColumnResponse Balance CancelMoveRequest CancelTrialResponse ChangePasswordResponse
    ClaimStoreRequest ClaimStoreResponse CodecWork ColumnIndex Consistency Copies
    CreateCollectionResponse CreateDatabaseResponse DeleteSnapshotResponse Direction DrainRequest
    DrainResponse DropAliasResponse DropCollectionResponse DropColumnResponse DropDatabaseResponse
    DropKeyResponse DropRoleResponse DropUserResponse ElementType FarForecast FarWork FeatureLevel
    FilterOperator FindingsRequest FlushResponse Function FuseMethod GiveUpShardRequest GroupOrder
    HoldLevelRequest HoldLevelResponse IdType IndexCodes IndexEngine IndexKind IndexLayout
    IndexObjective InviteRequest LevelWork ListDatabasesRequest ListKeysRequest ListRolesRequest
    ListUsersRequest Metric MoveRequest MoveResponse Nearer NodeState Placement PlanWay Position
    ProfileKind ProfileRequest ProfileSummary RecallGrounds RecommendMethod RemoveRequest
    RemoveResponse RenameCollectionResponse RenewExportResponse ReplicaRole Replication
    RestartCheckRequest RevokeRightResponse Right ScalarType SegmentLimits SegmentState Shortage
    SlowRequest SnapshotProgress StartTrialResponse StatsRequest StatusRequest Tier TimeUnit
    TrialState UpgradeRequest UpgradeResponse WhoAmIRequest WindowsRequest
}

hold! {
    is_copy:
    CalibrationPoint CodeErrors ExpectedRecall Fuse IndexSpec KeyLimits PlanCost PlanRun QueryMix
    SearchAnalysis SearchParams VectorProfile
}

hold! {
    is_hashed:
    Alias AnalyzeRequest BoolValues BrokenLink CacheWindow CancelMoveResponse CancelTrialRequest
    Change ChangePasswordRequest ClusterNode CollectionSummary CommonValue CreateDatabaseRequest
    CreateKeyResponse CreateSnapshotRequest CreateUserResponse DamagedFile DamagedPack
    DatabaseSummary DeleteSnapshotRequest DescribeCollectionRequest DropAliasRequest
    DropCollectionRequest DropColumnRequest DropDatabaseRequest DropKeyRequest DropRoleRequest
    DropUserRequest EmbedRequest EmbeddedColumn Embedding Figure FlushRequest GetTrialRequest Gpu
    Grant GrantRightRequest GrantRightResponse GroupColumn Highlight Ids IndexDimensions IntIds
    IntValues InviteResponse Jobs ListAliasesRequest ListCollectionsRequest ListModelsRequest
    ListSnapshotsRequest LogStats MemoryComponent Model MoveStatus MultiColumn NameList NumaNode
    OrderBy PhaseTime ProfileStack Queue RenameCollectionRequest RenewExportRequest ReplicaStatus
    RequestInFlight RestartCheckResponse RestoreSnapshotRequest RestoredCollection
    RevokeRightRequest RotateKeyRequest RotateKeyResponse RouteNode RouteRequest Scaling
    SetAliasRequest SetAliasResponse ShardDescription ShardRoute SilentNode SnapshotCollection Space
    SparseColumn StringIds StringValues TextColumn Thread TierStats Tiering Ttl UpdateKeyResponse
    UpdateUserResponse VerifySnapshotRequest VerifyStoreRequest WarmCollectionRequest WarmedNode
    Word WriteOptions
}
