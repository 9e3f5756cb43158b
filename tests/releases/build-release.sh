#!/usr/bin/env bash
# Builds filad and fila of a release from git, once, and prints the folder that has them.
#
# usage: tests/releases/build-release.sh [--check] NAME
#
# NAME is last, a name from releases.json such as 0.6.0, or at least seven digits of that release's commit.
# --check only fails if the release can't be had here.
# Builds are kept in ~/.cache/fila/releases, each under the first eight digits of its commit. If FILA_RELEASES names another
# folder with that layout, it is used instead.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.."
# shellcheck source=scripts/configure.sh
source scripts/configure.sh
# shellcheck source=scripts/tools.sh
source scripts/tools.sh

fail() {
  echo "build-release.sh: $1" >&2
  exit 1
}

# Without Python, because run-tests.sh asks before it installs anything.
field() { sed -n "s/^ *\"$1\": \"\(.*\)\",$/\1/p" tests/releases/releases.json; }

commit_of() {
  case $1 in
    last) field commit | tail -n 1 ;;
    *) paste <(field name) <(field commit) |
      awk -v word="$1" '$1 == word "" || (length(word) >= 7 && index($2, word) == 1) { print $2 }' | grep . ||
      fail "tests/releases/releases.json has no release $1" ;;
  esac
}

is_built() { [[ -x $tree/build/release/bin/filad && -x $tree/build/release/bin/fila ]]; }

# The last release gets main's flags, so that ccache has the files that are unchanged since. Nobody can fix a warning in a
# release, so even in CI, warnings are errors only on the system where it is known to have none.
is_strict() {
  [[ $(commit_of last) == "$commit" ]] &&
    CI='' bash -c 'source scripts/packages.sh && source scripts/configure.sh && fila_is_strict'
}

build() {
  local options=(-DFILA_TESTS=OFF)
  ! is_strict || options+=(-DFILA_WERROR=ON)
  mkdir -p "$tree"
  (
    exec 9<"$tree" && flock 9  # another clone may be building it
    ! is_built || exit 0
    git archive "$commit" | tar -x -C "$tree"
    cd "$tree"
    # A release may need other packages than this build, so its own script installs them.
    bash -c 'source scripts/packages.sh && fila_install "${fila_build_packages[@]}"'
    cmake --preset release "${options[@]}"
    ninja -j "$(fila_jobs)" -C build/release filad fila
  ) </dev/null >&2
}

check=false
[[ ${1:-} != --check ]] || { check=true && shift; }
(($# == 1)) || fail "usage: tests/releases/build-release.sh [--check] NAME"
commit=$(commit_of "$1")
tree=$(realpath -m "${FILA_RELEASES:-$fila_shared_cache/releases}/${commit:0:8}")
if [[ -n ${FILA_RELEASES:-} ]]; then
  $check || is_built || fail "$tree/build/release/bin lacks filad or fila; unset FILA_RELEASES to build them"
else
  git cat-file -e "$commit^{commit}" 2>/dev/null || fail "git does not have $commit; try \`git fetch --unshallow\`"
  $check || build
fi
$check || echo "$tree/build/release/bin"
