{{- $name := include "vicinal.name" . -}}
# Gives every pod its name.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels: {{ include "vicinal.labels" . }}
spec:
  clusterIP: None
  # A node is ready only once it has found the others.
  publishNotReadyAddresses: true
  selector: {{ include "vicinal.nodes" . }}
  ports:
    - {name: grpc, port: 7878, targetPort: grpc}
    - {name: peers, port: 7880, targetPort: peers}
---
# One address for clients. It leads to the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ include "vicinal.labels" . }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ include "vicinal.nodes" . }}
  ports:
    - {name: grpc, port: 7878, targetPort: grpc}
    - {name: http, port: 7879, targetPort: http}
{{- if .Values.networkPolicy.enabled }}
---
# Only the nodes and the job reach the peer port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{ include "vicinal.labels" . }}
spec:
  podSelector:
    matchLabels: {{ include "vicinal.nodes" . }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7878}, {port: 7880}]
      from:
        - podSelector:
            matchLabels: {{ include "vicinal.labels" . }}
    - ports: [{port: 7878}, {port: 7879}]
      {{- with .Values.networkPolicy.clients }}
      from: {{ toJson . }}
      {{- end }}
{{- end }}
{{- if .Values.tls.issuer }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{ include "vicinal.labels" . }}
spec:
  secretName: {{ include "vicinal.tlsSecret" . }}
  issuerRef: {{ toJson .Values.tls.issuer }}
  privateKey: {algorithm: ECDSA, size: 256}
  dnsNames:
    - {{ $name }}
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - "*.{{ $name }}-peers.{{ .Release.Namespace }}.svc"
    {{- $domain := .Values.tls.clusterDomain | default "cluster.local" }}
    - {{ $name }}.{{ .Release.Namespace }}.svc.{{ $domain }}
    - "*.{{ $name }}-peers.{{ .Release.Namespace }}.svc.{{ $domain }}"
    - {{ $name }}.{{ .Release.Namespace }}
    - localhost
    {{- with .Values.tls.extraNames }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
