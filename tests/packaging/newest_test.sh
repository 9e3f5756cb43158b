#!/usr/bin/env bash
# Builds and tests Fila with the newest compiler, libraries and Python that Debian has, in a container. Prints gtest's words.
#
# usage: tests/packaging/newest_test.sh [--keep]     --keep leaves the container running
set -uo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.." || exit 1
# shellcheck source=tests/packaging/containers.sh
source tests/packaging/containers.sh

case $* in
  '') ;;
  --keep) keep=yes ;;
  *) echo "usage: tests/packaging/newest_test.sh [--keep]" >&2; exit 2 ;;
esac

# Without this check, apt could fall back on unstable's old gRPC, and the tests would show nothing new.
TheLibrariesAreNew() {
  inside tests/packaging/newest/install.sh || return
  inside dpkg-query --show g++ cmake libgrpc++-dev libprotobuf-dev libabsl-dev libgoogle-glog-dev librocksdb-dev \
    python3 python3-{grpcio,protobuf,celery,gevent}
  # shellcheck disable=SC2016  # the container's shell expands it
  with_scripts 'for entry in "g++ (>= 4:16)" "cmake (>= 4)" "libgrpc++-dev (>= 1.83)" "libprotobuf-dev (>= 36)" \
      "python3 (>= 3.14)" "python3-grpcio (>= 1.83)" "python3-protobuf (>= 7)"; do
    fila_is_installed "$entry" || { echo "missing: $entry"; exit 1; }
  done'
}

TheQuickTestsPass() { inside ./run-tests.sh --quick && inside ./run-tests.sh --built build/release unit-deadlines; }

HttpPasses() { inside ./run-tests.sh --built build/release http-short; }

AnOutsideProjectUsesTheLibrary() { inside ./run-tests.sh --built build/release cpp-library; }

# One test of python-package is skipped (exit code 77): only Debian 12's protoc makes the same stubs as ours.
PythonAndCeleryPass() {
  inside ./run-tests.sh --built build/release python-{cluster,programs,sets} celery || return
  inside ./run-tests.sh --built build/release python-package || (($? == 77))
}

begin_suite Newest sid
run ItIsBare && run TheLibrariesAreNew || exit 1
run TheQuickTestsPass
run HttpPasses
run AnOutsideProjectUsesTheLibrary
run PythonAndCeleryPass
((failures == 0))
