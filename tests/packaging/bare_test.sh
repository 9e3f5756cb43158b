#!/usr/bin/env bash
# Tries the README's commands and examples in bare containers, on a copy of this tree without git's history. Prints gtest's words.
#
# usage: tests/packaging/bare_test.sh [--keep] [bookworm] [trixie] [-- ARGUMENTS OF run-tests.sh]
#
# Without a release it tries both. On trixie, the tests run without root. --keep leaves the containers running.
# tests/packaging/containers.sh says what it needs.
set -uo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.." || exit 1
# shellcheck source=tests/packaging/containers.sh
source tests/packaging/containers.sh

releases=() test_arguments=()
while (($#)); do
  case $1 in
    -h | --help) sed -n '2,/^set /{s/^# \{0,1\}//p}' tests/packaging/bare_test.sh; exit 0 ;;
    --keep) keep=yes ;;
    bookworm | trixie) releases+=("$1") ;;
    --) test_arguments=("${@:2}"); break ;;
    *) echo "bare_test.sh: unknown argument '$1' (see --help)" >&2; exit 2 ;;
  esac
  shift
done
((${#releases[@]})) || releases=(bookworm trixie)

AClusterStartsAndDeliversATask() {
  inside ./run-local.sh --detach &&
    inside build/release/bin/fila enqueue --priority 5 hello &&
    [[ $(inside timeout 60 build/release/bin/fila work --count 1) == *hello* ]] &&
    inside ./run-local.sh --stop
}

# Before the tests, which install more packages than the README's first command.
TheExamplesOfTheReadmeWork() { inside tests/documents/transcript_test.py README.md; }

TheTestsPass() { inside ./run-tests.sh "${test_arguments[@]}"; }

TheTestsPassWithoutRoot() {
  # shellcheck disable=SC2016  # the container's shell expands it
  with_scripts 'fila_install "${fila_quick_packages[@]}" "${fila_default_packages[@]}"' &&
    inside sh -c 'useradd --create-home newcomer && install -d -o newcomer /ccache/newcomer && chown -R newcomer .' &&
    inside runuser -u newcomer -- env CCACHE_DIR=/ccache/newcomer ./run-tests.sh "${test_arguments[@]}"
}

TheLintersPass() {
  with_scripts 'fila_install eslint flake8 python3-mypy shellcheck' || return
  inside ./run-tests.sh --built build/release lint
  # Exactly one skip is due: this tsc can't reproduce the committed package.
  (($? == 77)) && [[ $(inside grep -c SKIPPED build/test-logs/lint.log) == 1 ]] &&
    inside grep -q 'the source passes' build/test-logs/lint.log
}

# Debian builds its grpcio differently in each release.
TheLibrariesAndCeleryPass() {
  with_scripts 'fila_install python3-celery python3-gevent python3-mypy python3-pip python3-setuptools python3-venv python3-wheel' &&
    inside ./run-tests.sh --built build/release python-{package,cluster,programs,sets} celery unit-deadlines
}

for release in "${releases[@]}"; do
  begin_suite Bare "$release"
  { run ItIsBare && run AClusterStartsAndDeliversATask && run TheExamplesOfTheReadmeWork; } || continue
  case $release in
    bookworm) run TheTestsPass ;;
    trixie) run TheTestsPassWithoutRoot && run TheLintersPass ;;
  esac && run TheLibrariesAndCeleryPass
done
((failures == 0))
