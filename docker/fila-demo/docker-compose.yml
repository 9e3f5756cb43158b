# The cluster of docs/learn/demo.md. It has its own data and ports, so it can run beside the one at the top of the repository.

x-settings: &settings
  FILA_ALLOW_INSECURE_BIND: "true"
  FILA_ADVERTISE: ""
  FILA_HTTP_PORT: 8080
  FILA_PEERS: node1:50051:1,node2:50051:2,node3:50051:3${FILA_DEMO_MORE_PEERS:-}
  FILA_MUTEX_MODE: ${FILA_DEMO_MUTEX_MODE:-cached}
  # By default, a node that fails twice waits a minute to lead again.
  FILA_HANDOVER_INTERVAL: 5s
  # Logs each time_sync.
  GLOG_v: 1

x-image: &image
  image: {condition: service_completed_successfully}

x-node: &node
  extends: {file: ../node.yml, service: node}
  depends_on: *image
  restart: "no"
  working_dir: /var/lib/fila
  # So that `up --wait` returns when the node serves.
  healthcheck: {test: [CMD, fila, health, --ready], interval: 2s, retries: 600}

x-client: &client
  extends: {file: ../node.yml, service: program}
  depends_on: *image
  init: true
  environment: {FILA_SERVERS: "node1:50051"}
  healthcheck: {test: [CMD, "true"], interval: 2s}

services:
  image:
    extends: {file: ../node.yml, service: image}

  node1:
    <<: *node
    environment:
      <<: *settings
      FILA_ID: 1
      FILA_HTTP_ADVERTISE: 127.0.0.1:${FILA_DEMO_PAGE1_PORT:-8091}
      FILA_PEERS: node1:50051:1,node2:50051:2,link:50051:3${FILA_DEMO_MORE_PEERS:-}
    ports: ["127.0.0.1:${FILA_DEMO_PAGE1_PORT:-8091}:8080"]
    volumes: ["node1:/var/lib/fila"]

  node2:
    <<: *node
    environment: {<<: *settings, FILA_ID: 2, FILA_HTTP_ADVERTISE: "127.0.0.1:${FILA_DEMO_PAGE2_PORT:-8092}"}
    ports: ["127.0.0.1:${FILA_DEMO_PAGE2_PORT:-8092}:8080"]
    volumes: ["node2:/var/lib/fila"]

  node3:
    <<: *node
    environment: {<<: *settings, FILA_ID: 3, FILA_HTTP_ADVERTISE: "127.0.0.1:${FILA_DEMO_PAGE3_PORT:-8093}"}
    ports: ["127.0.0.1:${FILA_DEMO_PAGE3_PORT:-8093}:8080"]
    volumes: ["node3:/var/lib/fila"]

  node4:
    <<: *node
    profiles: [five]
    environment: {<<: *settings, FILA_ID: 4, FILA_HTTP_ADVERTISE: "127.0.0.1:${FILA_DEMO_PAGE4_PORT:-8094}"}
    ports: ["127.0.0.1:${FILA_DEMO_PAGE4_PORT:-8094}:8080"]
    volumes: ["node4:/var/lib/fila"]

  node5:
    <<: *node
    profiles: [five]
    environment: {<<: *settings, FILA_ID: 5, FILA_HTTP_ADVERTISE: "127.0.0.1:${FILA_DEMO_PAGE5_PORT:-8095}"}
    ports: ["127.0.0.1:${FILA_DEMO_PAGE5_PORT:-8095}:8080"]
    volumes: ["node5:/var/lib/fila"]

  # The cable between nodes 1 and 3: stop it to cut them apart.
  link:
    extends: {file: ../node.yml, service: sandbox}
    depends_on: *image
    entrypoint: [python3, scripts/link.py, "0.0.0.0:50051", "node3:50051"]

  # Only waits for `docker compose exec client fila …`.
  client:
    <<: *client
    entrypoint: [sleep, infinity]

  # Stops at its first failure. It knows two nodes, because node 1 restarts too.
  producer:
    <<: *client
    profiles: [producer]
    environment: {FILA_SERVERS: "node1:50051,node2:50051"}
    entrypoint: [sh, -c, "while fila enqueue --queue steady --payload tick; do sleep 0.2; done"]

volumes:
  node1: {}
  node2: {}
  node3: {}
  node4: {}
  node5: {}
