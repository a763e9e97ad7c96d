# Prometheus beside the cluster of deploy/compose.yaml. docs/monitoring.md explains it.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  # The alert VicinalNodeDown looks for this name.
  - job_name: vicinal
    # A cluster always asks for credentials. This is a key with read on *.
    authorization:
      credentials_file: /run/secrets/metrics
    static_configs:
      - targets: [node-1:7879, node-2:7879, node-3:7879]
