{{- define "vicinal.labels" -}}
{app.kubernetes.io/name: {{ .Release.Name }}}
{{- end }}

{{/* The selector of a StatefulSet can never change, so add no label here. */}}
{{- define "vicinal.nodes" -}}
{app.kubernetes.io/name: {{ .Release.Name }}, app.kubernetes.io/component: node}
{{- end }}

{{- define "vicinal.tlsSecret" -}}
{{ .Values.tls.secret | default (print .Release.Name "-tls") }}
{{- end }}

{{/* An upgrade cannot change a job, so it makes another. As a hook, it would block `--wait`. */}}
{{- define "vicinal.job" -}}
{{ .Release.Name }}-init{{ if .Release.IsUpgrade }}-{{ .Release.Revision }}{{ end }}
{{- end }}

{{- define "vicinal.join" -}}
{{ range until (int (min 3 .Values.replicas)) }}{{ if . }},{{ end }}{{ $.Release.Name }}-{{ . }}.{{ $.Release.Name }}-peers:7880{{ end }}
{{- end }}

{{/* ready_wait_s must outlast a stale DNS entry, which can live for 30 s. */}}
{{- define "vicinal.config" -}}
{{- $own := dict "cluster" (dict "ready_wait_s" 90) }}
{{- if .Values.tls.enabled }}
{{- $_ := set $own "server" (dict "tls" (dict "certificate" "/etc/vicinal-tls/tls.crt" "key" "/etc/vicinal-tls/tls.key")) }}
{{- end }}
{{- mergeOverwrite $own .Values.config | toYaml }}
{{- end }}

{{- define "vicinal.pod" -}}
# Otherwise the services become variables that begin with VICINAL_, as settings do.
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}
