apiVersion: 1
providers:
  - name: vicinal
    type: file
    options:
      path: /etc/grafana/dashboards
