#!/usr/bin/env bash
# Tries the README's commands and examples in bare containers, on a copy of this tree without git's history. Prints gtest's words.
#
# usage: tests/packaging/bare_test.sh [--keep] [bookworm] [trixie] [-- ARGUMENTS OF run-tests.sh]
#
# Without a release it tries both, and without arguments it runs `./run-tests.sh --quick`. --keep leaves the containers running.
# It needs a Docker engine; docker/make-base.sh makes the images. Compiled files stay in CCACHE_DIR (default: .cache/bare-ccache),
# so only the first run is slow. DOCKER_RUN_OPTIONS has more options for `docker run`, such as --cpus=1.
set -uo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.." || exit 1

keep=no releases=() test_arguments=(--quick)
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
read -ra docker_options <<<"${DOCKER_RUN_OPTIONS:-}"
readonly cache=${CCACHE_DIR:-$PWD/.cache/bare-ccache}
container='' failures=0

inside() { docker exec "$container" nice "$@"; }

remove_container() {
  [[ -z $container || $keep == yes ]] || docker rm --force --volumes "$container" >/dev/null 2>&1
  container=
}

ItIsBare() {
  docker/make-base.sh "$release" && mkdir -p "$cache" || return
  docker run --detach --init --name "$container" --volume /src --workdir /src/fila --volume "$cache:/ccache" \
    --env CCACHE_DIR=/ccache --env CCACHE_BASEDIR=/src --env CCACHE_NOHASHDIR=1 \
    "${docker_options[@]}" "debian:$release-slim" sleep infinity || return
  tar -c --anchored --exclude={./.git,./.cache,./build,./data} . | docker exec -i "$container" tar -x --no-same-owner || return
  # shellcheck disable=SC2016  # the container's shell expands it
  inside sh -c 'for tool in cc curl git go python3 sudo; do ! command -v "$tool" || exit 1; done'
}

AClusterStartsAndDeliversATask() {
  inside ./run-local.sh --detach &&
    inside build/release/bin/fila enqueue --priority 5 hello &&
    [[ $(inside timeout 60 build/release/bin/fila work --count 1) == *hello* ]] &&
    inside ./run-local.sh --stop
}

# Before the tests, which install more packages than the README's first command.
TheExamplesOfTheReadmeWork() { inside tests/documents/transcript_test.py README.md; }

TheTestsPass() { inside ./run-tests.sh "${test_arguments[@]}"; }

# run TEST: indents its output, so that the tests in the container don't count as ours.
run() {
  local start=$SECONDS word='       OK '
  echo "[ RUN      ] Bare.$1/$release"
  "$1" 2>&1 | sed -u 's/^/  /' || word='  FAILED  ' failures=$((failures + 1))
  echo "[$word] Bare.$1/$release ($(((SECONDS - start) * 1000)) ms)"
  [[ $word != *FAILED* ]]
}

if ! docker version >/dev/null 2>&1; then
  printf '%s\n' 'no Docker engine answers' '[  SKIPPED ] Bare (0 ms)'
  exit 0
fi
trap remove_container EXIT
trap 'exit 130' INT TERM
for release in "${releases[@]}"; do
  container=fila-bare-$release-$$
  run ItIsBare && run AClusterStartsAndDeliversATask && run TheExamplesOfTheReadmeWork && run TheTestsPass
  remove_container
done
((failures == 0))
