{{- $name := include "vicinal.name" . -}}
# Keeps the first admin key, so that it is not lost with the job's pod.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-admin
  labels: {{ include "vicinal.labels" . }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
  {{- with .Values.storage.className }}
  storageClassName: {{ toJson . }}
  {{- end }}
---
# A pod that you start to read that key with `kubectl exec`. So the key never appears in a log.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-admin-key
  labels: {{ include "vicinal.labels" . }}
data:
  pod: |
    apiVersion: v1
    kind: Pod
    metadata:
      name: {{ $name }}-admin-key
      labels:
        app.kubernetes.io/component: key
        {{- include "vicinal.podLabels" . | nindent 8 }}
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      {{- include "vicinal.adminPod" . | nindent 6 }}
      containers:
        - name: key
          {{- include "vicinal.adminContainer" . | nindent 10 }}
          command: [sleep, "900"]
          volumeMounts:
            - {name: admin, mountPath: /admin, readOnly: true}
      volumes:
        - name: admin
          persistentVolumeClaim: {claimName: {{ $name }}-admin}
{{- if .Values.init }}
---
# Founds the cluster and writes the first admin key. Later runs change nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "vicinal.job" . }}
  labels: {{ include "vicinal.labels" . }}
  # Otherwise Argo CD and Flux would miss the job once it is deleted, and start it again and again.
  annotations:
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
    helm.toolkit.fluxcd.io/driftDetection: disabled
spec:
  backoffLimit: 20
  # A job cannot be changed, so a finished one would be in the way of the next `kubectl apply`.
  # But Helm must find it for as long as it waits for the nodes.
  ttlSecondsAfterFinished: {{ (.Values.job).keepSeconds | default 900 | int }}
  template:
    metadata:
      labels:
        app.kubernetes.io/component: init
        {{- include "vicinal.podLabels" . | nindent 8 }}
      {{- with (.Values.job).podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      restartPolicy: OnFailure
      {{- include "vicinal.adminPod" . | nindent 6 }}
      initContainers:
        - name: init
          {{- include "vicinal.adminContainer" . | nindent 10 }}
          args:
            - cluster
            - init
            - --address={{ $name }}-0.{{ $name }}-peers:7878
            - --secret-file=/etc/vicinal-secret/cluster
            - --key-out=/admin/admin.key
          volumeMounts:
            - {name: admin, mountPath: /admin}
            - {name: secret, mountPath: /etc/vicinal-secret, readOnly: true}
      # Ends at once, unless job.keySeconds keeps it for `kubectl exec`.
      containers:
        - name: key
          {{- include "vicinal.adminContainer" . | nindent 10 }}
          command: [sleep, "{{ int (.Values.job).keySeconds }}"]
          volumeMounts:
            - {name: admin, mountPath: /admin, readOnly: true}
      volumes:
        - name: admin
          persistentVolumeClaim: {claimName: {{ $name }}-admin}
        - name: secret
          secret: {secretName: {{ .Values.clusterSecret | default $name }}, defaultMode: 288} # 0440
{{- end }}
