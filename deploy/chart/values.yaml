# docs/kubernetes.md explains these values. NAME is the name of the release, unless the next two change it.
nameOverride: "" # NAME becomes RELEASE-nameOverride. Set it in a parent chart, before the first install.
fullnameOverride: "" # NAME becomes this.
# A parent chart may also set `enabled`, for its `condition`.
image: vicinal
imagePullPolicy: IfNotPresent
imagePullSecrets: []
replicas: 3
removedDownTo: 0 # Set it to a lower `replicas` once you have removed the other nodes from the cluster.
resources: # The server takes its memory budget from the limit.
  requests: {cpu: "1"} # Kubernetes then requests as much memory as the limit has.
  limits: {memory: 4Gi}
storage: # The class cannot be changed later. For the size, see "Grow the disks" in the manual.
  size: 20Gi
  className: ""
config: {} # Settings of the server, as in its configuration file. Its `models` are downloaded into each pod's volume.
clusterSecret: "" # The Secret with the entry `cluster`. Empty: NAME.
init: true # Whether to run the job that founds the cluster.
stopPauseSeconds: 10 # How long a pod serves on while the Service drops it.
openShift: false # Whether the platform chooses the volumes' group. Otherwise it is 10001.

job: # The job that founds the cluster.
  resources: {} # Empty: 250m of CPU and 256Mi, as requests and limits.
  podAnnotations: {} # Such as those that keep a sidecar out, with which the job would never end.
  keySeconds: 0 # How long its container `key` stays for `kubectl exec`.
  keepSeconds: 900 # How long the finished job stays. Keep it above Helm's --timeout.

tls:
  enabled: true
  secret: "" # The Secret with tls.crt, tls.key and ca.crt. Empty: NAME-tls.
  issuer: {} # An issuerRef of cert-manager, which then makes that Secret.
  clusterDomain: cluster.local # The end of the full DNS names in that certificate.
  extraNames: [] # More DNS names for the certificate of cert-manager.

snapshots:
  store: "" # A bucket such as s3://bucket/prefix, or a folder of volumeMounts.
  secret: "" # The Secret with the bucket's variables. Empty: NAME-snapshots, if it exists.
  everySeconds: 3600 # How often a backup is taken, if there is a store. 0: never.

zones:
  required: false # Whether a pod rather waits than makes the zones uneven.
  ofPods: [] # The zones of pod 0, 1 and so on, where Kubernetes does not tell the pods.

networkPolicy:
  enabled: true
  clients: [] # Who may reach gRPC and HTTP, as `from` of a NetworkPolicy. Empty: everybody.

prometheus:
  enabled: false # It needs the Prometheus Operator.
  secret: "" # The Secret with the entry `key`, which may read `*`. Empty: NAME-metrics.
  labels: {} # The labels by which your Prometheus selects monitors and rules.

# These have the form that Kubernetes gives them.
service: {type: ClusterIP, annotations: {}}
serviceAccountName: ""
podAnnotations: {}
env: []
volumes: []
volumeMounts: []
affinity: {} # A podAntiAffinity replaces the chart's own. The job gets only the nodeAffinity.
# The job gets these too.
podLabels: {}
podSecurityContext: {} # It is merged into the chart's own.
priorityClassName: ""
nodeSelector: {}
tolerations: []
