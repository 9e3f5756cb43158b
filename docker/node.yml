# What containers of Fila have in common, whatever network they are on. docker-compose.yml extends it.
#
# This file uses anchors, because podman-compose follows only one level of `extends`.

x-confined: &confined
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

services:
  program: &program
    <<: *confined
    image: ${FILA_IMAGE:-fila}
    # Anybody could publish an image with this name. Compose 1.29 ignores the line, and relies on depends_on instead.
    pull_policy: never

  # Only this service builds the nodes' image: several builds of one tag can fail with "image already exists".
  # Its container ends at once.
  image:
    <<: *program
    build:
      context: ..
      dockerfile: docker/Dockerfile
      target: node
    command: [--version]
    network_mode: none
    healthcheck: {disable: true}

  node:
    <<: *program
    restart: unless-stopped
    # A node gives calls that wait 5 s, and then closes its store.
    stop_grace_period: 15s
    # No ulimits: filad raises its limit of open files as far as the engine allows, and a higher number would stop the start.
    # Settings of every node. Each flag of filad has its variable: --lease_default 60s is FILA_LEASE_DEFAULT: 60s.
    environment:
      FILA_DATA_DIR: /var/lib/fila

  sandbox:
    <<: *confined
    build:
      context: ..
      dockerfile: docker/Dockerfile
      target: sandbox
    init: true
