# Three nodes in containers, with `docker compose up -d --wait`. docker/README.md tells how to run them.
#
#   clients on this machine    127.0.0.1:50051-50053 (gRPC), 127.0.0.1:8000-8002 (legacy JSON lines),
#                              127.0.0.1:8080-8082 (HTTP: the web page, the HTTP API, /metrics)
#   clients on the network     node1:50051,node2:50052,node3:50053 (gRPC), node1:8000 … node3:8002 (legacy JSON lines)
#
# A port has the same number inside and outside, so that an address means one node to all who can reach it. Settings of every
# node are in docker/node.yml.

x-network: &network
  # Without TLS: the network is the nodes' own, and the ports are published on this machine's loopback only.
  FILA_ALLOW_INSECURE_BIND: "true"
  # For the command: `docker compose exec node1 fila status`.
  FILA_SERVERS: node1:50051,node2:50052,node3:50053

x-image: &image
  image: {condition: service_completed_successfully}

services:
  # Builds the image, if it is missing, before any other service needs it.
  image:
    extends: {file: docker/node.yml, service: image}

  # The nodes start together; each looks for the others by itself.
  node1:
    extends: {file: docker/node.yml, service: node}
    depends_on: *image
    networks: [cluster]
    environment:
      <<: *network
      FILA_ID: 1
      FILA_PEERS: node2:50052:2,node3:50053:3
      FILA_PORT: 50051
      FILA_JSON_PORT: 8000
      FILA_HTTP_PORT: 8080
      FILA_ADVERTISE: 127.0.0.1:${FILA_NODE1_PORT:-50051}
      FILA_HTTP_ADVERTISE: 127.0.0.1:${FILA_NODE1_HTTP_PORT:-8080}
    ports:
      - 127.0.0.1:${FILA_NODE1_PORT:-50051}:50051
      - 127.0.0.1:${FILA_NODE1_JSON_PORT:-8000}:8000
      - 127.0.0.1:${FILA_NODE1_HTTP_PORT:-8080}:8080
    volumes: ["node1:/var/lib/fila"]

  node2:
    extends: {file: docker/node.yml, service: node}
    depends_on: *image
    networks: [cluster]
    environment:
      <<: *network
      FILA_ID: 2
      FILA_PEERS: node1:50051:1,node3:50053:3
      FILA_PORT: 50052
      FILA_JSON_PORT: 8001
      FILA_HTTP_PORT: 8081
      FILA_ADVERTISE: 127.0.0.1:${FILA_NODE2_PORT:-50052}
      FILA_HTTP_ADVERTISE: 127.0.0.1:${FILA_NODE2_HTTP_PORT:-8081}
    ports:
      - 127.0.0.1:${FILA_NODE2_PORT:-50052}:50052
      - 127.0.0.1:${FILA_NODE2_JSON_PORT:-8001}:8001
      - 127.0.0.1:${FILA_NODE2_HTTP_PORT:-8081}:8081
    volumes: ["node2:/var/lib/fila"]

  node3:
    extends: {file: docker/node.yml, service: node}
    depends_on: *image
    networks: [cluster]
    environment:
      <<: *network
      FILA_ID: 3
      FILA_PEERS: node1:50051:1,node2:50052:2
      FILA_PORT: 50053
      FILA_JSON_PORT: 8002
      FILA_HTTP_PORT: 8082
      FILA_ADVERTISE: 127.0.0.1:${FILA_NODE3_PORT:-50053}
      FILA_HTTP_ADVERTISE: 127.0.0.1:${FILA_NODE3_HTTP_PORT:-8082}
    ports:
      - 127.0.0.1:${FILA_NODE3_PORT:-50053}:50053
      - 127.0.0.1:${FILA_NODE3_JSON_PORT:-8002}:8002
      - 127.0.0.1:${FILA_NODE3_HTTP_PORT:-8082}:8082
    volumes: ["node3:/var/lib/fila"]

  # Ends once the cluster serves. Services that use it wait for that:
  #   depends_on: {ready: {condition: service_completed_successfully}}
  ready:
    extends: {file: docker/node.yml, service: program}
    depends_on: *image
    networks: [cluster]
    environment: *network
    entrypoint: [timeout, "120", sh, -c, "until fila health --ready; do sleep 0.2; done"]
    healthcheck: {disable: true}

  # Has no container. `up --wait` takes a service that ends for a failure, unless another one depends on that.
  after-ready:
    extends: {file: docker/node.yml, service: program}
    depends_on: {ready: {condition: service_completed_successfully}}
    network_mode: none
    deploy: {replicas: 0}
    command: [--version]  # podman-compose 1.6 starts one anyway

  # A throwaway cluster that you can break from a web page: `docker compose up sandbox`. See docs/learn/sandbox.md.
  sandbox:
    extends: {file: docker/node.yml, service: sandbox}
    profiles: [sandbox]
    networks: [sandbox]
    environment: {FILA_SANDBOX_CONTAINER_PORT: "${FILA_SANDBOX_PORT:-8070}"}
    ports: ["127.0.0.1:${FILA_SANDBOX_PORT:-8070}:${FILA_SANDBOX_PORT:-8070}"]
    tmpfs: [/tmp]

  # Charts and alerts, with `--profile observe`.
  prometheus:
    image: prom/prometheus:v3.5.0
    profiles: [observe]
    restart: unless-stopped
    networks: [cluster]
    ports: ["127.0.0.1:${FILA_PROMETHEUS_PORT:-9090}:9090"]
    volumes:
      - ./docker/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./docker/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:12.1.1
    profiles: [observe]
    restart: unless-stopped
    networks: [cluster]
    # Everybody can look; `admin` with the password `admin` can change things.
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/provisioning/dashboards/fila.json
    ports: ["127.0.0.1:${FILA_GRAFANA_PORT:-3000}:3000"]
    volumes: ["./docker/grafana:/etc/grafana/provisioning:ro"]

networks:
  cluster: {}
  sandbox: {}

volumes:
  node1: {}
  node2: {}
  node3: {}
  prometheus: {}
