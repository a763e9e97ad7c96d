# docs/kubernetes.md explains these values. NAME is the name of the release.
image: vicinal
imagePullPolicy: IfNotPresent
imagePullSecrets: []
replicas: 3
resources: # The server takes its memory budget from the limit.
  requests: {cpu: "1"} # Kubernetes then requests as much memory as the limit has.
  limits: {memory: 4Gi}
storage: # Neither can be changed later.
  size: 20Gi
  className: ""
config: {} # Settings of the server, as in its configuration file.
clusterSecret: "" # The Secret with the entry `cluster`. Empty: NAME.
init: true # Whether to run the job that founds the cluster.
stopPauseSeconds: 10 # How long a pod serves on while the Service drops it.

tls:
  enabled: true
  secret: "" # The Secret with tls.crt, tls.key and ca.crt. Empty: NAME-tls.
  issuer: {} # An issuerRef of cert-manager, which then makes that Secret.
  extraNames: [] # More DNS names for the certificate of cert-manager.

snapshots:
  store: "" # A bucket such as s3://bucket/prefix, or a folder of volumeMounts.
  secret: "" # The Secret with the bucket's variables. Empty: NAME-snapshots, if it exists.
  everySeconds: 3600 # How often the first pod takes a backup, if there is a store. 0: never.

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

# These have the form that Kubernetes gives them. The job gets only the last two.
service: {type: ClusterIP, annotations: {}}
serviceAccountName: ""
podAnnotations: {}
env: []
volumes: []
volumeMounts: []
nodeSelector: {}
tolerations: []
