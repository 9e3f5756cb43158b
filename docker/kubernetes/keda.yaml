# Workers for the queue "mail", as many as it needs, with KEDA 2.18 or later. Apply it in the namespace of fila.yaml.
# docs/operate/autoscaling.md, "Scale workers with KEDA", says what to change. make-secrets.sh creates the Secrets.
# The marks "TLS" are for without-tls.sed.

# Without `replicas`: KEDA sets them.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: mail-worker
spec:
  selector:
    matchLabels: {app: mail-worker}
  template:
    metadata:
      labels: {app: mail-worker}
    spec:
      # Kubernetes stops busy workers too. This and --grace must cover your longest task.
      terminationGracePeriodSeconds: 310
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: worker
          image: fila
          # Put your program in place of `cat`, or use a worker of your own.
          command: [fila, work, --queue, mail, --count, "0", --parallel, "4", --grace, 300s, --exec, cat]
          env:
            - {name: FILA_SERVERS, value: "fila:50051"}
            - {name: FILA_CLIENT_TLS_CA, value: /etc/fila/ca.pem}  # TLS
            - {name: FILA_CLIENT_TOKEN_FILE, value: /etc/fila/token}  # TLS
          volumeMounts: [{name: fila, mountPath: /etc/fila, readOnly: true}]  # TLS
          resources:
            requests: {cpu: 100m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
      volumes: [{name: fila, secret: {secretName: fila-app, defaultMode: 0440}}]  # TLS
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: mail-worker
spec:
  scaleTargetRef: {name: mail-worker}
  minReplicaCount: 0
  maxReplicaCount: 20
  # Seconds until a task starts the first worker, and without any demand until the last one stops.
  pollingInterval: 5
  cooldownPeriod: 300
  triggers:
    - type: metrics-api
      # The number of workers is demand / targetValue, rounded up.
      metricType: AverageValue
      metadata:
        # KEDA calls from its own namespace, so replace "default" with Fila's.
        url: https://fila.default.svc:8080/v1/queues/mail
        valueLocation: demand
        # Tasks that one worker runs at a time.
        targetValue: "4"
        authModes: bearer,tls  # TLS
      authenticationRef: {name: fila}  # TLS
---
# KEDA uses a CA only together with a client certificate. The token decides what it can do.
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: fila
spec:
  secretTargetRef:
    - {parameter: token, name: fila-keda, key: token}
    - {parameter: ca, name: fila-keda, key: ca.pem}
    - {parameter: cert, name: fila-keda, key: client-keda.pem}
    - {parameter: key, name: fila-keda, key: client-keda.key}
---
# fila.yaml keeps other namespaces out. This lets in KEDA's operator, from the namespace "keda".
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: fila-keda
spec:
  podSelector:
    matchLabels: {app: fila}
  policyTypes: [Ingress]
  ingress:
    - from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: keda}
          podSelector:
            matchLabels: {app: keda-operator}
      ports:
        - {port: 8080}
