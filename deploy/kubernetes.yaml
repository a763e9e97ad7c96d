# Made from deploy/chart by `make kubernetes`. docs/kubernetes.md shows the Secrets that it needs.
---
# Only the nodes and the job reach the peer port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: vicinal
  labels: {app.kubernetes.io/name: vicinal}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: node}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7878}, {port: 7880}]
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: vicinal}
    - ports: [{port: 7878}, {port: 7879}]
---
# Three replicas of a shard can do without one.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: vicinal
  labels: {app.kubernetes.io/name: vicinal}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: node}
---
# A pod that you start to read that key with `kubectl exec`. So the key never appears in a log.
apiVersion: v1
kind: ConfigMap
metadata:
  name: vicinal-admin-key
  labels: {app.kubernetes.io/name: vicinal}
data:
  pod: |
    apiVersion: v1
    kind: Pod
    metadata:
      name: vicinal-admin-key
      labels:
        app.kubernetes.io/component: key
        app.kubernetes.io/name: vicinal
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      # Otherwise the services become variables that begin with VICINAL_, as settings do.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: key
          image: vicinal
          imagePullPolicy: IfNotPresent
          resources: {"limits":{"cpu":"250m","memory":"256Mi"},"requests":{"cpu":"250m","memory":"256Mi"}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command: [sleep, "900"]
          volumeMounts:
            - {name: admin, mountPath: /admin, readOnly: true}
      volumes:
        - name: admin
          persistentVolumeClaim: {claimName: vicinal-admin}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: vicinal
  labels: {app.kubernetes.io/name: vicinal}
data:
  vicinal.yaml: |
    cluster:
      ready_wait_s: 90
    server:
      tls:
        certificate: /etc/vicinal-tls/tls.crt
        key: /etc/vicinal-tls/tls.key
---
# Keeps the first admin key, so that it is not lost with the job's pod.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: vicinal-admin
  labels: {app.kubernetes.io/name: vicinal}
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
---
# Gives every pod its name.
apiVersion: v1
kind: Service
metadata:
  name: vicinal-peers
  labels: {app.kubernetes.io/name: vicinal}
spec:
  clusterIP: None
  # A node is ready only once it has found the others.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: node}
  ports:
    - {name: grpc, port: 7878, targetPort: grpc}
    - {name: peers, port: 7880, targetPort: peers}
---
# One address for clients. It leads to the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: vicinal
  labels: {app.kubernetes.io/name: vicinal}
spec:
  type: ClusterIP
  selector: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: node}
  ports:
    - {name: grpc, port: 7878, targetPort: grpc}
    - {name: http, port: 7879, targetPort: http}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: vicinal
  labels: {app.kubernetes.io/name: vicinal}
  annotations: {vicinal/chart: vicinal} # Tells two clusters of one release apart.
spec:
  serviceName: vicinal-peers
  replicas: 3
  # The first pod cannot become ready without the others.
  podManagementPolicy: Parallel
  # A pause between the pods of a rolling update. Kubernetes before 1.34 ignores it for parallel pods,
  # so the guard is the readiness probe.
  minReadySeconds: 30
  selector:
    matchLabels: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: node}
  template:
    metadata:
      labels:
        app.kubernetes.io/component: node
        app.kubernetes.io/name: vicinal
      annotations:
        # A server reads its settings only at the start, so a change must replace the pods.
        checksum/config: "21bcbfac85542cf808e46c9f1ab8f3ecd814107cb1adad615516bd6a9cd4f998"
    spec:
      # The pause, server.shutdown_grace_ms for requests, and 15 s to hand over and close.
      terminationGracePeriodSeconds: 55
      # Otherwise the services become variables that begin with VICINAL_, as settings do.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: node}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: node}
      containers:
        - name: vicinal
          image: vicinal
          imagePullPolicy: IfNotPresent
          # All pods of a StatefulSet get the same variables, but only two get the schedule of backups.
          # One stands in for the other. Several stand-ins would all begin at the same moment.
          command:
            - sh
            - -c
            - |
              if [ "${POD##*-}" -lt 2 ] && [ -n "$VICINAL_SNAPSHOTS__STORE" ]; then
                export VICINAL_SNAPSHOTS__EVERY_S=3600
              fi
              exec vicinal "$@"
            - vicinal
          args: [serve, -c, /etc/vicinal/vicinal.yaml]
          envFrom:
            - secretRef:
                name: vicinal-snapshots
                optional: true
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: VICINAL_CLUSTER__ADDRESS
              value: 0.0.0.0:7880
            - name: VICINAL_CLUSTER__ADVERTISE
              value: $(POD).vicinal-peers.$(NAMESPACE).svc:7880
            - name: VICINAL_CLUSTER__ADVERTISE_CLIENT
              value: $(POD).vicinal-peers.$(NAMESPACE).svc:7878
            # Later pods join through the first three, so the list stays when you scale up.
            - name: VICINAL_CLUSTER__JOIN
              value: vicinal-0.vicinal-peers:7880,vicinal-1.vicinal-peers:7880,vicinal-2.vicinal-peers:7880
            - name: VICINAL_CLUSTER__SECRET_FILE
              value: /etc/vicinal-secret/cluster
            # Kubernetes copies this label from the machine since 1.35. Without it the zone is empty.
            - name: VICINAL_CLUSTER__ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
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
          resources:
            limits:
              memory: 4Gi
            requests:
              cpu: "1"
          # SIGTERM closes the ports, so the Service must have dropped the pod before it.
          lifecycle:
            preStop: {exec: {command: [sleep, "10"]}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/vicinal, readOnly: true}
            - {name: tls, mountPath: /etc/vicinal-tls, readOnly: true}
            - {name: secret, mountPath: /etc/vicinal-secret, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: vicinal}
        - name: tls
          secret: {secretName: vicinal-tls, defaultMode: 288}
        - name: secret
          secret: {secretName: vicinal, defaultMode: 288} # 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
# Founds the cluster and writes the first admin key. Later runs change nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: vicinal-init
  labels: {app.kubernetes.io/name: vicinal}
  # Otherwise Argo CD and Flux would miss the job once it is deleted, and start it again and again.
  annotations:
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
    helm.toolkit.fluxcd.io/driftDetection: disabled
spec:
  backoffLimit: 20
  # A job cannot be changed, so a finished one would be in the way of the next `kubectl apply`.
  # But Helm must find it for as long as it waits for the nodes.
  ttlSecondsAfterFinished: 900
  template:
    metadata:
      labels:
        app.kubernetes.io/component: init
        app.kubernetes.io/name: vicinal
    spec:
      restartPolicy: OnFailure
      # Otherwise the services become variables that begin with VICINAL_, as settings do.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      initContainers:
        - name: init
          image: vicinal
          imagePullPolicy: IfNotPresent
          resources: {"limits":{"cpu":"250m","memory":"256Mi"},"requests":{"cpu":"250m","memory":"256Mi"}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args:
            - cluster
            - init
            - --address=vicinal-0.vicinal-peers:7878
            - --secret-file=/etc/vicinal-secret/cluster
            - --key-out=/admin/admin.key
          volumeMounts:
            - {name: admin, mountPath: /admin}
            - {name: secret, mountPath: /etc/vicinal-secret, readOnly: true}
      # Ends at once, unless job.keySeconds keeps it for `kubectl exec`.
      containers:
        - name: key
          image: vicinal
          imagePullPolicy: IfNotPresent
          resources: {"limits":{"cpu":"250m","memory":"256Mi"},"requests":{"cpu":"250m","memory":"256Mi"}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          command: [sleep, "0"]
          volumeMounts:
            - {name: admin, mountPath: /admin, readOnly: true}
      volumes:
        - name: admin
          persistentVolumeClaim: {claimName: vicinal-admin}
        - name: secret
          secret: {secretName: vicinal, defaultMode: 288} # 0440
