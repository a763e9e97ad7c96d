# A cluster of three nodes on Kubernetes. docs/deploying.md explains it.
#
# Push the image to your registry and put its name in place of `image: vicinal`. Then:
#
#   vicinal cluster secret | kubectl create secret generic vicinal --from-file=cluster=/dev/stdin
#   kubectl apply -f deploy/kubernetes.yaml
#   kubectl exec job/vicinal-init -c key -- cat /admin/admin.key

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
      labels: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: node}
    spec:
      # A stop hands over leaderships for at most 2 s, and finishes requests for at most 30 s.
      terminationGracePeriodSeconds: 45
      # Otherwise the services above become variables that begin with VICINAL_, as settings do.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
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
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: VICINAL_CLUSTER__ADDRESS
              value: 0.0.0.0:7880
            # Other nodes use this name, and clients are told it with the port of gRPC.
            - name: VICINAL_CLUSTER__ADVERTISE
              value: $(POD).vicinal-peers.$(NAMESPACE).svc:7880
            # Later pods join through these three, so the list stays when you scale up.
            - name: VICINAL_CLUSTER__JOIN
              value: vicinal-0.vicinal-peers:7880,vicinal-1.vicinal-peers:7880,vicinal-2.vicinal-peers:7880
            - name: VICINAL_CLUSTER__SECRET_FILE
              value: /etc/vicinal-secret/cluster
            # A pod that hears from no leader counts as ready after this time. It must outlast a stale
            # DNS entry, which can live for 30 s.
            - name: VICINAL_CLUSTER__READY_WAIT_S
              value: "90"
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
            requests: {cpu: "1", memory: 4Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /etc/vicinal-secret, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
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
# Keeps the first admin key, so that it is not lost with the job's pod.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: vicinal-admin
  labels: {app.kubernetes.io/name: vicinal}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
---
# Founds the cluster and writes the first admin key. Later runs change nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: vicinal-init
  labels: {app.kubernetes.io/name: vicinal}
spec:
  backoffLimit: 20
  # A job cannot be changed, so a finished one would be in the way of the next `kubectl apply`.
  ttlSecondsAfterFinished: 60
  template:
    metadata:
      labels: {app.kubernetes.io/name: vicinal, app.kubernetes.io/component: init}
    spec:
      restartPolicy: OnFailure
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: init
          image: vicinal
          imagePullPolicy: IfNotPresent
          args:
            - cluster
            - init
            - --address=vicinal-0.vicinal-peers:7878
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
          image: vicinal
          imagePullPolicy: IfNotPresent
          command: [sleep, "900"]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: admin, mountPath: /admin, readOnly: true}
      volumes:
        - name: admin
          persistentVolumeClaim: {claimName: vicinal-admin}
        - name: secret
          secret: {secretName: vicinal, defaultMode: 288} # 0440
