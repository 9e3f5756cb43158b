#!/usr/bin/env bash
# Fails, and prints why, if this machine can't build a Go module: Go is missing or too old, or the modules it needs can't be had.
#
# usage: tests/support/check-go.sh FOLDER     the module's folder, from the top of the tree
set -u
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.." || exit 2
# shellcheck source=scripts/tools.sh
source scripts/tools.sh
readonly download_seconds_max=600

version=$(sed -n 's/^go //p' "$1/go.mod") || exit 2
fila_has_go "$version" || { echo "Go $version or later is not installed"; exit 1; }
problem=$(timeout --foreground --verbose "$download_seconds_max" go -C "$1" mod download 2>&1) ||
  { echo "Go's modules can't be had: ${problem##*$'\n'}"; exit 1; }
