#!/usr/bin/env bash
# Provides the image of a release of Debian. Fails, and prints why, if Docker doesn't answer or the image can't be had.
#
# usage: tests/support/check-image.sh RELEASE
set -u
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.." || exit 2

docker version >/dev/null 2>&1 || { echo 'no Docker engine answers'; exit 1; }
problem=$(docker/make-base.sh "$1" 2>&1) || { echo "there is no image of Debian $1: ${problem##*$'\n'}"; exit 1; }
