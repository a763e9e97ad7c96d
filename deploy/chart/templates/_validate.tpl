{{/* Refuses the wrong values that values.schema.json cannot name or explain. */}}
{{- define "vicinal.validate" }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" (include "vicinal.name" .)) }}
  {{- fail "the release's name, with nameOverride or fullnameOverride, must begin with a letter, and have at most 52 letters, digits and dashes" }}
{{- end }}
{{- if eq (toString .Values.enabled) "false" }}
  {{- fail (print "enabled: false needs `condition: " .Chart.Name ".enabled` among the dependencies of a parent chart") }}
{{- end }}
{{- range list "app.kubernetes.io/name" "app.kubernetes.io/component" }}
  {{- if hasKey ($.Values.podLabels | default dict) . }}
    {{- fail (print "the chart finds its pods by " . ": remove it from podLabels") }}
  {{- end }}
{{- end }}
{{- if and .Values.removedDownTo (ne (int .Values.removedDownTo) (int .Values.replicas)) }}
  {{- fail "removedDownTo differs from replicas: it counts for one step, so set it to 0 before the next" }}
{{- end }}
{{- if not (dig "limits" "memory" "" .Values.resources) }}
  {{- fail "set resources.limits.memory: without it the server plans with all memory of the machine" }}
{{- end }}
{{- if and .Values.tls.issuer (not (and .Values.tls.enabled .Values.tls.issuer.name)) }}
  {{- fail "tls.issuer needs a name, and tls.enabled" }}
{{- end }}
{{- if and .Values.tls.extraNames (not .Values.tls.issuer) }}
  {{- fail "tls.extraNames needs tls.issuer: put the names into your own certificate instead" }}
{{- end }}

{{- $store := trimPrefix "file://" .Values.snapshots.store }}
{{- $isSafe := not (hasPrefix "/" $store) }}
{{- range .Values.volumeMounts }}
  {{- $isSafe = or $isSafe (hasPrefix (print (clean .mountPath) "/") (print (clean $store) "/")) }}
{{- end }}
{{- if not $isSafe }}
  {{- fail (print "snapshots.store " $store " would be lost with its node: name a bucket, or a folder of volumeMounts") }}
{{- end }}

{{- $instead := dict "snapshots.store" "snapshots.store" "snapshots.every_s" "snapshots.everySeconds" "cluster.zone" "zones.ofPods"
  "cluster.secret_file" "clusterSecret" "server.tls.certificate" "tls.secret" "server.tls.key" "tls.secret" }}
{{- $fixed := list "server.address" "http.address" "milvus.address" "storage.directory" "cluster.address" "cluster.advertise"
  "cluster.advertise_client" "cluster.join" }}
{{- range $setting := concat (keys $instead) $fixed }}
  {{- $given := $.Values.config }}
  {{- range splitList "." $setting }}{{ $given = get ($given | default dict) . }}{{ end }}
  {{- range $.Values.env }}{{ $given = or $given (eq .name (print "VICINAL_" (upper (replace "." "__" $setting)))) }}{{ end }}
  {{- if $given }}
    {{- $hint := ternary (print ", and use the value " (get $instead $setting)) "" (hasKey $instead $setting) }}
    {{- fail (print "the chart decides " $setting ": remove it from config and env" $hint) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Refuses a step that would harm the running cluster. `helm template` sees none, and refuses nothing. */}}
{{- define "vicinal.validateUpgrade" }}
{{- $name := include "vicinal.name" . }}
{{- $wanted := int .Values.replicas }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $running := int .spec.replicas }}
  {{- if and (lt $wanted $running) (not $.Values.removedDownTo) }}
    {{- /* Any two nodes may be a shard's majority. A claim tells of a pod that an earlier step took.
      Below three, the list for joining changes, which also restarts the pods that stay. */}}
    {{- $earlier := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name $running) }}
    {{- if or (gt (sub $running $wanted) 1) $earlier (lt $wanted 3) }}
      {{- fail (printf "going from %d to %d pods can lose a majority: run `vicinal cluster drain` and `vicinal cluster remove` for %s-%d and all later pods, then set removedDownTo=%d" $running $wanted $name $wanted $wanted) }}
    {{- end }}
  {{- end }}
{{- else }}
  {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
    {{- $isOfRelease := eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name }}
    {{- $isOfChart := eq (dig "annotations" "vicinal/chart" $.Chart.Name .metadata) $.Chart.Name }}
    {{- if and $isOfRelease $isOfChart (eq (first .spec.template.spec.containers).name "vicinal") }}
      {{- fail (printf "the name %s would replace the cluster %s by an empty one: set fullnameOverride=%s" $name .metadata.name .metadata.name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
