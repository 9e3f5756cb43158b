#!/usr/bin/env bash
# Chooses suites from tests/suites.txt, lets CTest build and run them, and sums up. `./run-tests.sh --help` has the options.
set -u
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")" || exit 1

usage() {
  cat <<'HELP'
usage: ./run-tests.sh [--quick | --full] [--failed] [--built DIR] [SUITE…]

Installs what is missing, builds what the suites need, and runs them: all suites of the run, or only those named (see
tests/suites.txt). The checks that need no build come first, and end the run if they fail.

  (no option)  what CI runs: the tests on real processes, two minutes of chaos, 4,000 simulated runs, the linters, the
               upgrade from the last release, and short runs of the sanitizers and fuzzers
  --quick      before each commit: unit and scenario tests, 1,000 simulated runs, half a minute of chaos
  --full       also more tests with the sanitizers, two minutes of each fuzzer, 100,000 simulated runs, failover times, a copy
               of 1 GiB of tasks, upgrades from all releases, the Go examples, containers, the package, and bare systems
  --failed     the suites that failed or were not reached, and have not passed since; each at the size that it had
  --built DIR  take the test programs from the build directory DIR as they are, and install no packages; a relative path
               starts at the top of the tree. Most suites in Python and shell still take filad and fila from build/release

Suites run side by side; CTEST_PARALLEL_LEVEL=1 runs one at a time. A test that can't run here is skipped, with its reason.
With CI=true, a skip fails the run, and warnings are errors. Without git's history, the upgrades are left out.
Logs are in build/test-logs. Exit code: 0 if all tests passed, 1 if not, 2 for a wrong option; with --built, 77 after a skip.
HELP
}

wrong() { echo "run-tests.sh: $1 (see ./run-tests.sh --help)" >&2; exit 2; }

# shellcheck source=tests/support/suites.sh
source tests/support/suites.sh
mode='' built='' repeat=no chosen=() left_out=()
while (($#)); do
  case $1 in
    --quick | --full) mode=${1#--} ;;
    --failed) repeat=yes ;;
    --built)
      [[ -n ${2:-} ]] || wrong '--built needs a build directory'
      built=$(realpath -m -- "$2")
      [[ -d $built/bin ]] || wrong "--built needs a build directory, but there is no $built/bin"
      shift ;;
    --help | -h) usage; exit 0 ;;
    -*) wrong "unknown option '$1'" ;;
    *) suites | cut -d ' ' -f 1 | grep -qxF -- "$1" || wrong "tests/suites.txt has no suite '$1'"; chosen+=("$1") ;;
  esac
  shift
done

# Completes `chosen`, and notes each suite as pending, with the size of its run.
choose() {
  local suite from needs named=" ${chosen[*]} " size
  local -A rank=([quick]=1 [default]=2 [full]=3)
  chosen=()
  while read -r suite from _ needs _; do
    size=${mode:-default}
    if [[ $repeat == yes && -e $pending/$suite ]]; then
      size=${mode:-$(<"$pending/$suite")}
    elif [[ $repeat == yes || $named != '  ' ]]; then
      [[ $named == *" $suite "* ]] || continue
    else
      ((rank[$from] <= rank[$size])) || continue
    fi
    if [[ $needs =~ old:([[:alnum:]]+) ]] && ! tests/releases/build-release.sh --check "${BASH_REMATCH[1]}" 2>/dev/null; then
      left_out+=("$suite")
    else
      chosen+=("$suite")
      echo "$size" >"$pending/$suite"
    fi
  done < <(suites)
}

install_packages() {
  local packages=("${fila_build_packages[@]}" "${fila_quick_packages[@]}") offered=("${fila_format_packages[@]}")
  if suites "${chosen[@]}" | grep -qvE '^\S+ +quick '; then
    packages+=("${fila_test_packages[@]}") offered+=("${fila_browser_packages[@]}")
  fi
  [[ " ${chosen[*]} " != *' fuzz '* ]] || packages+=("${fila_fuzz_packages[@]}")
  fila_install "${packages[@]}" && fila_install_offered "${offered[@]}" && fila_unpack_servers &>"$logs/servers.log"
}

# run_suites SUITE…
run_suites() {
  (($#)) || return 0
  printf '%s\n' "set(chosen $*)" "set(built [[$built]])" "set(mode ${mode:-default})" "include([[$PWD/tests/suites.cmake]])" \
    >"$FOLDER_OF_RUN/CTestTestfile.cmake"
  ctest --test-dir "$FOLDER_OF_RUN" --output-on-failure --parallel "${CTEST_PARALLEL_LEVEL:-$(($(nproc) > 2 ? 6 : 2 * $(nproc)))}" 2>&1 |
    grep --line-buffered -vE '^( +Start +[0-9]+: |Internal ctest |Test project |Failed test dependencies|$)' |
    sed -u '/^[0-9]*% tests passed, /,$d; /\*\*\*Not Run/d'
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
  echo "total $SECONDS s"
  ((${#left_out[@]} == 0)) || echo "left out, because git's history of the releases is not here: ${left_out[*]}"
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

mkdir -p "$pending" && FOLDER_OF_RUN=$(mktemp -d "$logs/run-XXXXXX") || exit 1
export FOLDER_OF_RUN
trap 'rm -rf "$FOLDER_OF_RUN"' EXIT
trap 'exit 130' INT TERM
touch "$FOLDER_OF_RUN/results"
choose
((${#chosen[@]} + ${#left_out[@]})) || { echo 'nothing to repeat: no suite has failed'; exit 0; }
((${#chosen[@]})) || finish
[[ -n $built ]] || install_packages || finish
echo "logs are in $logs$([[ -n $built ]] || echo '; a first build takes many minutes')"
mapfile -t first < <(suites "${chosen[@]}" | awk '$3 == "first" { print $1 }')
mapfile -t others < <(suites "${chosen[@]}" | awk '$3 != "first" { print $1 }')
run_suites "${first[@]}" && run_suites "${others[@]}"
finish
