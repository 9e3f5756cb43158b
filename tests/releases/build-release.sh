#!/usr/bin/env bash
# Builds filad and fila of releases from git, once, and prints the folders that have them.
#
# usage: tests/releases/build-release.sh [--check | --names] NAME…
#
# A NAME is a name from releases.json such as 0.4.0, at least seven digits of that release's commit, last, or earlier.
# --check only fails if one can't be had here, and --names only prints their names.
# Builds are kept in ~/.cache/fila/releases/SHORT_COMMIT. If FILA_RELEASES names another folder with that layout, it is used instead.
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

# Prints the name, commit and short commit of each release that the word stands for.
releases_of() {
  paste -d ' ' <(field name) <(field commit) <(field short_commit) | case $1 in
    last) tail -n 1 ;;
    earlier) head -n -1 ;;
    *) awk -v word="$1" '$1 == word "" || (length(word) >= 7 && index($2, word) == 1)' | grep . ||
      fail "tests/releases/releases.json has no release $1" ;;
  esac
}

is_built() { [[ -x $tree/build/release/bin/filad && -x $tree/build/release/bin/fila ]]; }

# The last release gets main's flags, so that ccache has the files that are unchanged since. Nobody can fix a warning in a
# release, so even in CI, warnings are errors only on the system where it is known to have none.
is_strict() {
  [[ $(releases_of last) == "$name "* ]] &&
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

only=''
case ${1:-} in --check | --names) only=$1 && shift ;; esac
(($#)) || fail "usage: tests/releases/build-release.sh [--check | --names] NAME…"
for word; do releases_of "$word"; done | while read -r name commit short_commit; do
  [[ $only != --names ]] || { echo "$name" && continue; }
  tree=$(realpath -m "${FILA_RELEASES:-$fila_shared_cache/releases}/$short_commit")
  if [[ -n ${FILA_RELEASES:-} ]]; then
    [[ $only == --check ]] || is_built || fail "$tree/build/release/bin lacks filad or fila; unset FILA_RELEASES to build them"
  else
    git cat-file -e "$commit^{commit}" 2>/dev/null || fail "git does not have $commit; try \`git fetch --unshallow\`"
    [[ $only == --check ]] || build
  fi
  [[ $only == --check ]] || echo "$tree/build/release/bin"
done
