# Alerts for Vicinal. docs/monitoring.md says what to do about each.
# They take one `job` for one cluster.
groups:
  - name: vicinal-requests
    rules:
      # Exports, flushes, maps, snapshots and profiles are long by nature, and are left out.
      - alert: VicinalSlowRequests
        expr: |
          histogram_quantile(0.95, sum by (job, rpc, le) (rate(
            vicinal_client_request_seconds_bucket{rpc=~"(Search|Rows)[.].*", rpc!~"Rows[.](Export|Flush)|Search[.]Map"}[2m]
          ))) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The p95 of {{ $labels.rpc }} is above 1 s."
          action: "Run `vicinal slow` and `vicinal doctor`."

      # Callers' own mistakes, such as a wrong name or key, are no errors of the server.
      - alert: VicinalManyErrors
        expr: |
          sum by (job) (rate(vicinal_client_requests_total{
            rpc=~"(Search|Rows)[.].*",
            code=~"INTERNAL|UNKNOWN|DATA_LOSS|UNAVAILABLE|DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED"
          }[5m]))
          / sum by (job) (rate(vicinal_client_requests_total{rpc=~"(Search|Rows)[.].*"}[5m])) > 0.05
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "More than 5 % of reads and writes fail."
          action: "Look at the codes in the dashboard, and run `vicinal doctor`."

      - alert: VicinalRecallDrifts
        expr: max by (job, database, collection, column) (vicinal_recall_drift) > 0.05
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Searches of {{ $labels.database }}/{{ $labels.collection }} miss more neighbours than was measured."
          action: "Run `vicinal doctor`, and `vicinal tune` with real queries."

  - name: vicinal-nodes
    rules:
      - alert: VicinalLogFailed
        expr: vicinal_log_failed == 1
        labels: {severity: critical}
        annotations:
          summary: "The log of {{ $labels.instance }} has failed, and it takes no writes."
          action: "Check the disk, then restart the node."

      - alert: VicinalDiskFull
        expr: vicinal_disk_free_bytes < vicinal_disk_reserve_bytes
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full, and it refuses writes."
          action: "Enlarge the disk, or delete rows."

      # Writes slow down below twice the reserve. The forecast waits for an hour of one trend, since
      # loads and merges end.
      - alert: VicinalDiskFillsUp
        expr: |
          vicinal_disk_free_bytes < 2 * vicinal_disk_reserve_bytes
          or predict_linear(vicinal_disk_free_bytes[6h], 24 * 3600) < vicinal_disk_reserve_bytes
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, or will be within a day."
          action: "Enlarge the disk, or delete rows."

      - alert: VicinalMemoryTight
        expr: vicinal_memory_used_bytes / (vicinal_memory_limit_bytes > 0) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its memory."
          action: "Run `vicinal stats` for the largest component."

      - alert: VicinalCertificateExpires
        expr: vicinal_tls_certificate_left_seconds < 14 * 24 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.port }} certificate of {{ $labels.instance }} ends within 14 days."
          action: "Replace its file."

      # The counter appears with the first line that is lost, which increase() does not see.
      - alert: VicinalAuditLinesDropped
        expr: |
          increase(vicinal_audit_dropped_total[15m]) > 0
          or (vicinal_audit_dropped_total > 0 unless last_over_time(vicinal_audit_dropped_total[1d] offset 15m))
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has lost lines of its audit log."
          action: "Check the disk of audit.directory."

  - name: vicinal-store
    rules:
      - alert: VicinalStoreAway
        expr: vicinal_store_away > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not reach its store."
          action: "Run `vicinal doctor` for the reason."

      - alert: VicinalPackUnreadable
        expr: vicinal_store_unreadable_packs > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read a pack."
          action: "Run `vicinal store verify` for the lost rows."

      - alert: VicinalShardClosed
        expr: vicinal_closed_shards > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a shard that does not open."
          action: "Run `vicinal doctor` for the reason."

      - alert: VicinalStoreBarred
        expr: vicinal_store_barred > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} may not write to its store."
          action: "Run `vicinal doctor` for the reason."

      - alert: VicinalUploadsFail
        expr: vicinal_store_uploads_failing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot upload packs."
          action: "Run `vicinal doctor` for the reason."

      - alert: VicinalBackupFails
        expr: vicinal_backup_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot finish its backups."
          action: "Run `vicinal doctor` for the reason."

      - alert: VicinalBackupLate
        expr: vicinal_backup_age_seconds > 2 * vicinal_backup_interval_seconds + 900
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no recent backup."
          action: "Run `vicinal doctor` for the reason."

  - name: vicinal-cluster
    rules:
      - alert: VicinalNodeDown
        expr: up{job="vicinal"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
          action: "Look at the target's error in Prometheus, and start the node."

      # This also finds a node that has left Prometheus' list, or is cut off from the others.
      # The second half is for servers that do not tell the names.
      - alert: VicinalNodeAway
        expr: max by (job, peer_name) (vicinal_node_away) > 0 or on (job) max by (job) (vicinal_cluster_nodes{state="away"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The cluster does not hear from {{ or $labels.peer_name "a node" }}.'
          action: "Run `vicinal cluster status`."

      - alert: VicinalShardWithoutMajority
        expr: max by (job) (vicinal_shards_without_majority) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A shard has too few live voters, and takes no writes."
          action: "Run `vicinal cluster status`, and bring its nodes back."
