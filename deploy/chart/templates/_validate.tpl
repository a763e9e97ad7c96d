{{/* Refuses the wrong values that values.schema.json cannot name or explain. */}}
{{- define "vicinal.validate" }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" .Release.Name) }}
  {{- fail "the release's name must begin with a letter, and have at most 52 letters, digits and dashes" }}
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
