#!/usr/bin/env bash
# Turns a bare Debian unstable into a system with the newest libraries that come as packages: gRPC, Protocol Buffers and glog
# from experimental. Run it as root, and only in a container.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../../.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh

apt-get -qq update
# shellcheck disable=SC2016  # apt expands it
mirror=$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | sed -n 1p)
echo "deb $mirror experimental main" >/etc/apt/sources.list.d/experimental.list
# Abseil stays at unstable's version, which this gRPC was built with.
cat >/etc/apt/preferences.d/newest <<'PINS'
Package: src:grpc src:protobuf src:google-glog
Pin: release a=experimental
Pin-Priority: 990
PINS
fila_install "${fila_build_packages[@]}" "${fila_quick_packages[@]}" \
  python3-celery python3-gevent python3-mypy python3-pip python3-setuptools python3-venv python3-wheel
tests/packaging/newest/repair-python.sh
