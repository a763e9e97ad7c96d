{{- $name := include "vicinal.name" . -}}
{{- include "vicinal.validate" . -}}
{{- if .Release.IsUpgrade }}{{ include "vicinal.validateUpgrade" . }}{{ end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{ include "vicinal.labels" . }}
data:
  vicinal.yaml: | {{- include "vicinal.config" . | nindent 4 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "vicinal.labels" . }}
  annotations: {vicinal/chart: {{ .Chart.Name }}} # Tells two clusters of one release apart.
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # The first pod cannot become ready without the others.
  podManagementPolicy: Parallel
  # A pause between the pods of a rolling update. Kubernetes before 1.34 ignores it for parallel pods,
  # so the guard is the readiness probe.
  minReadySeconds: 30
  selector:
    matchLabels: {{ include "vicinal.nodes" . }}
  template:
    metadata:
      labels:
        app.kubernetes.io/component: node
        {{- include "vicinal.podLabels" . | nindent 8 }}
      annotations:
        # A server reads its settings only at the start, so a change must replace the pods.
        checksum/config: {{ include "vicinal.config" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      # The pause, server.shutdown_grace_ms for requests, and 15 s to hand over and close.
      {{- $requests := div (dig "server" "shutdown_grace_ms" 30000 .Values.config) 1000 }}
      terminationGracePeriodSeconds: {{ add .Values.stopPauseSeconds $requests 15 }}
      {{- include "vicinal.pod" . | nindent 6 }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ toJson . }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" .Values.zones.required }}
          labelSelector:
            matchLabels: {{ include "vicinal.nodes" . }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{ include "vicinal.nodes" . }}
        {{- end }}
      containers:
        - name: vicinal
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          # All pods of a StatefulSet get the same variables, but only two get the schedule of backups.
          # One stands in for the other. Several stand-ins would all begin at the same moment.
          command:
            - sh
            - -c
            - |
              if [ "${POD##*-}" -lt 2 ] && [ -n "$VICINAL_SNAPSHOTS__STORE" ]; then
                export VICINAL_SNAPSHOTS__EVERY_S={{ int .Values.snapshots.everySeconds }}
              fi
              {{- range $number, $zone := .Values.zones.ofPods }}
              [ "$POD" != {{ $name }}-{{ $number }} ] || export VICINAL_CLUSTER__ZONE={{ $zone }}
              {{- end }}
              exec vicinal "$@"
            - vicinal
          args: [serve, -c, /etc/vicinal/vicinal.yaml]
          envFrom:
            - secretRef:
                name: {{ .Values.snapshots.secret | default (print $name "-snapshots") }}
                optional: {{ empty .Values.snapshots.secret }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: VICINAL_CLUSTER__ADDRESS
              value: 0.0.0.0:7880
            - name: VICINAL_CLUSTER__ADVERTISE
              value: $(POD).{{ $name }}-peers.$(NAMESPACE).svc:7880
            - name: VICINAL_CLUSTER__ADVERTISE_CLIENT
              value: $(POD).{{ $name }}-peers.$(NAMESPACE).svc:7878
            # Later pods join through the first three, so the list stays when you scale up.
            - name: VICINAL_CLUSTER__JOIN
              value: {{ include "vicinal.join" . }}
            - name: VICINAL_CLUSTER__SECRET_FILE
              value: /etc/vicinal-secret/cluster
            # Kubernetes copies this label from the machine since 1.35. Without it the zone is empty.
            - name: VICINAL_CLUSTER__ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- with .Values.snapshots.store }}
            - name: VICINAL_SNAPSHOTS__STORE
              value: {{ quote . }}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: grpc, containerPort: 7878}
            - {name: http, containerPort: 7879}
            - {name: peers, containerPort: 7880}
          # This is answered while the node waits for others and while it replays its log.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A node is ready once it has caught up. It leaves the Service while it reaches no majority.
          readinessProbe:
            httpGet: {path: "/readyz?writes", port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          # The server takes its memory budget from the limit.
          resources: {{- toYaml .Values.resources | nindent 12 }}
          # SIGTERM closes the ports, so the Service must have dropped the pod before it.
          lifecycle:
            preStop: {exec: {command: [sleep, "{{ .Values.stopPauseSeconds }}"]}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/vicinal, readOnly: true}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /etc/vicinal-tls, readOnly: true}
            {{- end }}
            - {name: secret, mountPath: /etc/vicinal-secret, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "vicinal.tlsSecret" . }}, defaultMode: 288}
        {{- end }}
        - name: secret
          secret: {secretName: {{ .Values.clusterSecret | default $name }}, defaultMode: 288} # 0440
        - name: tmp
          emptyDir: {}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: {{ .Values.storage.size }}}
        {{- with .Values.storage.className }}
        storageClassName: {{ toJson . }}
        {{- end }}
---
# Three replicas of a shard can do without one.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{ include "vicinal.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "vicinal.nodes" . }}
