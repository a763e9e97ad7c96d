{{/* `helm upgrade --reuse-values` takes the defaults of the installed chart, so any value that is newer than it may be missing. */}}

{{/* The volumes are found by this name, so its default can never change. */}}
{{- define "vicinal.name" -}}
{{ .Values.fullnameOverride | default (list .Release.Name .Values.nameOverride | compact | join "-") }}
{{- end }}

{{- define "vicinal.labels" -}}
{app.kubernetes.io/name: {{ include "vicinal.name" . }}}
{{- end }}

{{/* The selector of a StatefulSet can never change, so add no label here. */}}
{{- define "vicinal.nodes" -}}
{app.kubernetes.io/name: {{ include "vicinal.name" . }}, app.kubernetes.io/component: node}
{{- end }}

{{- define "vicinal.tlsSecret" -}}
{{ .Values.tls.secret | default (print (include "vicinal.name" .) "-tls") }}
{{- end }}

{{/* An upgrade cannot change a job, so it makes another. As a hook, it would block `--wait`. */}}
{{- define "vicinal.job" -}}
{{ include "vicinal.name" . }}-init{{ if .Release.IsUpgrade }}-{{ .Release.Revision }}{{ end }}
{{- end }}

{{- define "vicinal.join" -}}
{{ range until (int (min 3 .Values.replicas)) }}{{ if . }},{{ end }}{{ include "vicinal.name" $ }}-{{ . }}.{{ include "vicinal.name" $ }}-peers:7880{{ end }}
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
{{- $security := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not .Values.openShift }}{{ $_ := set $security "fsGroup" 10001 }}{{ end }}
securityContext: {{- mergeOverwrite $security (.Values.podSecurityContext | default dict) | toYaml | nindent 2 }}
{{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* The labels of a pod, other than its component. */}}
{{- define "vicinal.podLabels" -}}
{{ merge (include "vicinal.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml }}
{{- end }}

{{/* The job and the pod that shows the key share a volume, so they must fit the same machines. */}}
{{- define "vicinal.adminPod" -}}
{{ include "vicinal.pod" . }}
{{- with (.Values.affinity).nodeAffinity }}
affinity: {nodeAffinity: {{ toJson . }}}
{{- end }}
{{- end }}

{{/* A quota refuses a container that lacks a request or a limit which it counts. */}}
{{- define "vicinal.adminContainer" -}}
{{- $small := dict "cpu" "250m" "memory" "256Mi" -}}
image: {{ .Values.image }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
resources: {{ (.Values.job).resources | default (dict "requests" $small "limits" $small) | toJson }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
