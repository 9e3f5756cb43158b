#!/usr/bin/env bash
# Compiles the TypeScript package with Debian's tsc, and packs it. Prints the path of the archive for `npm install`.
#
# usage: client/typescript/build.sh [DIRECTORY]     default: build/typescript; it is also unpacked to node_modules/fila there
#        client/typescript/build.sh --update        also renews what is committed: dist, and package.json at the top
set -euo pipefail
update=false
case ${1:-} in --update) update=true; shift ;; -*) sed -n '2,/^set /{s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;; esac
output=${1:+$(realpath -m -- "$1")}
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.."
output=${output:-$PWD/build/typescript}
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Debian has Node's types inside its own package nodejs, which a machine with another Node lacks.
fetch_types() {
  local version
  fila_update_lists
  version=$(apt-cache madison nodejs | awk '/dfsg/ { print $3; exit }')
  (cd "$work" && apt-get -qq -o "APT::Sandbox::User=$(id -un)" download "nodejs=$version" && dpkg-deb --extract ./*.deb node)
  mkdir -p .cache
  mv --no-target-directory "$work/node/usr/share/nodejs/@types" .cache/node-types || [[ -d .cache/node-types ]]
}

command -v tsc >/dev/null || fila_install node-typescript >&2
types=/usr/share/nodejs/@types
[[ -d $types/node ]] || types=$PWD/.cache/node-types
[[ -d $types/node ]] || fetch_types >&2

package=$work/package
# Several suites need the package, so the compiler's output is kept until one of its inputs changes.
cache_folder() {
  { tsc --version; find -L client/typescript/{src,*.json,build.sh} "$types/node" -type f -exec sha256sum {} + | sort; } |
    sha256sum | awk '{ print ".cache/typescript/" $1 }'
}

# Keeps nothing if an input has changed meanwhile, the tree is read-only, or another run was faster.
keep() {
  local copy
  [[ $(cache_folder) == "$kept" ]] && mkdir -p "${kept%/*}" && copy=$(mktemp -d "$kept.XXXXXX") || return 0
  { cp -a "$package/dist/." "$copy" && mv --no-target-directory "$copy" "$kept"; } || rm -r "$copy"
}

kept=$(cache_folder)
mkdir "$package"
if [[ -d $kept ]]; then
  cp -r "$kept" "$package/dist"
else
  tsc -p client/typescript --typeRoots "$types" --types node --outDir "$package/dist/node" >&2
  # As ES modules, for browsers and for all bundlers: an ES bundle can't require Node's own modules.
  tsc -p client/typescript --typeRoots "$types" --types node --outDir "$package/dist/web" --module es2022 \
    --declaration false --removeComments >&2
  keep 2>/dev/null
fi
cd client/typescript
cp package.json README.md LICENSE "$package"
node finish.mjs "$package" >"$work/top.json"
if $update; then
  rm -rf dist
  cp -r "$package/dist" dist
  cp "$work/top.json" ../../package.json
fi

archive=$output/fila-$(sed -n 's/^  "version": "\(.*\)",$/\1/p' package.json).tgz
rm -rf "$output/node_modules/fila"
mkdir -p "$output/node_modules/fila"
tar -C "$work" -czf "$archive" --sort=name --owner=0 --group=0 --numeric-owner --mode=u+w,go=rX package
tar -C "$output/node_modules/fila" -xzf "$archive" --strip-components=1
ln -sfn "$types" "$output/node_modules/@types"
echo "$archive"
