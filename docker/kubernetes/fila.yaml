# Three nodes of Fila in Kubernetes 1.28 or later. docker/kubernetes/README.md explains how to run them.
#
# Run make-secrets.sh first. Clients connect to fila:50051 with the Secret fila-app, and
# `kubectl exec fila-1 -- fila status` shows the cluster. The marks "TLS" and "without TLS" are for without-tls.sed.

# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: fila
  labels: {app: fila}
spec:
  selector: {app: fila}
  ports:
    - {name: grpc, port: 50051, appProtocol: https}  # TLS
    - {name: http, port: 8080, appProtocol: https}  # TLS
    # without TLS: - {name: grpc, port: 50051, appProtocol: kubernetes.io/h2c}
    # without TLS: - {name: http, port: 8080}
---
# For the nodes: a name for each, which they need before they are ready, and while they join.
apiVersion: v1
kind: Service
metadata:
  name: fila-nodes
  labels: {app: fila}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: fila}
  ports:
    - {name: grpc, port: 50051, appProtocol: https}  # TLS
    - {name: http, port: 8080, appProtocol: https}  # TLS
    # without TLS: - {name: grpc, port: 50051}
    # without TLS: - {name: http, port: 8080}
---
# Only the pods of this namespace can connect, if the network plugin supports it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: fila
  labels: {app: fila}
spec:
  podSelector:
    matchLabels: {app: fila}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {}
---
# The cluster needs two of its three nodes, so only one can be moved at a time. That is safe for five too.
# Not minAvailable: it would have to change with the number of nodes.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: fila
  labels: {app: fila}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: fila}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: fila
  labels: {app: fila}
spec:
  serviceName: fila-nodes
  # This alone does not change who votes: see "Add nodes" and "Remove nodes" in README.md.
  replicas: 3
  # Pod fila-2 is node 2: ids start at 1.
  ordinals: {start: 1}
  # A node is ready when there is a leader, which takes two nodes. One at a time, the first would wait forever.
  podManagementPolicy: Parallel
  # roll-out.sh replaces the pods. A RollingUpdate would stop one while another is down, and lose the majority.
  # The null lets `kubectl apply` change a set that has that strategy.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector:
    matchLabels: {app: fila}
  template:
    metadata:
      labels: {app: fila}
      # without TLS: annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080"}
    spec:
      # After FILA_STOP_DELAY, a node gives calls another 5 s, and then closes its store.
      terminationGracePeriodSeconds: 20
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Two nodes on one machine would be lost together, and with them the majority.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: fila}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: filad
          image: fila
          ports:
            - {name: grpc, containerPort: 50051}
            - {name: http, containerPort: 8080}
          # Each setting of docs/reference/settings.md has a variable.
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: FILA_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: FILA_PEERS
              value: "fila-1.fila-nodes.$(NAMESPACE).svc:50051:1,\
                fila-2.fila-nodes.$(NAMESPACE).svc:50051:2,\
                fila-3.fila-nodes.$(NAMESPACE).svc:50051:3"
            # Clients reach a node at its address in FILA_PEERS, not at the image's default.
            - {name: FILA_ADVERTISE, value: ""}
            - {name: FILA_HTTP_PORT, value: "8080"}
            - {name: FILA_JSON_PORT, value: "0"}
            - {name: FILA_TLS_CERT, value: "/etc/fila/node-$(FILA_ID).pem"}  # TLS
            - {name: FILA_TLS_KEY, value: "/etc/fila/node-$(FILA_ID).key"}  # TLS
            - {name: FILA_PEER_TLS_CERT, value: "/etc/fila/node-$(FILA_ID).pem"}  # TLS
            - {name: FILA_PEER_TLS_KEY, value: "/etc/fila/node-$(FILA_ID).key"}  # TLS
            - {name: FILA_PEER_TLS_CA, value: /etc/fila/ca.pem}  # TLS
            - {name: FILA_AUTH_FILE, value: /etc/fila/auth.toml}  # TLS
            # without TLS: - {name: FILA_ALLOW_INSECURE_BIND, value: "true"}
            # The service still sends calls for a moment after a pod is deleted, and it moves no open connection.
            - {name: FILA_STOP_DELAY, value: 5s}
            # For the command: kubectl exec fila-1 -- fila status. The service has no pods while none is ready.
            - {name: FILA_SERVERS, value: "127.0.0.1:50051"}
            - {name: FILA_CLIENT_TLS_CA, value: /etc/fila/ca.pem}  # TLS
            - {name: FILA_CLIENT_TOKEN_FILE, value: /etc/fila/ops.token}  # TLS
          # Not gRPC, because kubelet's gRPC probes can't use TLS. These paths need no token.
          # Reading a long journal can take minutes.
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 900
          # Fails only if the node hangs. One without a leader is alive: to restart it would not help.
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            timeoutSeconds: 5
          # Outlasts an election, but drops a node without a leader before it sends its callers away, after 4 s.
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 1
            failureThreshold: 3
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 3Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/fila}
            - {name: secrets, mountPath: /etc/fila, readOnly: true}  # TLS
      volumes: [{name: secrets, secret: {secretName: fila-nodes, defaultMode: 0440}}]  # TLS
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        # Not ReadWriteOncePod: with it, many drivers ignore fsGroup, and the node can't write.
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
