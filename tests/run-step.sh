#!/usr/bin/env bash
# Runs one step for CTest (tests/suites.cmake), with its output in build/test-logs. People use ./run-tests.sh.
#
# usage: tests/run-step.sh BUILD_DIRECTORY (SUITE | build-NEED [TARGET…])
#
# Under run-tests.sh, it adds a line to $FOLDER_OF_RUN/results: name, wall and processor seconds, passed, failed, skipped.
# shellcheck disable=SC2317,SC2329  # the table's commands call these functions
set -u
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.." || exit 1
# shellcheck source=tests/support/suites.sh
source tests/support/suites.sh
# shellcheck source=tests/support/results.sh
source tests/support/results.sh
bin=$(realpath -m --relative-to=. "$1/bin") step=$2 jobs=$(nproc) size=named seeds=''
shift 2
[[ -z ${FOLDER_OF_RUN:-} || ! -e $pending/$step ]] || read -r size seeds <"$pending/$step"
# Python is Debian's, because another one on PATH may not have grpcio.
# shellcheck disable=SC2034
readonly log=$logs/$step.log python=/usr/bin/python3 untimed='-FailoverTiming.*:FullSize.*'
# Suites start thousands of Python programs, which would each compile our package again if bytecode is turned off.
unset PYTHONDONTWRITEBYTECODE
# Some of these unit tests expect a request to arrive before a real deadline, at most a few seconds away.
# shellcheck disable=SC2034
readonly deadlines='CliTest.*:Client.*:WorkerTest.*:HttpServerTest.*:ApiQueue.MoreLargeEnqueues*'
# These unit tests can stop a mesh during a handshake, and then gRPC 1.51 never shuts down. The leak checker overlooks a
# running thread whose id an earlier one had. So they get a process of their own, which ends before ids repeat.
# shellcheck disable=SC2034
readonly meshes='Mesh*:OldPeer.*:Probe.*:SameId.*'

# listed SEPARATOR FILE: prints the names of tests in the file, joined.
listed() { grep '^[^#]' "$2" | paste -sd "$1"; }

# by_size SHORT NAMED FULL: prints NAMED if the suite or its area was named, FULL with --full, and otherwise SHORT.
by_size() {
  case $size in
    named) echo "$2" ;;
    full) echo "$3" ;;
    *) echo "$1" ;;
  esac
}
seeds=${seeds:-$(by_size 500 4000 10000)}

# one_per SEEDS: prints 1 for every so many of this run's seeds, rounded up.
one_per() { echo $(((seeds + $1 - 1) / $1)); }

skip() { (skip_suite "$@"); }

# simulate DIRECTORY SEEDS: the simulator without its planted bugs.
simulate() { "$1/simulation_tests" '--gtest_filter=-*PlantedBugs*' "--seeds=$2" "--jobs=$jobs"; }

# in_shards COUNT COMMAND…: runs so many shares of a GoogleTest program's tests side by side. Prints each share at its end.
in_shards() {
  local shard code=0 pids=()
  for ((shard = 0; shard < $1; ++shard)); do
    GTEST_TOTAL_SHARDS=$1 GTEST_SHARD_INDEX=$shard "${@:2}" >"$log.$shard" 2>&1 &
    pids+=("$!")
  done
  for shard in "${!pids[@]}"; do
    wait "${pids[shard]}" || code=1
    cat "$log.$shard"
    rm "$log.$shard"
  done
  return "$code"
}

chaos() {
  "$bin/chaos_tests" "$@" || return
  ! grep -q 'links cut by proxies' "$log" ||
    skip Chaos.OneWayCuts 'they need root, network namespaces, iproute2 and nftables; proxies cut both directions instead'
}

# Some tests fork, and start threads in the child.
with_tsan() { TSAN_OPTIONS='ignore_noninstrumented_modules=1 halt_on_error=1 report_thread_leaks=0 die_after_fork=0' "$@"; }

# sanitized PRESET SUITE…: runs Python suites on the node of that build. The harness collects the logs with a report.
sanitized() {
  local suite code=0
  local -x TESTED_FILAD=$PWD/build/$1/bin/filad SANITIZER_REPORTS=$logs/$step.reports
  : >"$SANITIZER_REPORTS"
  for suite in "${@:2}"; do with_tsan run_suite "$suite" || code=1; done
  run_test Sanitizer.ReportsNothing diff /dev/null "$SANITIZER_REPORTS" && return "$code"
}

kubernetes() {
  need_go Kubernetes tests/kubernetes
  go run -C tests/kubernetes . "$PWD"
}

run_suite() {
  local command
  read -r _ _ _ _ _ command < <(suites "$1") || return
  eval "$command"
}

# Passes the output of a build on, and tells run-tests.sh how far Ninja is: at its first step, and then every ten seconds at most.
with_progress() {
  local line due=0
  while IFS= read -r line || [[ -n $line ]]; do
    printf '%s\n' "$line"
    [[ -n ${FOLDER_OF_RUN:-} && $SECONDS -ge $due && $line =~ ^\[([1-9][0-9]*)/([0-9]+)\] ]] || continue
    echo "$step: ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]} steps are done" >>"$FOLDER_OF_RUN/progress"
    due=$((SECONDS + 10))
  done
}

# build NEED TARGET…: a tool or an image that can't be had fails nothing here, because its tests say that they are skipped.
build() {
  case $1 in
    go-tools)
      # shellcheck disable=SC2016  # the inner shell expands it
      timeout --foreground "$fila_go_seconds_max" bash -c 'source scripts/tools.sh && fila_install_go_tools "$@"' "$@" || true ;;
    image) printf '%s\n' "${@:2}" | xargs -n 1 tests/support/check-image.sh || true ;;
    old) tests/releases/build-release.sh "${@:2}" ;;
    *) fila_build_for_tests "$@" ;;
  esac 2>&1 | with_progress
  return "${PIPESTATUS[0]}"
}

run_step() { if [[ $step == build-* ]]; then build "${step#build-}" "$@"; else run_suite "$step"; fi; }

count() { grep -acE "^\[ +$1 +\] .*\([0-9]+ ms" "$log"; }

mkdir -p "$logs"
TIMEFORMAT='%0R %0U %0S'
times=$({ time { (run_step "$@") >"$log" 2>&1 </dev/null; }; } 2>&1)
code=$?
read -r wall user system <<<"${times##*$'\n'}"
ok=$(count OK) bad=$(count FAILED) skipped=$(count SKIPPED)
# A crash, or a suite without any test, counts as one failure.
[[ $step == build-* ]] || ((ok + bad + skipped > 0)) || code=1
((code == 0 || bad > 0)) || bad=1
[[ -z ${FOLDER_OF_RUN:-} ]] || echo "$step $wall $((user + system)) $ok $bad $skipped" >>"$FOLDER_OF_RUN/results"
((bad == 0)) || { show_failure "$step"; exit 1; }
show_skips "$step"
show_notes "$step"
[[ $skipped == 0 || ${CI:-} != true ]] || exit 1
rm -f "$pending/$step"
((skipped == 0)) || exit 77
