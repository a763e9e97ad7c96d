//! The table of all metrics. `docs/reference/metrics.md` is made from it.

#[cfg(test)]
mod tests;

/// The histogram of latencies.
pub const REQUEST_SECONDS: &str = "vicinal_request_seconds";

/// The histogram of latencies without forwarded parts.
pub const CLIENT_SECONDS: &str = "vicinal_client_request_seconds";

/// The histogram of phase times.
pub const PHASE_SECONDS: &str = "vicinal_request_phase_seconds";

/// A row of the table.
pub(crate) struct Metric {
    pub(crate) kind: Kind,
    pub(crate) name: &'static str,
    /// The names of its labels, with spaces between them.
    labels: &'static str,
    pub(crate) help: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Counter,
    Gauge,
    Histogram,
}

/// The metrics, by topic.
pub(crate) const METRICS: &[(&str, &[Metric])] = &[
    ("Requests", REQUESTS),
    ("Searches", SEARCHES),
    ("Collections", COLLECTIONS),
    ("Models", MODELS),
    ("Tiers", TIERS),
    ("Log and flushes", LOG_AND_FLUSHES),
    ("Indexes and merges", INDEXES_AND_MERGES),
    ("Memory and process", MEMORY_AND_PROCESS),
    ("Traces and findings", TRACES_AND_FINDINGS),
    ("Access", ACCESS),
    ("Cluster", CLUSTER),
    ("Routing", ROUTING),
    ("Peers", PEERS),
    ("GPUs", GPUS),
];

const REQUESTS: &[Metric] = &[
    counter(
        "vicinal_requests_total",
        "rpc database collection",
        "Requests answered, by RPC and collection.",
    ),
    counter(
        "vicinal_request_errors_total",
        "rpc database collection code",
        "Requests that failed, by RPC, collection and gRPC code.",
    ),
    histogram(
        REQUEST_SECONDS,
        "rpc database collection",
        "Seconds from a request's headers to its answer.",
    ),
    histogram(PHASE_SECONDS, "rpc phase", "Seconds of requests, by RPC and phase."),
    counter(
        "vicinal_client_requests_total",
        "rpc code",
        "Requests of clients, each counted once in a cluster.",
    ),
    histogram(CLIENT_SECONDS, "rpc", "Seconds of those, until the answer is sent."),
    counter("vicinal_slow_requests_total", "rpc", "Those that were slow."),
    counter(
        "vicinal_multiplexed_calls_total",
        "",
        "Requests of clients and nodes that came on a shared stream.",
    ),
    gauge("vicinal_requests_in_flight", "", "Requests that have begun and not ended."),
    counter("vicinal_queries_total", "", "Queries of searches and batches."),
    counter("vicinal_rows_written_total", "", "Rows inserted, changed or deleted."),
    counter("vicinal_received_bytes_total", "", "Bytes from the connections of clients."),
    counter("vicinal_sent_bytes_total", "", "Bytes to them."),
    gauge("vicinal_connections", "", "Open connections of clients, over gRPC and HTTP."),
];

const SEARCHES: &[Metric] = &[
    counter(
        "vicinal_plans_total",
        "way index",
        "Segments planned, by the way taken and their index.",
    ),
    gauge(
        "vicinal_plan_error_ratio",
        "",
        "Real over predicted time of the last minute's searches.",
    ),
    gauge("vicinal_recall_expected", "", "Mean recall that the last minute's searches expected."),
    gauge("vicinal_searches_waiting", "", "Searches that wait for a thread."),
    gauge(
        "vicinal_search_predicted_seconds",
        "",
        "Processor time that searches which wait or run on the search threads should take.",
    ),
    gauge("vicinal_search_predicted_limit_seconds", "", "Processor time that they may take."),
    counter("vicinal_searches_refused_total", "", "Searches refused."),
    counter("vicinal_scans_shared_total", "", "Searches that shared another's scan."),
    counter("vicinal_filter_cache_hits_total", "", "Filters whose rows in a segment were known."),
    counter(
        "vicinal_filter_cache_misses_total",
        "",
        "Filters whose rows in a segment were not known.",
    ),
    counter(
        "vicinal_filter_cache_bytes_total",
        "",
        "Bytes of rows' bitmaps that the filter cache gave.",
    ),
    counter("vicinal_filter_cache_seconds_total", "", "Seconds of look-ups in the filter cache."),
    counter("vicinal_result_cache_hits_total", "", "Searches that the result cache answered."),
    counter(
        "vicinal_result_cache_misses_total",
        "",
        "Searches whose answer the result cache lacked.",
    ),
    counter("vicinal_result_cache_bytes_total", "", "Bytes of answers that the result cache gave."),
    counter("vicinal_result_cache_seconds_total", "", "Seconds of look-ups in the result cache."),
    counter(
        "vicinal_search_engine_failures_total",
        "",
        "Searches in which an index's library failed, so that the segment was scanned.",
    ),
    counter("vicinal_recall_samples_total", "", "Users' queries whose recall was measured."),
    gauge(
        "vicinal_recall_drift",
        "database collection shard segment column",
        "Neighbours that users' queries of an index miss beyond what was measured, 0 to 1.",
    ),
    counter("vicinal_search_buffers_taken_total", "", "Buffers that searches took."),
    counter("vicinal_search_buffers_returned_total", "", "Buffers given back and kept."),
    counter("vicinal_search_buffers_missed_total", "", "Buffers that were allocated."),
    gauge("vicinal_search_buffers_free_bytes", "", "Bytes of free buffers."),
    gauge("vicinal_numa_segment_bytes", "node", "Bytes of segments by NUMA node."),
    counter(
        "vicinal_numa_searches_total",
        "node memory",
        "Searches of segments by the searching node.",
    ),
];

const COLLECTIONS: &[Metric] = &[
    gauge("vicinal_rows", "database collection", "Rows that a search can find."),
    gauge("vicinal_shards", "database collection", "Shards that the rows are spread over."),
    gauge(
        "vicinal_closed_shards",
        "",
        "Replicas that are not open, or wait for far values that do not come.",
    ),
    gauge("vicinal_idle_shards", "", "Shards that are left out of the periodic work."),
    gauge(
        "vicinal_segments",
        "database collection state",
        "Segments by state; indexed ones are sealed, too.",
    ),
    gauge("vicinal_segment_file_bytes", "database collection", "Bytes of segment and index files."),
    gauge(
        "vicinal_cold_bytes",
        "database collection",
        "Bytes of vectors, IVF lists and inlined or paged graphs on disk alone, by a sample.",
    ),
    gauge(
        "vicinal_deleted_bytes",
        "database collection",
        "Bytes of files that deleted rows and dropped columns hold.",
    ),
    gauge(
        "vicinal_removal_bytes",
        "database collection",
        "Bytes of removed files that searches read.",
    ),
    counter("vicinal_expired_rows_total", "", "Rows that were deleted because they had expired."),
];

const TIERS: &[Metric] = &[
    gauge(
        "vicinal_far_bytes",
        "database collection",
        "Bytes of the packs of this node's replicas.",
    ),
    counter("vicinal_tier_hits_total", "level", "Pieces that `l1`, `l2` or the `store` had."),
    counter(
        "vicinal_tier_misses_total",
        "level",
        "Pieces that a cache lacked, or that could not be read from the store.",
    ),
    counter("vicinal_tier_read_bytes_total", "level", "Bytes that a level gave."),
    counter("vicinal_tier_seconds_total", "level", "Seconds spent waiting for a level."),
    histogram("vicinal_tier_wait_seconds", "level", "Seconds of each wait for L2 or the store."),
    gauge("vicinal_tier_bytes", "level", "Bytes that a cache takes."),
    gauge(
        "vicinal_tier_capacity_bytes",
        "level",
        "Bytes that it may take; 0 while L2 is not open.",
    ),
    counter(
        "vicinal_tier_dropped_writes_total",
        "",
        "Pieces that were not written to L2, because too much was queued.",
    ),
    counter(
        "vicinal_tier_damaged_pieces_total",
        "",
        "Pieces from L2 or the store that failed their checksum.",
    ),
    gauge("vicinal_store_away", "", "1 while the store is taken to be away."),
    gauge(
        "vicinal_store_unreadable_packs",
        "",
        "Packs that are lost, damaged, archived or silent.",
    ),
    gauge(
        "vicinal_store_barred",
        "",
        "1 while a conflict or a store without conditional writes stops uploads.",
    ),
    gauge("vicinal_store_uploads_failing", "", "1 if the last upload of a pack has failed."),
    counter("vicinal_store_hedges_total", "", "Reads that were sent again because they lagged."),
    counter("vicinal_store_trips_total", "", "Round trips of reads to the store."),
    counter("vicinal_store_requests_total", "", "Requests in those trips."),
    counter("vicinal_store_uploaded_bytes_total", "", "Bytes of packs that were uploaded."),
    counter("vicinal_store_removed_objects_total", "", "Objects that sweeps have removed."),
    counter("vicinal_warmed_bytes_total", "", "Bytes that warm-up has loaded."),
    counter(
        "vicinal_warmed_read_bytes_total",
        "",
        "Of these, bytes whose lists were read within an hour.",
    ),
    counter("vicinal_codec_in_bytes_total", "codec", "Bytes that `lz4` or `zstd` was given."),
    counter("vicinal_codec_out_bytes_total", "codec", "Bytes that it made of them."),
    counter("vicinal_codec_seconds_total", "codec", "Seconds that it took."),
];

const LOG_AND_FLUSHES: &[Metric] = &[
    gauge("vicinal_log_files", "", "Files of the log."),
    gauge("vicinal_log_bytes", "", "Bytes of the log's files."),
    gauge("vicinal_log_entries", "", "Entries of the log that are still needed."),
    counter("vicinal_log_syncs_total", "", "fsyncs of the log since start."),
    histogram("vicinal_log_sync_seconds", "", "Seconds of syncs of the log."),
    gauge("vicinal_log_failed", "", "1 if the log failed and writes are refused."),
    gauge("vicinal_flush_backlog_bytes", "database collection", "Bytes of writes not flushed yet."),
    counter("vicinal_flushes_total", "", "Flushes that ended well."),
    counter("vicinal_flush_failures_total", "", "Flushes that failed."),
    histogram("vicinal_flush_seconds", "", "Seconds of flushes."),
];

const INDEXES_AND_MERGES: &[Metric] = &[
    gauge("vicinal_jobs", "kind state", "Background jobs that run or wait."),
    gauge("vicinal_index_bytes", "kind", "Bytes of the files of vector indexes."),
    counter("vicinal_index_builds_total", "", "Vector indexes that were built."),
    counter(
        "vicinal_index_builds_of_graphs_total",
        "",
        "Builds that began with the graphs of merged segments.",
    ),
    counter(
        "vicinal_index_inserts_total",
        "",
        "Rows for which a build or a graph in memory looked for a place.",
    ),
    counter(
        "vicinal_indexes_kept_total",
        "",
        "Vector indexes that a merge took over, since only other columns had changed.",
    ),
    counter("vicinal_index_build_failures_total", "", "Builds that failed."),
    histogram("vicinal_index_build_seconds", "", "Seconds of builds."),
    counter("vicinal_index_build_cpu_microseconds_total", "", "CPU time of builds."),
    counter(
        "vicinal_index_recall_shortfalls_total",
        "",
        "Indexes that did not reach their declared recall.",
    ),
    counter(
        "vicinal_partial_index_builds_total",
        "",
        "Indexes that were built for a frequent filter.",
    ),
    histogram("vicinal_scalar_index_build_seconds", "", "Seconds of builds of scalar indexes."),
    gauge(
        "vicinal_compactions_queued",
        "database collection",
        "Merges of segments that run or wait.",
    ),
    counter("vicinal_compactions_total", "", "Merges that ended well."),
    counter("vicinal_compaction_failures_total", "", "Merges that failed."),
    counter(
        "vicinal_compaction_mismatches_total",
        "",
        "Merges whose output did not have the rows of their input.",
    ),
    histogram("vicinal_compaction_seconds", "", "Seconds of merges."),
    counter(
        "vicinal_compaction_paused_microseconds_total",
        "",
        "Time for which the threads of merges have paused, to leave the cores to searches.",
    ),
    counter("vicinal_compaction_read_bytes_total", "", "Bytes that merges read."),
    counter("vicinal_compaction_written_bytes_total", "", "Bytes that merges wrote."),
];

const MEMORY_AND_PROCESS: &[Metric] = &[
    gauge("vicinal_memory_bytes", "component", "Accounted memory by component."),
    gauge("vicinal_memory_used_bytes", "", "Accounted memory, all components."),
    gauge("vicinal_memory_limit_bytes", "", "Memory that there may be."),
    gauge("vicinal_collection_memory_bytes", "database collection", "Memory of each collection."),
    counter(
        "vicinal_memory_pressure_rounds_total",
        "",
        "Rounds in which memory was tight and no copy of an index was left to give back.",
    ),
    gauge("vicinal_process_anonymous_bytes", "", "Anonymous memory."),
    gauge("vicinal_process_mapped_bytes", "", "File-backed memory."),
    gauge("vicinal_process_large_page_bytes", "", "Anonymous, in large pages."),
    counter("vicinal_process_cpu_seconds_total", "", "CPU time, user and system."),
    counter("vicinal_thread_cpu_seconds_total", "pool", "CPU time by pool of threads."),
    counter("vicinal_cpu_throttled_seconds_total", "", "Time that the control group withheld."),
    counter("vicinal_disk_read_bytes_total", "", "Bytes read from disks."),
    counter("vicinal_disk_written_bytes_total", "", "Bytes written to disks."),
    gauge("vicinal_disk_free_bytes", "", "Free bytes for the data directory."),
    gauge("vicinal_disk_reserve_bytes", "", "Free bytes below which writes are refused."),
    gauge("vicinal_history_bytes", "", "Bytes of past rows and drops on this node."),
    gauge("vicinal_backup_interval_seconds", "", "`snapshots.every_s`, if this node has it."),
    gauge("vicinal_backup_age_seconds", "", "Seconds since the newest backup began."),
    gauge("vicinal_backup_failing", "", "1 if the last attempt at a backup failed."),
    counter("vicinal_backup_failures_total", "", "Attempts at a backup that failed."),
    counter("vicinal_verified_bytes_total", "", "Bytes of files that were checked again."),
    counter("vicinal_verify_problems_total", "", "Damaged files and graphs that were found."),
    gauge("vicinal_uptime_seconds", "", "Seconds since the server started."),
    gauge("vicinal_feature_level", "", "The highest feature level that may be written."),
    gauge("vicinal_info", "version isa", "The server's version and instruction set."),
];

const TRACES_AND_FINDINGS: &[Metric] = &[
    counter("vicinal_traces_exported_total", "", "Traces that the collector took."),
    counter(
        "vicinal_traces_dropped_total",
        "reason",
        "Traces lost to `rate`, `queue`, `memory` or the `collector`, and ordinary ones `thinned` out.",
    ),
    gauge("vicinal_findings", "rule priority", "Findings of the doctor's last own look."),
];

const ACCESS: &[Metric] = &[
    counter("vicinal_auth_failures_total", "reason", "Failed sign-ins, by reason."),
    counter("vicinal_denied_total", "right", "Requests that lacked a right, by the RPC's right."),
    counter("vicinal_audit_dropped_total", "", "Audit lines that were not written."),
    counter("vicinal_reload_failures_total", "setting", "Failed reloads of certificates and keys."),
    gauge(
        "vicinal_tls_certificate_left_seconds",
        "port",
        "Seconds until the certificate of a port expires.",
    ),
];

const CLUSTER: &[Metric] = &[
    gauge("vicinal_node", "", "The number of this node."),
    gauge("vicinal_cluster_nodes", "state", "Nodes by state."),
    gauge("vicinal_node_away", "peer peer_name", "1 if the node of that number and name is away."),
    gauge("vicinal_cluster_whole", "", "1 if all shards have a leader and all replicas."),
    counter(
        "vicinal_leader_changes_total",
        "",
        "Times that a group of this node got another leader.",
    ),
    gauge("vicinal_cluster_moves", "", "Replicas that are being added, removed or moved."),
    gauge("vicinal_shards_without_leader", "", "Shards that no node leads."),
    gauge("vicinal_shards_without_majority", "", "Shards with too few live voters."),
    gauge("vicinal_shards_short_of_copies", "", "Shards with fewer copies than declared."),
    gauge(
        "vicinal_replica_leads",
        "database collection shard",
        "1 if this node's replica leads its shard.",
    ),
    gauge(
        "vicinal_replica_lag_entries",
        "database collection shard",
        "Log entries that this node's replica is behind.",
    ),
    counter(
        "vicinal_seeds_adopted_total",
        "",
        "Replicas that began again from another replica's files.",
    ),
    counter(
        "vicinal_digest_mismatches_total",
        "",
        "Segments whose rows differed from those of other replicas.",
    ),
    counter("vicinal_indexes_fetched_total", "", "Indexes that were fetched from another replica."),
    counter("vicinal_index_fetch_failures_total", "", "Indexes that could not be fetched."),
    counter(
        "vicinal_files_fetched_bytes_total",
        "",
        "Bytes of files that were fetched from other nodes.",
    ),
];

const ROUTING: &[Metric] = &[
    counter("vicinal_searches_answered_total", "", "Searches of this node's replicas."),
    counter("vicinal_searches_hedged_total", "", "Slow searches sent to a second replica."),
    counter("vicinal_reads_forwarded_total", "", "Reads sent to other nodes."),
    counter("vicinal_writes_forwarded_total", "", "Commands sent to a shard's leader."),
    counter("vicinal_replica_failures_total", "", "Reads that a replica did not answer."),
    counter("vicinal_missing_shards_total", "", "Shards that a read gave up."),
    gauge("vicinal_read_round_trip_seconds", "node", "Mean network time of reads, by node."),
];

const MODELS: &[Metric] = &[
    counter(
        "vicinal_model_calls_total",
        "model outcome",
        "Calls of a model: `ok`, `refused`, `limited`, `down` or `wrong`.",
    ),
    histogram("vicinal_model_call_seconds", "model", "Seconds of a call."),
    counter("vicinal_model_texts_total", "model of", "Texts embedded, of `rows` or `queries`."),
    counter("vicinal_model_tokens_total", "model", "Tokens that the model has reported."),
    counter(
        "vicinal_model_cut_texts_total",
        "model of",
        "Texts that were too long for a model of the server, of `rows` or `queries`.",
    ),
    counter("vicinal_model_restarts_total", "model", "Ends of the process that runs a model."),
    counter("vicinal_model_cache_hits_total", "model", "Texts of searches that the cache had."),
];

const PEERS: &[Metric] = &[
    gauge("vicinal_peer_connected", "peer", "1 if this node's heartbeats reach that node."),
    counter(
        "vicinal_peer_refusals_total",
        "reason",
        "Connections and calls of other nodes that were refused.",
    ),
    counter(
        "vicinal_peer_frames_dropped_total",
        "",
        "Frames of other nodes that could not be taken.",
    ),
    gauge(
        "vicinal_peer_certificate_left_seconds",
        "",
        "Time until this node's certificate for other nodes expires.",
    ),
    gauge("vicinal_lane_waiting_bytes", "peer lane", "Queued frames and open calls."),
    counter("vicinal_lane_sent_bytes_total", "peer lane", "Bytes of frames and calls."),
    counter("vicinal_lane_refused_total", "peer lane", "Frames and calls that were not sent."),
];

const GPUS: &[Metric] = &[
    gauge("vicinal_gpu_budget_bytes", "gpu", "Memory that rows may take."),
    gauge("vicinal_gpu_used_bytes", "gpu", "Memory that rows take."),
    gauge("vicinal_gpu_rounding_bytes", "gpu", "Of this, left over at the ends of pages."),
    gauge("vicinal_gpu_resident_segments", "gpu", "Segments whose vectors it holds."),
    gauge("vicinal_gpu_queries_waiting", "gpu", "Queries that wait for it."),
    gauge("vicinal_gpu_lost", "gpu", "1 if it failed for good."),
    histogram(
        "vicinal_gpu_batch_seconds",
        "gpu",
        "Seconds of a batch. The rate of the sum is the utilisation by searches.",
    ),
    histogram("vicinal_gpu_build_seconds", "", "Seconds that GPUs worked on an index build."),
    counter("vicinal_gpu_batches_total", "", "Batches that GPUs searched."),
    counter("vicinal_gpu_queries_total", "", "Queries in those batches."),
    counter("vicinal_gpu_list_queries_total", "", "Of these, queries that searched IVF lists."),
    counter(
        "vicinal_gpu_returned_queries_total",
        "reason",
        "Queries that went back to the CPU before an answer.",
    ),
    counter(
        "vicinal_gpu_unproven_queries_total",
        "",
        "Queries whose candidates did not prove the nearest rows.",
    ),
    counter("vicinal_gpu_builds_total", "", "Index builds that a GPU helped with."),
    counter("vicinal_gpu_failures_total", "", "Work on a GPU that failed."),
];

const fn counter(name: &'static str, labels: &'static str, help: &'static str) -> Metric {
    Metric { kind: Kind::Counter, name, labels, help }
}

const fn gauge(name: &'static str, labels: &'static str, help: &'static str) -> Metric {
    Metric { kind: Kind::Gauge, name, labels, help }
}

const fn histogram(name: &'static str, labels: &'static str, help: &'static str) -> Metric {
    Metric { kind: Kind::Histogram, name, labels, help }
}

/// The metric of a name.
pub(crate) fn find(name: &str) -> &'static Metric {
    let found = METRICS.iter().flat_map(|(_, metrics)| *metrics).find(|of| of.name == name);
    found.expect("a test holds the names in the source against the table")
}

impl Metric {
    pub(crate) fn labels(&self) -> impl Iterator<Item = &'static str> {
        self.labels.split_whitespace()
    }
}

impl Kind {
    /// Prometheus' word for it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
        }
    }
}
