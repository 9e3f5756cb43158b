# Reads tests/suites.txt and the logs of its suites. Sourced by .ci/run, run-tests.sh and tests/run-step.sh, at the top of the tree.
# shellcheck shell=bash
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
# shellcheck source=scripts/configure.sh
source scripts/configure.sh
# shellcheck source=scripts/tools.sh
source scripts/tools.sh
fila_find_tools

readonly logs=$PWD/build/test-logs log_tail_lines=60
# Has a file for each suite that was chosen and has not passed yet. It has the size, and the number of --seeds if given.
# shellcheck disable=SC2034
readonly pending=$logs/pending

# suites [NAME…]: the rows of these suites, or of all.
suites() { awk -v names=" $* " '/^[a-z]/ && (names == "  " || index(names, " " $1 " "))' tests/suites.txt; }

# counts PASSED FAILED SKIPPED
counts() { echo "$1 passed, $2 failed$( (($3 == 0)) || echo ", $3 skipped")"; }

# show_time WHAT BUDGET: how long this script has run. The budget can be empty.
show_time() { echo "$1 $((SECONDS / 60)) min $((SECONDS % 60)) s${2:+ (budget on two cores: $2)}"; }

# What the failed tests said, of much the beginning and the end; without one (a build, a crash), the end of the log.
show_failure() {
  local file=$logs/$1.log
  echo "---- $file"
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
    END { exit !found }' "$file" || tail -n "$log_tail_lines" "$file"
  echo "----"
}

# The reason for a skip is what the test said last.
show_skips() {
  awk '/^\[  SKIPPED \] .*\([0-9]+ ms/ { print "skipped " $4 ": " said }
    !/^\[/ && NF { said = $0 }' "$logs/$1.log"
}

# What is worth reading even if the step passed.
show_notes() {
  local file=$logs/$1.log
  case $1 in
    chaos) sed -n '/^fault  /,/^$/p' "$file" ;;
    failover-times) grep 'failover' "$file" ;;
    build-go-tools) sed -n 's/^not installed: /  &/p' "$file" ;;
  esac
}
