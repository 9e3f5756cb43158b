#!/usr/bin/env bash
# Chooses suites from tests/suites.txt, lets CTest build and run them, and sums up. `./run-tests.sh --help` has the options.
set -u
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}" 2>/dev/null || echo "$0")")" || exit 1

usage() {
  cat <<'HELP'
usage: ./run-tests.sh [--quick | --ci | --full] [--seeds N] [--failed] [--built DIR] [--list] [AREA | SUITE]…

Installs what is missing, builds what the suites need, and runs them: all suites of the run, or only those named (see
tests/suites.txt). The checks that need no build come first, and end the run if they fail.

  (no option)  unit, scenario and simulated tests; real nodes with kills and short chaos; the README, legacy JSON, HTTP, a
               stub, each library, and the data of every release
  --quick      of those, the unit, scenario and simulated tests, and a few on real nodes
  --ci         what .ci/run adds to the run without options: the linters, the releases' programs, the rolling upgrade, chaos
               under the thread sanitizer, the page in a browser, and the cheapest other suites
  AREA         all suites of consensus, queue, operating, clients, python, web, upgrades, packaging, sanitizers or style
  --full       every suite, at its largest size
  --seeds N    simulate N runs; the fairness test and the fuzzers grow in proportion. The default is 10000 with --full,
               4000 for an area or a suite, and otherwise 500
  --list       only print the chosen suites
  --failed     the suites that failed or were not reached, and have not passed since; each at the size that it had
  --built DIR  take the test programs from the build directory DIR as they are, and install no packages; a relative path
               starts at the top of the tree. Most suites in Python and shell still take filad and fila from build/release

With an area or a suite, --quick, --ci and --full set only its size: how many seeds it tries, and how long chaos lasts.
Suites run side by side; CTEST_PARALLEL_LEVEL=1 runs one at a time. A test that can't run here is skipped, with its reason.
With CI=true, a skip fails the run, and warnings are errors. Without git's history, the upgrades are left out.
A run prints its time beside its budget, but never fails for it.
Logs are in build/test-logs. Exit code: 0 if all tests passed, 1 if not, 2 for a wrong option; with --built, 77 after a skip.
HELP
}

wrong() { echo "run-tests.sh: $1 (see ./run-tests.sh --help)" >&2; exit 2; }

# shellcheck source=tests/support/suites.sh
source tests/support/suites.sh
mode='' seeds='' built='' repeat=no list=no named=() chosen=() left_out=()
declare -A areas=()
while (($#)); do
  case $1 in
    --quick | --ci | --full) mode=${1#--} ;;
    --seeds=*) set -- --seeds "${1#*=}" "${@:2}"; continue ;;
    --seeds)
      [[ ${2:-} =~ ^[1-9][0-9]{0,8}$ ]] || wrong "--seeds needs a number such as 100000, not '${2:-}'"
      seeds=$2
      shift ;;
    --list) list=yes ;;
    --failed) repeat=yes ;;
    --built)
      [[ -n ${2:-} ]] || wrong '--built needs a build directory'
      built=$(realpath -m -- "$2")
      [[ -d $built/bin ]] || wrong "--built needs a build directory, but there is no $built/bin"
      shift ;;
    --help | -h) usage; exit 0 ;;
    -*) wrong "unknown option '$1'" ;;
    *)
      if suites | awk '{ print $2 }' | grep -qxF -- "${1,,}"; then
        areas[${1,,}]=yes
      else
        suites | cut -d ' ' -f 1 | grep -qxF -- "${1,,}" || wrong "tests/suites.txt has no suite or area '$1'"
        named+=("${1,,}")
      fi ;;
  esac
  shift
done
# The whole run that was asked for; empty if the suites were picked.
run=${mode:-default}
[[ $repeat == no && -z ${named[*]}${areas[*]} ]] || run=''

# is_chosen SUITE AREA FROM: an area and --full have all of a suite X, so they leave out X-short.
is_chosen() {
  case $run in
    '') [[ " ${named[*]} " == *" $1 "* || (-n ${areas[$2]:-} && $1 != *-short) || ($repeat == yes && -e $pending/$1) ]] ;;
    default) [[ $3 == quick || $3 == default ]] ;;
    quick | ci) [[ $3 == "$run" ]] ;;
    full) [[ $1 != *-short ]] ;;
  esac
}

# Fills `chosen` and `left_out`.
choose() {
  local suite area from needs
  while read -r suite area from _ needs _; do
    is_chosen "$suite" "$area" "$from" || continue
    if [[ $needs =~ old:([[:alnum:].-]+) ]] && ! tests/releases/build-release.sh --check "${BASH_REMATCH[1]}" 2>/dev/null; then
      left_out+=("$suite")
    else
      chosen+=("$suite")
    fi
  done < <(suites)
}

show_left_out() { ((${#left_out[@]} == 0)) || echo "left out, because git's history of the releases is not here: ${left_out[*]}"; }

# Notes each suite as pending, with its size and the seeds that were asked for.
note_sizes() {
  local suite size asked
  for suite in "${chosen[@]}"; do
    size=${run:-named} asked=''
    [[ $repeat == no || ! -e $pending/$suite ]] || read -r size asked <"$pending/$suite"
    echo "${mode:-$size} ${seeds:-$asked}" >"$pending/$suite"
  done
}

# has_suites_from RUN|RUN…
has_suites_from() { suites "${chosen[@]}" | grep -qE "^\S+ +\S+ +($1) "; }

install_packages() {
  local packages=("${fila_build_packages[@]}" "${fila_quick_packages[@]}")
  ! has_suites_from 'default|ci|full' || packages+=("${fila_default_packages[@]}")
  has_suites_from 'ci|full' || { fila_install "${packages[@]}"; return; }
  [[ " ${chosen[*]} " != *' fuzz '* ]] || packages+=("${fila_fuzz_packages[@]}")
  fila_install "${packages[@]}" "${fila_test_packages[@]}" &&
    fila_install_offered "${fila_format_packages[@]}" "${fila_browser_packages[@]}" && fila_unpack_servers &>"$logs/servers.log"
}

# Prints how long this run should take, if docs/internals/developing.md gives it a budget.
budget() {
  [[ -z $seeds ]] || return 0
  case $run in
    default) echo '6 min, or 15 the first time' ;;
    full) echo '210 min once everything is built' ;;
    '') [[ $repeat == yes || -n $mode${named[*]} ]] || echo "$((15 * ${#areas[@]})) min once everything is built" ;;
  esac
}

# run_suites SUITE…
run_suites() {
  (($#)) || return 0
  printf '%s\n' "set(chosen $*)" "set(built [[$built]])" "include([[$PWD/tests/suites.cmake]])" >"$FOLDER_OF_RUN/CTestTestfile.cmake"
  ctest --test-dir "$FOLDER_OF_RUN" --output-on-failure --parallel "${CTEST_PARALLEL_LEVEL:-$(($(nproc) > 2 ? 6 : 2 * $(nproc)))}" 2>&1 |
    grep --line-buffered -vE '^( +Start +[0-9]+: |Internal ctest |Test project |Failed test dependencies|$)' |
    sed -u '/^[0-9]*% tests passed, /,$d; /\*\*\*Not Run/d; s/\*\*\*Skipped/ Has skips/'
  return "${PIPESTATUS[0]}"
}

# Prints the times and counts of each step, and ends the run.
finish() {
  local name wall processor ok bad skip passed=0 failed=0 skipped=0 unreached=0
  printf '\n%-24s %8s %12s\n' '' 'wall, s' 'processor, s'
  while read -r name wall processor ok bad skip; do
    printf '%-24s %8s %12s  %s\n' "$name" "$wall" "$processor" "$( ((ok + bad + skip == 0)) || counts "$ok" "$bad" "$skip")"
    show_notes "$name"
    passed=$((passed + ok)) failed=$((failed + bad)) skipped=$((skipped + skip))
  done <"$FOLDER_OF_RUN/results"
  for name in "${chosen[@]}"; do grep -q "^$name " "$FOLDER_OF_RUN/results" || unreached=$((unreached + 1)); done
  while read -r name _; do show_skips "$name"; done <"$FOLDER_OF_RUN/results"
  show_time total "$(budget)"
  show_left_out
  ((unreached == 0)) || echo "suites not reached: $unreached"
  ((failed + unreached == 0)) || echo "./run-tests.sh --failed repeats what has not passed"
  counts "$passed" "$failed" "$skipped"
  if ((skipped > 0)) && [[ ${CI:-} == true ]]; then
    echo "with CI=true, a skipped test fails the run"
    exit 1
  fi
  ((failed + unreached == 0)) || exit 1
  [[ -z $built ]] || ((skipped == 0)) || exit 77
  exit 0
}

choose
[[ $list == no ]] || { printf '%s\n' "${chosen[@]}"; show_left_out >&2; exit 0; }
[[ -n $built ]] || fila_check_system || exit 1
mkdir -p "$pending" && FOLDER_OF_RUN=$(mktemp -d "$logs/run-XXXXXX") || exit 1
export FOLDER_OF_RUN
touch "$FOLDER_OF_RUN"/{results,progress}
# CTest holds a step's output back, so the builds report here.
tail --follow --lines=+1 --pid=$$ "$FOLDER_OF_RUN/progress" &
reporter=$!
trap 'kill "$reporter" 2>/dev/null; rm -rf "$FOLDER_OF_RUN"' EXIT
trap 'exit 130' INT TERM
note_sizes
((${#chosen[@]} + ${#left_out[@]})) || { echo 'nothing to repeat: no suite has failed'; exit 0; }
((${#chosen[@]})) || finish
[[ -n $built ]] || install_packages || finish
echo "logs are in $logs"
mapfile -t first < <(suites "${chosen[@]}" | awk '$4 == "first" { print $1 }')
mapfile -t others < <(suites "${chosen[@]}" | awk '$4 != "first" { print $1 }')
run_suites "${first[@]}" && run_suites "${others[@]}"
finish
