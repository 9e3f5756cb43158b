# The nodes of docker-compose.yml without a network of their own, on this machine's 127.0.0.1. For legacy JSON clients on this
# machine that listen for their replies at 127.0.0.1, where only this machine's own network leads. Linux only.
#
#   docker compose -f docker-compose.host-network.yml up
#
# The data is the same; remove the containers of one file (`down`) before those of the other come up.

x-image: &image
  image: {condition: service_completed_successfully}

services:
  # Builds the image, if it is missing, before any other service needs it.
  image:
    extends: {file: docker/node.yml, service: image}

  node1:
    extends: {file: docker/node.yml, service: node}
    depends_on: *image
    network_mode: host
    environment:
      FILA_ID: 1
      FILA_HOST: 127.0.0.1
      FILA_PEERS: 127.0.0.1:${FILA_NODE2_PORT:-50052}:2,127.0.0.1:${FILA_NODE3_PORT:-50053}:3
      FILA_PORT: ${FILA_NODE1_PORT:-50051}
      FILA_JSON_PORT: ${FILA_NODE1_JSON_PORT:-8000}
      FILA_HTTP_PORT: ${FILA_NODE1_HTTP_PORT:-8080}
      FILA_ADVERTISE: 127.0.0.1:${FILA_NODE1_PORT:-50051}
    volumes: ["node1:/var/lib/fila"]

  node2:
    extends: {file: docker/node.yml, service: node}
    depends_on: *image
    network_mode: host
    environment:
      FILA_ID: 2
      FILA_HOST: 127.0.0.1
      FILA_PEERS: 127.0.0.1:${FILA_NODE1_PORT:-50051}:1,127.0.0.1:${FILA_NODE3_PORT:-50053}:3
      FILA_PORT: ${FILA_NODE2_PORT:-50052}
      FILA_JSON_PORT: ${FILA_NODE2_JSON_PORT:-8001}
      FILA_HTTP_PORT: ${FILA_NODE2_HTTP_PORT:-8081}
      FILA_ADVERTISE: 127.0.0.1:${FILA_NODE2_PORT:-50052}
    volumes: ["node2:/var/lib/fila"]

  node3:
    extends: {file: docker/node.yml, service: node}
    depends_on: *image
    network_mode: host
    environment:
      FILA_ID: 3
      FILA_HOST: 127.0.0.1
      FILA_PEERS: 127.0.0.1:${FILA_NODE1_PORT:-50051}:1,127.0.0.1:${FILA_NODE2_PORT:-50052}:2
      FILA_PORT: ${FILA_NODE3_PORT:-50053}
      FILA_JSON_PORT: ${FILA_NODE3_JSON_PORT:-8002}
      FILA_HTTP_PORT: ${FILA_NODE3_HTTP_PORT:-8082}
      FILA_ADVERTISE: 127.0.0.1:${FILA_NODE3_PORT:-50053}
    volumes: ["node3:/var/lib/fila"]

volumes:
  node1: {}
  node2: {}
  node3: {}
