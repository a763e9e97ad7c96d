# Values for check_chart.py.
right:
  default: {}
  least: {replicas: 1, init: false, tls: {enabled: false}, networkPolicy: {enabled: false}, prometheus: {enabled: true}}
  most:
    image: registry.example.com:5000/db:1
    imagePullSecrets: [{name: registry}]
    replicas: 5
    storage: {size: 1Ti, className: fast}
    config: {server: {shutdown_grace_ms: 120000}, history: {bytes: 10737418240}}
    clusterSecret: shared
    tls: {secret: issued, issuer: {name: ca, kind: ClusterIssuer}, extraNames: [db.example.com]}
    snapshots: {store: "s3://bucket/prefix", secret: bucket, everySeconds: 2592000}
    zones: {required: true}
    networkPolicy: {clients: [{namespaceSelector: {matchLabels: {team: shop}}}]}
    prometheus: {enabled: true, secret: reader, labels: {release: monitoring}}
    service: {type: LoadBalancer, annotations: {internal: "true"}}
    serviceAccountName: backups
    podAnnotations: {team: shop}
    env: [{name: AWS_REGION, value: eu-west-1}]
    nodeSelector: {disk: ssd}
    tolerations: [{key: database, operator: Exists}]
    openShift: true
    podLabels: {azure.workload.identity/use: "true"}
    podSecurityContext: {runAsUser: 1000650000}
    priorityClassName: database
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]}
    job: {resources: {limits: {memory: 1Gi}}, podAnnotations: {linkerd.io/inject: disabled}, keySeconds: 900, keepSeconds: 2592000}
  servers:
    stopPauseSeconds: 1
    config: {metrics: {open_on_loopback: false}}
    snapshots: {store: /backups, everySeconds: 2}
    zones: {ofPods: [given]}
    prometheus: {enabled: true}
    volumes: [{name: backups, persistentVolumeClaim: {claimName: backups}}]
    volumeMounts: [{name: backups, mountPath: /backups}]

# Each stands under a pattern for its refusal.
wrong:
  replicaCount.*not allowed: {replicaCount: 3}
  replicas.*64: {replicas: 65}
  removedDownTo differs: {removedDownTo: 1}
  remove it from podLabels: {podLabels: {app.kubernetes.io/name: shop}}
  must begin with a letter: {fullnameOverride: 1st}
  condition. vicinal.enabled: {enabled: false}
  storage.size: {storage: {size: 20GB}}
  snapshots.store.*s3: {snapshots: {store: bucket}}
  zones.ofPods: {zones: {ofPods: [a b]}}
  would be lost with its node: {snapshots: {store: "file:///data/backups"}}
  set resources.limits.memory: {resources: {limits: {memory: ""}}}
  tls.issuer needs: {tls: {enabled: false, issuer: {name: ca}}}
  tls.extraNames needs: {tls: {extraNames: [db.example.com]}}
  use the value snapshots.everySeconds: {config: {snapshots: {every_s: 60}}}
  the chart decides server.address: {env: [{name: VICINAL_SERVER__ADDRESS, value: "0.0.0.0:1"}]}
  no client certificate: {prometheus: {enabled: true}, config: {server: {tls: {clients: required}}}}

# Kubernetes refuses a change of these fields in a StatefulSet that exists.
fixed:
  serviceName: vicinal-peers
  podManagementPolicy: Parallel
  selector: {matchLabels: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: node}}
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}}]
