#!/usr/bin/env bash
# Installs clang, builds the fuzz targets, and runs one after the other. Prints gtest's words.
#
# build/fuzz/runs/TARGET has the log, the inputs found so far, and any input that broke a check. To check one again:
# build/fuzz/bin/fuzz --target=TARGET FILE
#
# FUZZ_SEED fixes the seed; 0, the default, takes a random one.
#
# usage: fuzz_test.sh SECONDS [TARGET...]     SECONDS for each target; all targets if none is named
set -u
script=$(realpath "${BASH_SOURCE[0]}")
if [[ ! ${1:-} =~ ^[1-9][0-9]*$ ]]; then
  sed -n '2,/^# usage/{s/^# \{0,1\}//;p}' "$script" >&2
  exit 2
fi
readonly seconds=$1 program=build/fuzz/bin/fuzz input_bytes_max=4096 input_seconds_max=60
shift
cd "$(dirname "$script")/../.." || exit 1
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
# shellcheck source=scripts/configure.sh
source scripts/configure.sh
# shellcheck source=tests/support/results.sh
source tests/support/results.sh

build() {
  fila_install "${fila_build_packages[@]}" "${fila_fuzz_packages[@]}" libgtest-dev libgmock-dev && fila_build_for_tests fuzz fuzz
}

# fuzz TARGET: prints how many inputs it tried, or what it found.
# shellcheck disable=SC2317,SC2329  # run_test calls it
fuzz() {
  local run=build/fuzz/runs/$1
  "$program" "--target=$1" "--prepare=$run" || return
  if TMPDIR=$scratch "$program" "--target=$1" "-max_total_time=$seconds" "-max_len=$input_bytes_max" "-seed=${FUZZ_SEED:-0}" \
    "-timeout=$input_seconds_max" "-dict=$run/words" "-artifact_prefix=$run/" "$run/corpus" &>"$run/log"; then
    grep -E '^#[0-9]+\s+DONE' "$run/log"
  else
    grep -vE '^(#[0-9]|INFO:|\s+NEW_FUNC)' "$run/log"
    return 1
  fi
}

build || exit 1
targets=("$@")
(($#)) || mapfile -t targets < <("$program" --list)
((${#targets[@]})) || exit 1
# Some targets write files for every input, which is much faster in memory.
scratch=$(mktemp -d -p /dev/shm 2>/dev/null || mktemp -d) || exit 1
trap 'rm -rf "$scratch"' EXIT
code=0
for target in "${targets[@]}"; do
  run_test "Fuzz.$target" fuzz "$target" || code=1
done
exit "$code"
