#!/usr/bin/env bash
# Upgrades clusters from the last release to this build, and back. Builds that release and the Go examples first.
#
# usage: tests/releases/upgrade_test.sh [GOOGLETEST FLAGS]
# Needs Go and the target upgrade_tests of build/release.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.."
# shellcheck source=tests/support/results.sh
source tests/support/results.sh

need_go Upgrade examples/go

tests/releases/build-release.sh --check last || skip_suite Upgrade "the last release is not in this git history"

LAST_RELEASE=$(tests/releases/build-release.sh last)
GO_EXAMPLES=$PWD/build/release/go-examples
(cd examples/go && go build -o "$GO_EXAMPLES/" ./producer ./worker)

export LAST_RELEASE GO_EXAMPLES WORKFLOW_LOAD=$PWD/tests/releases/workflow_load.py
export PYTHON_EXAMPLES=$PWD/examples/python PYTHONPATH=$PWD/client/python
unset FILA_RELEASES # the nodes would take it for a setting
exec build/release/bin/upgrade_tests "$@"
