# Keeps the first admin key, so that it is not lost with the job's pod.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Release.Name }}-admin
  labels: {{ include "vicinal.labels" . }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
  {{- with .Values.storage.className }}
  storageClassName: {{ toJson . }}
  {{- end }}
{{- if .Values.init }}
---
# Founds the cluster and writes the first admin key. Later runs change nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "vicinal.job" . }}
  labels: {{ include "vicinal.labels" . }}
spec:
  backoffLimit: 20
  # A job cannot be changed, so a finished one would be in the way of the next `kubectl apply`.
  ttlSecondsAfterFinished: 60
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ .Release.Name }}, app.kubernetes.io/component: init}
    spec:
      restartPolicy: OnFailure
      {{- include "vicinal.pod" . | nindent 6 }}
      initContainers:
        - name: init
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          args:
            - cluster
            - init
            - --address={{ .Release.Name }}-0.{{ .Release.Name }}-peers:7878
            - --secret-file=/etc/vicinal-secret/cluster
            - --key-out=/admin/admin.key
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: admin, mountPath: /admin}
            - {name: secret, mountPath: /etc/vicinal-secret, readOnly: true}
      # Stays for 15 minutes, so that you can read the key. The key never appears in a log.
      containers:
        - name: key
          image: {{ .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [sleep, "900"]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: admin, mountPath: /admin, readOnly: true}
      volumes:
        - name: admin
          persistentVolumeClaim: {claimName: {{ .Release.Name }}-admin}
        - name: secret
          secret: {secretName: {{ .Values.clusterSecret | default .Release.Name }}, defaultMode: 288} # 0440
{{- end }}
