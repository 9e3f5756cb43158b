# filad, a node, and fila, the command. docker/README.md tells how to run them.
#
# Docker's legacy builder builds this too: no --mount, no syntax line, no here-documents. Where debian:bookworm-slim can't
# be pulled, docker/make-base.sh makes it.

# bookworm (Debian 12) or trixie (Debian 13).
ARG DEBIAN_RELEASE=bookworm

# Under what runs. First, because the legacy builder makes every stage before the one that is asked for.
FROM debian:${DEBIAN_RELEASE}-slim AS runtime
RUN apt-get -qq update \
 && DEBIAN_FRONTEND=noninteractive apt-get -qq -o Dpkg::Use-Pty=0 satisfy -y --no-install-recommends \
      'libabsl20220623 | libabsl20240722' libgoogle-glog0v6 libgrpc++1.51 libgrpc29 libisal2 libjemalloc2 \
      libprometheus-cpp-core1.0 libprotobuf32 'librocksdb7.8 | librocksdb9.10' libtomlplusplus3 \
      'libcurl4 | libcurl4t64' libpq5 ca-certificates tzdata >/dev/null \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/* /var/cache/ldconfig/* /var/log/*
# A volume that is new takes the owner of the directory that it covers.
RUN useradd --no-log-init --uid 10001 --user-group --no-create-home --home-dir /var/lib/fila --shell /usr/sbin/nologin fila \
 && install -d -o fila -g fila -m 750 /var/lib/fila

FROM debian:${DEBIAN_RELEASE}-slim AS build
# `docker image prune --filter label=fila.stage=build` finds what building left.
LABEL fila.stage=build
SHELL ["/bin/bash", "-uo", "pipefail", "-c"]
WORKDIR /fila
# In a layer of their own: a change of the code does not install them again.
COPY scripts/packages.sh scripts/
RUN source scripts/packages.sh && fila_install "${fila_build_packages[@]}"
COPY CMakeLists.txt CMakePresets.json LICENSE ./
COPY packaging/hardening.cmake packaging/
COPY scripts/configure.sh scripts/
COPY protos protos
COPY common common
COPY client client
COPY server server
RUN source scripts/packages.sh && source scripts/configure.sh && fila_build_programs
# What filad --version says, if not the project's version. Only here, because the layers above don't depend on it.
ARG FILA_VERSION=
# Without what only a debugger reads; a crash still names its functions.
RUN cmake "-DFILA_VERSION=$FILA_VERSION" build/release >/dev/null && ninja -C build/release filad fila \
 && install -D -t /image/usr/local/bin build/release/bin/filad build/release/bin/fila \
 && strip --strip-debug /image/usr/local/bin/* \
 && install -D -m 644 -t /image/usr/local/share/doc/fila LICENSE

FROM runtime AS node
COPY --from=build /image/ /
USER 10001:10001
# A library that the list above lacks is noticed here.
# fila loads libcurl only for --post, before it calls a node, and libpq only for outbox; nothing listens on port 1.
RUN filad --version && fila --help >/dev/null \
 && ! fila work --post http://127.0.0.1:1/ --server 127.0.0.1:1 --timeout 100ms --wait 0s 2>&1 | grep 'needs libcurl' \
 && fila outbox status --database postgres://127.0.0.1:1 2>&1 | grep -q 'connection to server'
# Every flag of filad has its variable. A node that is one of several needs FILA_ID, FILA_PEERS and FILA_ADVERTISE too.
# The host :: is all addresses, of IPv6 and IPv4.
ENV FILA_HOST=:: FILA_PORT=50051 FILA_JSON_PORT=8000 FILA_ADVERTISE=127.0.0.1:50051 FILA_DATA_DIR=/var/lib/fila
# Whether the process answers; whether it can serve is `fila health --ready`. Of both a restart would help only the first.
HEALTHCHECK --interval=5s --timeout=5s --start-period=60s --retries=3 \
  CMD fila health --live --server "127.0.0.1:$FILA_PORT"
ENTRYPOINT ["filad"]

# `./run-local.sh --sandbox`, and the link that the demonstration cuts. Both need Python, which a node does not.
FROM runtime AS sandbox
RUN apt-get -qq update \
 && DEBIAN_FRONTEND=noninteractive apt-get -qq -o Dpkg::Use-Pty=0 install -y --no-install-recommends python3 >/dev/null \
 && rm -rf /var/lib/apt/lists/*
COPY --from=build /image/ /
# The same place as in the Debian package, from which run-local.sh finds the programs.
WORKDIR /usr/local/share/doc/fila
COPY run-local.sh ./
COPY scripts/link.py scripts/packages.sh scripts/
COPY client/sandbox client/sandbox
RUN chmod -R a+rX .
USER 10001:10001
ENTRYPOINT ["bash", "run-local.sh", "--sandbox"]

# What a build without --target makes.
FROM node
