# Prints results as GoogleTest does, which is how run-tests.sh counts them. Sourced by the tests that are scripts.
# shellcheck shell=bash

begin_test() {
  test_name=$1 test_began=${EPOCHREALTIME/[.,]/}
  echo "[ RUN      ] $test_name"
}

# end_test OK|FAILED|SKIPPED: fails if the test did. What the test printed last is the reason for a skip.
end_test() {
  local -A words=([OK]='       OK ' [FAILED]='  FAILED  ' [SKIPPED]='  SKIPPED ')
  echo "[${words[$1]}] $test_name ($(((${EPOCHREALTIME/[.,]/} - test_began) / 1000)) ms)"
  [[ $1 != FAILED ]]
}

# run_test NAME COMMAND…
run_test() {
  begin_test "$1"
  if "${@:2}"; then end_test OK; else end_test FAILED; fi
}

# skip_suite NAME WHY: ends the script.
skip_suite() {
  begin_test "$1"
  echo "$2"
  end_test SKIPPED
  exit 0
}

# need_go NAME FOLDER: ends the script with a skip, unless Go can build the module in that folder of the tree.
need_go() {
  local problem
  problem=$("${BASH_SOURCE[0]%/*}/check-go.sh" "$2") || skip_suite "$1" "$problem"
}

# need_image NAME RELEASE: ends the script with a skip, unless Docker has the image of that release of Debian, or can get it.
need_image() {
  local problem
  problem=$("${BASH_SOURCE[0]%/*}/check-image.sh" "$2") || skip_suite "$1" "$problem"
}

# script_is_test NAME: the rest of the script is one test, with the new folder $work. It ends with pass, fail WHY or
# skip WHY, which call the script's function clean_up.
# shellcheck disable=SC2317,SC2329  # the script calls them
script_is_test() {
  begin_test "$1"
  work=$(mktemp -d "${TMPDIR:-/tmp}/fila-test-XXXXXX")
  trap 'fail interrupted' INT TERM EXIT
  pass() { end_script OK; }
  fail() { echo "$1; files and logs are kept in $work"; end_script FAILED; }
  skip() { echo "$1"; end_script SKIPPED; }
}

end_script() {
  trap - EXIT
  clean_up
  [[ $1 == FAILED ]] || rm -rf "$work"
  end_test "$1"
  exit
}

# from_go_test SUITE: translates the output of `go test -v`. Subtests are indented, and count with their test.
from_go_test() {
  awk -v suite="$1" '
    BEGIN { word["PASS:"] = "       OK "; word["FAIL:"] = "  FAILED  "; word["SKIP:"] = "  SKIPPED " }
    { name = $3; sub(/^Test/, suite ".", name); sub(/^Example/, suite ".Example", name) }
    /^=== RUN +[^\/]+$/ { $0 = "[ RUN      ] " name }
    /^--- (PASS|FAIL|SKIP): / { $0 = sprintf("[%s] %s (%d ms)", word[$2], name, substr($4, 2) * 1000) }
    { print; fflush() }'
}
