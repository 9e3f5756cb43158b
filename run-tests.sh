#!/usr/bin/env bash
# Builds and tests everything. `./run-tests.sh --help` has the options; tests/suites.txt lists the suites.
set -u
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")" || exit 1

usage() {
  cat <<'HELP'
usage: ./run-tests.sh [--quick | --full] [--built DIR] [SUITE…]

Installs what is missing, builds, and runs the tests: all suites of the run, or only those named (see tests/suites.txt).

  (no option)  what CI runs: the tests on real processes, two minutes of chaos, 4,000 simulated runs, the linters, and
               a short chaos run with the address sanitizer
  --quick      before each commit: unit and scenario tests, 1,000 simulated runs, half a minute of chaos
  --full       also the sanitizers, the fuzzers, 100,000 simulated runs, failover times, a copy of 1 GiB of tasks, rolling
               upgrades, the Go examples, containers, the Debian package, and bare Debian systems
  --built DIR  take the test programs from the build directory DIR as they are, and install no packages; ctest does this

A test that can't run here is skipped, with its reason. With CI=true, a skip fails the run, and warnings are errors.
Logs are in build/test-logs. Exit code: 0 if all tests passed, 1 if not, 2 for a wrong option; with --built, 77 after a skip.
HELP
}

wrong() { echo "run-tests.sh: $1 (see ./run-tests.sh --help)" >&2; exit 2; }

# The rows of the table, without comments.
suites() { grep '^[a-z]' tests/suites.txt; }

mode=default built='' named=()
while (($#)); do
  case $1 in
    --quick) mode=quick ;;
    --full) mode=full ;;
    --built) [[ -d ${2:-}/bin ]] || wrong "--built needs a build directory"; built=$2; shift ;;
    --help | -h) usage; exit 0 ;;
    *) suites | cut -d ' ' -f 1 | grep -qxF -- "$1" || wrong "unknown argument '$1'"; named+=("$1") ;;
  esac
  shift
done

# shellcheck source=scripts/packages.sh
source scripts/packages.sh
# shellcheck source=scripts/configure.sh
source scripts/configure.sh
# shellcheck source=scripts/tools.sh
source scripts/tools.sh
readonly logs=$PWD/build/test-logs log_tail_lines=60 ci=${CI:-}
readonly early_lint_log=$logs/early-lint.log
passed=0 failed=0 skipped=0 go_tools_job='' early_build_job='' early_lint_job='' shard_job=''
jobs=$(nproc)

# count PATTERN: matching lines of the current log.
count() { grep -cE "$1" "$log"; }

# What the failed tests said, of much the beginning and the end; without one (a build, a crash), the end of the log.
show_failure() {
  echo "---- $log"
  awk -v most="$log_tail_lines" '
    /^\[ RUN      \]/ { lines = 0 }
    { said[lines++] = $0 }
    /^\[  FAILED  \] .*\([0-9]+ ms/ {
      for (i = 0; i < lines; i++) {
        if (i < most || i >= lines - most) print said[i]
        if (i == most && lines > 2 * most) print "…"
      }
      found = 1
    }
    END { exit !found }' "$log" || tail -n "$log_tail_lines" "$log"
  echo "----"
}

# Which tests were skipped, and why: what they said last.
show_skipped() {
  awk '/^\[  SKIPPED \] .*\([0-9]+ ms/ { print "  skipped " $4 ": " said }
    !/^\[/ && NF { said = $0 }' "$log"
}

# stage KIND NAME COMMAND…: runs the command with its output in a log. KIND build: counts only if it fails. KIND tests:
# counts the tests that the command reports in gtest's words; a crash, or no test at all, counts as a failure.
stage() {
  local kind=$1 name=$2 log=$logs/${2//[ :,]/-}.log start=$EPOCHREALTIME code ok=0 bad=0 skip=0 seconds
  shift 2
  printf '%-36s ' "$name"
  "$@" >"$log" 2>&1 </dev/null
  code=$?
  if [[ $kind == tests ]]; then
    ok=$(count '^\[       OK \] ')
    bad=$(count '^\[  FAILED  \] .*\([0-9]+ ms')
    skip=$(count '^\[  SKIPPED \] .*\([0-9]+ ms')
    ((ok + bad + skip > 0)) || code=1
  fi
  ((code == 0 || bad > 0)) || bad=1
  passed=$((passed + ok)) failed=$((failed + bad)) skipped=$((skipped + skip))
  seconds=$(awk -v a="$start" -v b="$EPOCHREALTIME" 'BEGIN { printf "%.1f", b - a }')
  printf '%7s s' "$seconds"
  [[ $kind == tests ]] && printf '  %d passed, %d failed%s' "$ok" "$bad" "$( ((skip > 0)) && echo ", $skip skipped")"
  echo
  ((skip == 0)) || show_skipped
  ((bad == 0)) || show_failure
  return "$((bad > 0))"
}

finish() {
  echo "total $SECONDS s"
  echo "$passed passed, $failed failed$( ((skipped == 0)) || echo ", $skipped skipped")"
  if ((skipped > 0)) && [[ $ci == true ]]; then
    echo "with CI=true, a skipped test fails the run"
    exit 1
  fi
  ((failed == 0 && passed + skipped > 0)) || exit 1
  [[ -z $built ]] || ((skipped == 0)) || exit 77
  exit 0
}

# by_run QUICK DEFAULT FULL: prints the one for this run.
by_run() {
  case $mode in
    quick) echo "$1" ;;
    default) echo "$2" ;;
    full) echo "$3" ;;
  esac
}

# The rows of the suites to run.
chosen_suites() {
  if ((${#named[@]})); then
    suites | awk -v names=" ${named[*]} " 'index(names, " " $1 " ")'
  else
    suites | awk -v runs="$(by_run quick 'quick|default' 'quick|default|full')" '$2 ~ runs'
  fi
}

# True if a suite to run is one that only this run, or a larger one, includes.
includes() { chosen_suites | awk -v run="$1" '$2 == run || $2 == "full" { found = 1 } END { exit !found }'; }

install_packages() {
  local packages=("${fila_build_packages[@]}" "${fila_quick_packages[@]}") offered=("${fila_format_packages[@]}")
  ! includes default || packages+=("${fila_test_packages[@]}") offered+=("${fila_browser_packages[@]}")
  ! includes full || packages+=("${fila_full_packages[@]}")
  fila_install "${packages[@]}" && fila_install_offered "${offered[@]}" && fila_unpack_servers
}

build_stage() {
  fila_configured "$1" || echo "compiling $1 for the first time takes many minutes; its progress is in $logs"
  stage build "build $*" fila_build_for_tests "$jobs" "$@"
}

# Gives the node with the address sanitizer a head start, in the time in which tests wait.
start_early_build() {
  scripts/when-idle.sh bash -c 'trap exit TERM; source scripts/packages.sh && source scripts/configure.sh &&
    fila_build_for_tests 1 asan filad' >"$logs/early-build.log" 2>&1 </dev/null &
  early_build_job=$!
}

# The same for the linters. Their output is kept only if they pass.
start_early_lint() {
  # shellcheck disable=SC2016  # for the inner shell
  scripts/when-idle.sh bash -c 'trap exit TERM; scripts/lint.py --build "$1" >"$2.part" && mv "$2.part" "$2"' \
    lint "$bin/.." "$early_lint_log" >/dev/null 2>&1 </dev/null &
  early_lint_job=$!
}

# stop_early JOB: its own stage does the rest with all processors, and reports errors.
stop_early() {
  jobs -pr | grep -qxF -- "$1" || return 0  # after its end, another process can have its id
  if kill -- "-$1"; then
    echo 0 >"/proc/$1/autogroup"  # on a busy machine, it would get no time to end
  else
    kill "$1"  # it may have no session yet
  fi 2>/dev/null
  wait "$1"
}

# With the lowest priority, so that the build uses the time in which tests wait. A newcomer's --quick does without the tools.
start_go_tools() {
  [[ -z $go_tools_job && ($mode != quick || $ci == true) ]] || return 0
  timeout "$fila_go_seconds_max" nice -n 19 bash -c 'source scripts/tools.sh && fila_install_go_tools' \
    >"$logs/go-install.log" 2>&1 </dev/null &
  go_tools_job=$!
}

# A tool that is missing fails nothing here: the tests that need it are skipped.
finish_go_tools() {
  [[ $go_tools_job == [0-9]* ]] || return 0
  stage build 'go tools' eval "wait $go_tools_job || true"
  go_tools_job=finished
  sed -n 's/^not installed: /  &/p' "$logs/go-install.log"
}

# prepare NEEDS: the third column of the table.
prepare() {
  local need
  for need in ${1//+/ }; do
    # shellcheck disable=SC2086  # a preset and its targets
    case $need in
      -) ;;
      go-tools) finish_go_tools ;;
      base-image) ! docker version >/dev/null 2>&1 || stage build 'base image' docker/make-base.sh ;;
      *) stop_early "$early_build_job"; build_stage ${need//[:,]/ } ;;
    esac || return
  done
}

# For the commands in the table. Python is Debian's, because another one on PATH may not have grpcio.
# shellcheck disable=SC2034
readonly python=/usr/bin/python3 untimed='-FailoverTiming.*:FullSize.*'
bin=$(realpath -m --relative-to=. "${built:-build/release}/bin")

skip() { printf '%s\n' "$2" "[  SKIPPED ] $1 (0 ms)"; }

# simulate DIRECTORY SEEDS: the simulator without its planted bugs.
simulate() { "$1/simulation_tests" '--gtest_filter=-*PlantedBugs*' "--seeds=$2" "--jobs=$jobs"; }

# in_shards PROGRAM: divides a GoogleTest program's tests among two processes. The tests must share no files.
in_shards() {
  local code
  GTEST_TOTAL_SHARDS=2 GTEST_SHARD_INDEX=1 "$@" >"$log.shard" 2>&1 &
  shard_job=$!
  GTEST_TOTAL_SHARDS=2 GTEST_SHARD_INDEX=0 "$@"
  code=$?
  wait "$shard_job" || code=1
  shard_job=''
  cat "$log.shard" && rm "$log.shard" && return "$code"
}

chaos() {
  "$bin/chaos_tests" "$@" || return
  ! grep -q 'links cut by proxies' "$log" ||
    skip Chaos.OneWayCuts 'they need root, network namespaces, iproute2 and nftables; proxies cut both directions instead'
}

lint() {
  stop_early "$early_lint_job"
  cat "$early_lint_log" 2>/dev/null || scripts/lint.py --build "$bin/.."
}

with_tsan() { TSAN_OPTIONS='ignore_noninstrumented_modules=1 halt_on_error=1 report_thread_leaks=0' "$@"; }

kubernetes() {
  fila_has_go 1.24 || { skip Kubernetes 'Go 1.24 is not at hand'; return; }
  go run -C tests/kubernetes . "$PWD"
}

# Ctrl-C ends the run, not one stage of it.
trap 'exit 130' INT TERM
trap 'stop_early "$early_build_job"; stop_early "$early_lint_job"; stop_early "$shard_job"
  [[ $go_tools_job != [0-9]* ]] || kill "$go_tools_job" 2>/dev/null' EXIT
mkdir -p "$logs"
rm -f "$early_lint_log"
fila_find_tools
[[ -n $built ]] || { stage build packages install_packages && build_stage release; } || finish
mapfile -t rows < <(chosen_suites)
[[ ${rows[*]} != *go-tools* ]] || start_go_tools
[[ ${rows[*]:1} != *asan:filad* ]] || start_early_build
[[ " ${rows[*]:1}" != *' lint '* ]] || start_early_lint
for row in "${rows[@]}"; do
  read -r suite _ needs command <<<"$row"
  prepare "$needs" && stage tests "$suite" eval "$command"
  case $suite in
    chaos) sed -n '/^fault  /,/^$/p' "$logs/$suite.log" ;;
    failover-times) grep 'failover' "$logs/$suite.log" ;;
  esac
done
finish
