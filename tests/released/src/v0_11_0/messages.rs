//! Takes apart every request and every enum of the API, without `..` or `_`.

use crate::whole;
use vicinal_client::proto::*;

whole!(AddColumnRequest { database collection column options vector });
whole!(AggregateRequest { database collection options filter group_by figures order limit });
whole!(ApplyCollectionRequest { database spec dry_run options drop_columns });
whole!(ArrayValues { lengths items });
whole!(BoolValues { values });
whole!(CancelTrialRequest { database collection });
whole!(ChangePasswordRequest { password });
whole!(ClaimMap { values });
whole!(CollectionSpec {
    name id_type vectors columns segments ttl default_vector shards replicas readers
});
whole!(ColumnValues { name nulls values });
whole!(CountRequest { database collection options filter });
whole!(CreateCollectionRequest { database spec options });
whole!(CreateKeyRequest { name roles claims limits lifetime_s });
whole!(CreateSnapshotRequest { store database collections label });
whole!(CreateUserRequest { name roles claims certificate_names password });
whole!(DeleteRequest { database collection ids options filter });
whole!(DeleteSnapshotRequest { store snapshot });
whole!(DescribeCollectionRequest { database collection local });
whole!(DoubleValues { values });
whole!(DrainRequest { node_id undo });
whole!(DropAliasRequest { database alias options });
whole!(DropCollectionRequest { database collection options });
whole!(DropColumnRequest { database collection column options });
whole!(DropKeyRequest { name });
whole!(DropRoleRequest { name });
whole!(DropUserRequest { name });
whole!(ExplainRequest { search analyze compare_rounds batch_queries });
whole!(ExportRequest { database collection filter options });
whole!(Expression { operands kind });
whole!(Figure { function column });
whole!(Filter { parameters form });
whole!(FilterValue { kind });
whole!(FilterValues { values });
whole!(FloatValues { values });
whole!(FlushRequest { database collection wait_indexed });
whole!(GetRequest { database collection ids columns options });
whole!(GetTrialRequest { database collection });
whole!(Grant { right scope rows });
whole!(GrantRightRequest { role grant });
whole!(GroupColumn { column time_unit });
whole!(GroupKeys { keys });
whole!(HoldLevelRequest { level });
whole!(Ids { kind });
whole!(IndexSpec {
    kind m ef_construction flat_below_rows engine codes layout objective lists pq_bits pq_subvectors
    min_recall memory_budget
});
whole!(InsertRequest { database collection rows options });
whole!(IntIds { values });
whole!(IntValues { values });
whole!(InviteRequest {});
whole!(KeyLimits { requests_per_s bytes_per_s cpu_share });
whole!(ListAliasesRequest { database });
whole!(ListCollectionsRequest { database });
whole!(ListKeysRequest {});
whole!(ListRolesRequest {});
whole!(ListSnapshotsRequest { store });
whole!(ListUsersRequest {});
whole!(MoveRequest { shard from_node to_node });
whole!(NameList { values });
whole!(OrderBy { column direction });
whole!(Position { shard index });
whole!(ReadOptions { consistency session timeout_ms partial_ok balance placed });
whole!(RemoveRequest { node_id force });
whole!(RestartCheckRequest { node_id });
whole!(RestoreSnapshotRequest { store snapshot collection into_database into_collection aliases });
whole!(RevokeRightRequest { role right scope });
whole!(RotateKeyRequest { name overlap_s });
whole!(RouteRequest { database collection });
whole!(RowBatch { ids columns });
whole!(ScalarColumn { name r#type nullable is_array default_value index });
whole!(ScrollRequest {
    database collection limit cursor columns options filter order_by page_bytes
});
whole!(SearchBatchRequest {
    database collection vector_column vectors k columns params options filter radius inner_radius
    offset group_by group_size only_groups
});
whole!(SearchParams { allow_cached effort_kind });
whole!(SearchRequest {
    database collection vector_column vector k columns params options filter radius inner_radius
    offset group_by group_size cursor only_groups
});
whole!(SegmentLimits { max_rows max_bytes max_interval_s });
whole!(SetAliasRequest { database alias collection options });
whole!(StartTrialRequest { database collection column index min_recall });
whole!(StatsRequest {});
whole!(StatusRequest {});
whole!(StringIds { values });
whole!(StringValues { values });
whole!(Ttl { column });
whole!(UpdateKeyRequest { name roles claims limits lifetime_s });
whole!(UpdateRequest { database collection ids filter columns options });
whole!(UpdateUserRequest { name roles claims certificate_names password });
whole!(UpgradeRequest {});
whole!(UpsertRequest { database collection rows options condition existing_only });
whole!(Value { kind });
whole!(ValueList { values });
whole!(VectorColumn { name dimension element metric index nullable });
whole!(Vectors { element data });
whole!(VerifySnapshotRequest { store snapshot });
whole!(WhoAmIRequest {});
whole!(WriteOptions { request_id timeout_ms });

whole!(Balance: Unspecified Least RoundRobin Hash);
whole!(ColumnIndex: Unspecified Auto None Bitmap Sorted Inverted Trigram);
whole!(Consistency: Unspecified Strong Session Bounded Eventual);
whole!(Direction: Unspecified Ascending Descending);
whole!(ElementType: Unspecified F32 F16 Bf16 I8 U8 Binary);
whole!(FilterOperator:
    Unspecified Or And Not Equal NotEqual Less LessOrEqual Greater GreaterOrEqual In Between Like
    Matches IsNull Contains ContainsAny ContainsAll Add Subtract Multiply Divide Remainder Negate
    List Now Length DateTrunc JsonGet
);
whole!(Function: Unspecified Count Min Max Sum Avg);
whole!(GroupOrder: Unspecified Count Key);
whole!(IdType: Unspecified Int64 String);
whole!(IndexCodes: Unspecified Auto None Sq8 Sq4 Rabitq Inlined);
whole!(IndexEngine: Unspecified Native HnswRs Faiss);
whole!(IndexKind: Unspecified Auto Flat Hnsw IvfFlat IvfSq8 IvfPq IvfRabitq Scann);
whole!(IndexLayout: Unspecified Memory Paged);
whole!(IndexObjective: Unspecified Latency Throughput Memory);
whole!(Metric: Unspecified L2 InnerProduct Cosine Hamming Jaccard);
whole!(Nearer: Unspecified Lower Higher);
whole!(NodeState: Unspecified Up Away Draining Drained);
whole!(Placement: Unspecified Inline Pool Spread);
whole!(PlanWay: Unspecified Skip Index Codes Survivors Scan PartialIndex);
whole!(RecallGrounds: Unspecified Exact Queries Rows Nothing Codes);
whole!(ReplicaRole: Unspecified Voter Reader Joining Leaving);
whole!(Right: Unspecified Read Write Manage Admin);
whole!(ScalarType: Unspecified Bool Int64 Float64 String Timestamp Json Int8 Int16 Int32 Float32);
whole!(SegmentState: Unspecified Growing Frozen Sealed);
whole!(TimeUnit: Unspecified Second Minute Hour Day Week Month Quarter Year);
whole!(TrialState: Unspecified Building Replaying Won Lost Failed);

whole!(array_values::Items: Bools Ints Floats Doubles Strings Timestamps);
whole!(column_values::Values: Vectors Bools Ints Doubles Strings Timestamps Json Floats Arrays);
whole!(expression::Kind: Column Value Parameter Operator);
whole!(filter::Form: Text Tree);
whole!(filter_value::Kind:
    BoolValue IntValue FloatValue StringValue TimestampValue IntervalValue ListValue
);
whole!(ids::Kind: Ints Strings);
whole!(search_params::EffortKind: Effort MinRecall Exact);
whole!(value::Kind: BoolValue IntValue DoubleValue StringValue ListValue);
whole!(vectors::Data: Packed Floats);
