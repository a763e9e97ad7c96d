# Each alert fires, and stays silent. `make dashboards-check` runs this with promtool.
rule_files: [alerts.yaml]

tests:
  # A tenth of the searches is slow. So are all exports, and 4 % of the inserts.
  - interval: 1m
    input_series:
      - {series: 'vicinal_client_request_seconds_bucket{job="vicinal", rpc="Search.Search", le="1"}', values: "0+90x20"}
      - {series: 'vicinal_client_request_seconds_bucket{job="vicinal", rpc="Search.Search", le="2.5"}', values: "0+100x20"}
      - {series: 'vicinal_client_request_seconds_bucket{job="vicinal", rpc="Search.Search", le="+Inf"}', values: "0+100x20"}
      - {series: 'vicinal_client_request_seconds_bucket{job="vicinal", rpc="Rows.Insert", le="1"}', values: "0+96x20"}
      - {series: 'vicinal_client_request_seconds_bucket{job="vicinal", rpc="Rows.Insert", le="2.5"}', values: "0+100x20"}
      - {series: 'vicinal_client_request_seconds_bucket{job="vicinal", rpc="Rows.Insert", le="+Inf"}', values: "0+100x20"}
      - {series: 'vicinal_client_request_seconds_bucket{job="vicinal", rpc="Rows.Export", le="1"}', values: "0+0x20"}
      - {series: 'vicinal_client_request_seconds_bucket{job="vicinal", rpc="Rows.Export", le="2.5"}', values: "0+100x20"}
      - {series: 'vicinal_client_request_seconds_bucket{job="vicinal", rpc="Rows.Export", le="+Inf"}', values: "0+100x20"}
    alert_rule_test:
      - {alertname: VicinalSlowRequests, eval_time: 4m, exp_alerts: []}
      - alertname: VicinalSlowRequests
        eval_time: 8m
        exp_alerts:
          - exp_labels: {job: vicinal, rpc: Search.Search, severity: warning}
            exp_annotations:
              summary: "The p95 of Search.Search is above 1 s."
              action: "Run `vicinal slow` and `vicinal doctor`."

  # 6 % fail in one cluster. In the other 4 % fail, beside callers' mistakes.
  - interval: 1m
    input_series:
      - {series: 'vicinal_client_requests_total{job="vicinal", rpc="Search.Search", code="OK"}', values: "0+94x20"}
      - {series: 'vicinal_client_requests_total{job="vicinal", rpc="Search.Search", code="UNAVAILABLE"}', values: "0+6x20"}
      - {series: 'vicinal_client_requests_total{job="other", rpc="Search.Search", code="OK"}', values: "0+46x20"}
      - {series: 'vicinal_client_requests_total{job="other", rpc="Search.Search", code="INTERNAL"}', values: "0+4x20"}
      - {series: 'vicinal_client_requests_total{job="other", rpc="Search.Search", code="NOT_FOUND"}', values: "0+50x20"}
    alert_rule_test:
      - {alertname: VicinalManyErrors, eval_time: 9m, exp_alerts: []}
      - alertname: VicinalManyErrors
        eval_time: 13m
        exp_alerts:
          - exp_labels: {job: vicinal, severity: critical}
            exp_annotations:
              summary: "More than 5 % of reads and writes fail."
              action: "Look at the codes in the dashboard, and run `vicinal doctor`."

  # One segment of a collection is enough.
  - interval: 1m
    input_series:
      - {series: 'vicinal_recall_drift{job="vicinal", database="d", collection="x", column="v", segment="1"}', values: "0.06x20"}
      - {series: 'vicinal_recall_drift{job="vicinal", database="d", collection="x", column="v", segment="2"}', values: "0x20"}
      - {series: 'vicinal_recall_drift{job="vicinal", database="d", collection="y", column="v", segment="1"}', values: "0.04x20"}
    alert_rule_test:
      - {alertname: VicinalRecallDrifts, eval_time: 14m, exp_alerts: []}
      - alertname: VicinalRecallDrifts
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: vicinal, database: d, collection: x, column: v, severity: warning}
            exp_annotations:
              summary: "Searches of d/x miss more neighbours than was measured."
              action: "Run `vicinal doctor`, and `vicinal tune` with real queries."

  # It fires at once.
  - interval: 1m
    input_series:
      - {series: 'vicinal_log_failed{job="vicinal", instance="a"}', values: "0 0 1"}
    alert_rule_test:
      - {alertname: VicinalLogFailed, eval_time: 1m, exp_alerts: []}
      - alertname: VicinalLogFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: critical}
            exp_annotations:
              summary: "The log of a has failed, and it takes no writes."
              action: "Check the disk, then restart the node."

  # Free space falls below the reserve.
  - interval: 1m
    input_series:
      - {series: 'vicinal_disk_free_bytes{job="vicinal", instance="a"}', values: "101x4 99x4"}
      - {series: 'vicinal_disk_reserve_bytes{job="vicinal", instance="a"}', values: "100x9"}
    alert_rule_test:
      - {alertname: VicinalDiskFull, eval_time: 4m, exp_alerts: []}
      - alertname: VicinalDiskFull
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: critical}
            exp_annotations:
              summary: "The disk of a is full, and it refuses writes."
              action: "Enlarge the disk, or delete rows."

  # Node a is below twice the reserve, b is full in 17 hours, and c in a week.
  - interval: 1m
    input_series:
      - {series: 'vicinal_disk_free_bytes{job="vicinal", instance="a"}', values: "150x90"}
      - {series: 'vicinal_disk_free_bytes{job="vicinal", instance="b"}', values: "10000-10x90"}
      - {series: 'vicinal_disk_free_bytes{job="vicinal", instance="c"}', values: "10000-1x90"}
      - {series: 'vicinal_disk_reserve_bytes{job="vicinal", instance="a"}', values: "100x90"}
      - {series: 'vicinal_disk_reserve_bytes{job="vicinal", instance="b"}', values: "100x90"}
      - {series: 'vicinal_disk_reserve_bytes{job="vicinal", instance="c"}', values: "100x90"}
    alert_rule_test:
      - {alertname: VicinalDiskFillsUp, eval_time: 50m, exp_alerts: []}
      - alertname: VicinalDiskFillsUp
        eval_time: 70m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: warning}
            exp_annotations:
              summary: "The disk of a is nearly full, or will be within a day."
              action: "Enlarge the disk, or delete rows."
          - exp_labels: {job: vicinal, instance: b, severity: warning}
            exp_annotations:
              summary: "The disk of b is nearly full, or will be within a day."
              action: "Enlarge the disk, or delete rows."

  # 81 % is too much, and 79 % is not.
  - interval: 1m
    input_series:
      - {series: 'vicinal_memory_used_bytes{job="vicinal", instance="a"}', values: "81x9"}
      - {series: 'vicinal_memory_used_bytes{job="vicinal", instance="b"}', values: "79x9"}
      - {series: 'vicinal_memory_limit_bytes{job="vicinal", instance="a"}', values: "100x9"}
      - {series: 'vicinal_memory_limit_bytes{job="vicinal", instance="b"}', values: "100x9"}
    alert_rule_test:
      - {alertname: VicinalMemoryTight, eval_time: 4m, exp_alerts: []}
      - alertname: VicinalMemoryTight
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: warning}
            exp_annotations:
              summary: "a uses more than 80 % of its memory."
              action: "Run `vicinal stats` for the largest component."

  # One has 13 days left, and one 15.
  - interval: 1m
    input_series:
      - {series: 'vicinal_tls_certificate_left_seconds{job="vicinal", instance="a", port="grpc"}', values: "1123200x9"}
      - {series: 'vicinal_tls_certificate_left_seconds{job="vicinal", instance="a", port="http"}', values: "1296000x9"}
    alert_rule_test:
      - {alertname: VicinalCertificateExpires, eval_time: 4m, exp_alerts: []}
      - alertname: VicinalCertificateExpires
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, port: grpc, severity: warning}
            exp_annotations:
              summary: "The grpc certificate of a ends within 14 days."
              action: "Replace its file."

  # The first loss fires, the alert ends, and the next loss fires again.
  - interval: 1m
    input_series:
      - {series: 'vicinal_audit_dropped_total{job="vicinal", instance="a"}', values: "_x5 3x30 4x9"}
    alert_rule_test:
      - {alertname: VicinalAuditLinesDropped, eval_time: 4m, exp_alerts: []}
      - alertname: VicinalAuditLinesDropped
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: critical}
            exp_annotations:
              summary: "a has lost lines of its audit log."
              action: "Check the disk of audit.directory."
      - {alertname: VicinalAuditLinesDropped, eval_time: 30m, exp_alerts: []}
      - alertname: VicinalAuditLinesDropped
        eval_time: 38m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: critical}
            exp_annotations:
              summary: "a has lost lines of its audit log."
              action: "Check the disk of audit.directory."

  # Node b only restarts, and other jobs are not ours.
  - interval: 1m
    input_series:
      - {series: 'up{job="vicinal", instance="a"}', values: "1 0x9"}
      - {series: 'up{job="vicinal", instance="b"}', values: "1 0 0 1x7"}
      - {series: 'up{job="other", instance="c"}', values: "0x9"}
    alert_rule_test:
      - {alertname: VicinalNodeDown, eval_time: 2m, exp_alerts: []}
      - alertname: VicinalNodeDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: critical}
            exp_annotations:
              summary: "a does not answer Prometheus."
              action: "Look at the target's error in Prometheus, and start the node."

  # Two nodes miss the third, which gives one alert.
  - interval: 1m
    input_series:
      - {series: 'vicinal_cluster_nodes{job="vicinal", instance="a", state="away"}', values: "0x9 1x9"}
      - {series: 'vicinal_cluster_nodes{job="vicinal", instance="b", state="away"}', values: "0x9 1x9"}
      - {series: 'vicinal_cluster_nodes{job="vicinal", instance="a", state="up"}', values: "3x9 2x9"}
    alert_rule_test:
      - {alertname: VicinalNodeAway, eval_time: 9m, exp_alerts: []}
      - alertname: VicinalNodeAway
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: vicinal, severity: warning}
            exp_annotations:
              summary: "The cluster does not hear from a node."
              action: "Run `vicinal cluster status`."

  - interval: 1m
    input_series:
      - {series: 'vicinal_cluster_nodes{job="vicinal", instance="a", state="away"}', values: "0x9 1x9"}
      - {series: 'vicinal_node_away{job="vicinal", instance="a", peer="2", peer_name="c"}', values: "0x9 1x9"}
      - {series: 'vicinal_node_away{job="vicinal", instance="a", peer="3", peer_name="b"}', values: "0x19"}
    alert_rule_test:
      - alertname: VicinalNodeAway
        eval_time: 16m
        exp_alerts:
          - exp_labels: {job: vicinal, peer_name: c, severity: warning}
            exp_annotations:
              summary: "The cluster does not hear from c."
              action: "Run `vicinal cluster status`."

  # One node's view is enough.
  - interval: 1m
    input_series:
      - {series: 'vicinal_shards_without_majority{job="vicinal", instance="a"}', values: "0x4 2x4"}
      - {series: 'vicinal_shards_without_majority{job="vicinal", instance="b"}', values: "0x9"}
    alert_rule_test:
      - {alertname: VicinalShardWithoutMajority, eval_time: 4m, exp_alerts: []}
      - alertname: VicinalShardWithoutMajority
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: vicinal, severity: critical}
            exp_annotations:
              summary: "A shard has too few live voters, and takes no writes."
              action: "Run `vicinal cluster status`, and bring its nodes back."

  - interval: 1m
    input_series:
      - {series: 'vicinal_store_away{job="vicinal", instance="a"}', values: "0x4 1x20"}
    alert_rule_test:
      - {alertname: VicinalStoreAway, eval_time: 9m, exp_alerts: []}
      - alertname: VicinalStoreAway
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: critical}
            exp_annotations:
              summary: "a does not reach its store."
              action: "Run `vicinal doctor` for the reason."

  - interval: 1m
    input_series:
      - {series: 'vicinal_store_unreadable_packs{job="vicinal", instance="a"}', values: "0x4 1x20"}
    alert_rule_test:
      - {alertname: VicinalPackUnreadable, eval_time: 5m, exp_alerts: []}
      - alertname: VicinalPackUnreadable
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: critical}
            exp_annotations:
              summary: "a cannot read a pack."
              action: "Run `vicinal store verify` for the lost rows."

  - interval: 1m
    input_series:
      - {series: 'vicinal_closed_shards{job="vicinal", instance="a"}', values: "0x4 1x20"}
    alert_rule_test:
      - {alertname: VicinalShardClosed, eval_time: 9m, exp_alerts: []}
      - alertname: VicinalShardClosed
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: critical}
            exp_annotations:
              summary: "a has a shard that does not open."
              action: "Run `vicinal doctor` for the reason."

  - interval: 1m
    input_series:
      - {series: 'vicinal_store_barred{job="vicinal", instance="a"}', values: "0x4 1x20"}
    alert_rule_test:
      - {alertname: VicinalStoreBarred, eval_time: 9m, exp_alerts: []}
      - alertname: VicinalStoreBarred
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: warning}
            exp_annotations:
              summary: "a may not write to its store."
              action: "Run `vicinal doctor` for the reason."

  - interval: 1m
    input_series:
      - {series: 'vicinal_store_uploads_failing{job="vicinal", instance="a"}', values: "0x4 1x20"}
    alert_rule_test:
      - {alertname: VicinalUploadsFail, eval_time: 19m, exp_alerts: []}
      - alertname: VicinalUploadsFail
        eval_time: 21m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: warning}
            exp_annotations:
              summary: "a cannot upload packs."
              action: "Run `vicinal doctor` for the reason."

  - interval: 1m
    input_series:
      - {series: 'vicinal_backup_failing{job="vicinal", instance="a"}', values: "0x7 1x20"}
      - {series: 'vicinal_backup_age_seconds{job="vicinal", instance="a"}', values: "0+60x30"}
      - {series: 'vicinal_backup_interval_seconds{job="vicinal", instance="a"}', values: "60x30"}
    alert_rule_test:
      - {alertname: VicinalBackupFails, eval_time: 22m, exp_alerts: []}
      - alertname: VicinalBackupFails
        eval_time: 24m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: warning}
            exp_annotations:
              summary: "a cannot finish its backups."
              action: "Run `vicinal doctor` for the reason."
      - {alertname: VicinalBackupLate, eval_time: 22m, exp_alerts: []}
      - alertname: VicinalBackupLate
        eval_time: 24m
        exp_alerts:
          - exp_labels: {job: vicinal, instance: a, severity: critical}
            exp_annotations:
              summary: "a has no recent backup."
              action: "Run `vicinal doctor` for the reason."
