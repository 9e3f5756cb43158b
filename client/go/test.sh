#!/usr/bin/env bash
# Tests the Go package, with the race detector. Prints the results as GoogleTest does.
#
# usage: client/go/test.sh [stubs | tests | quick | race]     without an argument: stubs, then tests
#
# stubs   whether the generated code is current
# tests   those with real nodes need a build (./run-tests.sh makes one)
# quick   most tests, and none with a short deadline. No race detector, for which Go compiles all dependencies again
# race    the same tests with the race detector; they can run beside other suites
set -uo pipefail
readonly part=${1:-all}
case $#/$part in
  0/all | 1/stubs | 1/tests | 1/quick | 1/race) ;;
  *) echo 'usage: client/go/test.sh [stubs | tests | quick | race]' >&2; exit 2 ;;
esac
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")" || exit 1
# shellcheck source=tests/support/results.sh
source ../../tests/support/results.sh
export GOTOOLCHAIN=local

# report NAME COMMAND…: runs the command as one test. If it prints "skip: WHY", it is skipped.
report() {
  local output word=OK
  begin_test "$1"
  output=$("${@:2}" 2>&1) || word=FAILED
  [[ $output != 'skip: '* ]] || word=SKIPPED
  [[ -z $output ]] || echo "${output#skip: }"
  end_test "$word"
}

# The stubs in filapb are those that the protos give now. The versions of the generators don't matter.
current_stubs() {
  local new log status
  command -v protoc >/dev/null || { echo 'skip: protoc is not at hand'; return; }
  new=$(mktemp -d)
  if log=$(../../scripts/make-stubs.sh go "$new" fila.example/fila/filapb 2>&1); then
    diff -r -I '^//.*protoc' "$new" filapb || { echo 'run scripts/make-stubs.sh go'; false; }
  else
    echo "skip: the stubs can't be generated here: ${log##*$'\n'}"
  fi
  status=$?
  rm -rf "$new"
  return "$status"
}

# These tests expect something to happen within a second.
readonly short_deadlines=(
  ACallWithoutTimeForARepeatFailsAtOnce WithoutAnyNodeNothingIsDone AClosedConnectionPointsToTLS
  ALostAnswerMakesTheOutcomeUnknown ALeaseLastsAsLongAsItsHandler AHandlerLearnsThatItsLeaseIsLost
  AWorkerUsesNoMoreOfItsGracePeriodThanItNeeds TasksThatArriveLateInTheirLeaseAreStillDone
  TheLastMomentsOfAWaitDoNotHideItsReason
)
# The test of the installation changes Go's module cache, so it can't run twice at a time.
needs_quiet=$(IFS='|' && echo "^Test(${short_deadlines[*]}|ThePackageInstallsFromAGitURL)$")

# go_test FLAG…: leaves vet to scripts/lint.py. With other flags, it would analyse all dependencies again.
go_test() { go test "$@" -vet=off -count 1 -v . | from_go_test GoClient; }

need_go GoClient client/go
failed=0
if [[ $part == all || $part == stubs ]]; then
  report GoClient.HasCurrentStubs current_stubs || failed=1
fi
case $part in
  all | tests) go_test -race || failed=1 ;;
  quick) go_test -skip "$needs_quiet" || failed=1 ;;
  race) go_test -race -skip "$needs_quiet" || failed=1 ;;
esac
exit "$failed"
