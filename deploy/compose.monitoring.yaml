# Prometheus and Grafana beside the cluster of compose.yaml, once that runs. They need two more
# files in the folder of secrets, which docs/monitoring.md shows how to make.
#
#   docker compose -f compose.yaml -f compose.monitoring.yaml up -d
services:
  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus.yaml
      - --storage.tsdb.path=/prometheus
    # It asks for no password, and shows the names of collections.
    ports: ["127.0.0.1:9090:9090"]
    secrets: [metrics]
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    depends_on: [prometheus]
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/vicinal.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
    ports: ["127.0.0.1:3000:3000"]
    secrets: [grafana]
    volumes:
      - ./grafana/provisioning/datasources:/etc/grafana/provisioning/datasources:ro
      - ./grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ./grafana/vicinal.json:/etc/grafana/dashboards/vicinal.json:ro
      - grafana:/var/lib/grafana

secrets:
  metrics:
    file: secrets/metrics
  grafana:
    file: secrets/grafana

volumes:
  prometheus:
  grafana:
