{{- $name := include "vicinal.name" . -}}
{{- if .Values.prometheus.enabled }}
{{- $job := print .Release.Namespace "/" $name }}
{{- $labels := merge (dict) .Values.prometheus.labels (include "vicinal.labels" . | fromYaml) }}
{{- $tls := dig "http" "tls" nil .Values.config }}
{{- if kindIs "invalid" $tls }}{{ $tls = include "vicinal.config" . | fromYaml | dig "server" "tls" dict }}{{ end }}
{{- if eq (get $tls "clients") "required" }}
{{- fail "Prometheus shows no client certificate: give config.http.tls without `clients: required`" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{ include "vicinal.nodes" . }}
  podMetricsEndpoints:
    - port: http
      interval: 15s
      authorization:
        credentials: {name: {{ .Values.prometheus.secret | default (print $name "-metrics") }}, key: key}
      {{- if $tls.certificate }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc
        ca: {secret: {name: {{ include "vicinal.tlsSecret" . }}, key: ca.crt}}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
        # A pod's address changes with every start.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
---
{{- /* Each metric is narrowed to this release, or two releases would both raise every alert. */}}
{{- $alerts := .Files.Get "alerts.yaml" | fromYaml }}
{{- range required "alerts.yaml has no rules: copy the chart with `helm package`, which follows that link" $alerts.groups }}
  {{- range .rules }}
    {{- $narrow := regexReplaceAll `\bvicinal_\w+` .expr `${0}{job="vicinal"}` | replace `"}{` `",` }}
    {{- $_ := set . "expr" (replace `job="vicinal"` (printf "job=%q" $job) $narrow) }}
  {{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec: {{- toYaml $alerts | nindent 2 }}
{{- end }}
