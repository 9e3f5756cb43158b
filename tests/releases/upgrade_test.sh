#!/usr/bin/env bash
# Upgrades clusters from the releases to this build, and back. Builds the releases and the Go examples first.
#
# usage: tests/releases/upgrade_test.sh [NAME…] [GOOGLETEST FLAGS]     names as for build-release.sh; default: all
# Needs Go and the target upgrade_tests of build/release.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.."
# shellcheck source=tests/support/results.sh
source tests/support/results.sh

need_go Upgrade examples/go

names=()
while [[ ${1:--} != -* ]]; do names+=("$1") && shift; done
((${#names[@]})) || names=(earlier last)
listed=$(tests/releases/build-release.sh --names "${names[@]}")
mapfile -t names <<<"$listed"
tests/releases/build-release.sh --check "${names[@]}" || skip_suite Upgrade "the releases are not in this git history"

tests=$(build/release/bin/upgrade_tests --gtest_list_tests)
GTEST_FILTER=''
for name in "${names[@]}"; do
  suite=From$(sed -E 's/^([0-9]+\.[0-9]+)\.0/\1/; s/[.-]/_/g' <<<"$name") # From0_4 for 0.4.0
  [[ $tests == *"$suite."* ]] || { echo "upgrade_test.sh: upgrade_test.cc has no suite $suite" >&2; exit 1; }
  programs=$(tests/releases/build-release.sh "$name")
  export "RELEASE_${name//[.-]/_}=$programs"
  GTEST_FILTER+="*$suite.*:"
done
GO_EXAMPLES=$PWD/build/release/go-examples
(cd examples/go && go build -o "$GO_EXAMPLES/" ./producer ./worker)

export GTEST_FILTER GO_EXAMPLES WORKFLOW_LOAD=$PWD/tests/releases/workflow_load.py
export PYTHON_EXAMPLES=$PWD/examples/python PYTHONPATH=$PWD/client/python
unset FILA_RELEASES # the nodes would take it for a setting
exec build/release/bin/upgrade_tests "$@"
