#!/usr/bin/env bash
# Collects the licenses of files from Debian's packages, and of the code that is compiled into filad and fila.
# stage-archive.sh runs this at the top of the tree.
#
# usage: collect-licenses.sh NEW_DIRECTORY FILE…
set -euo pipefail
readonly licenses=$1
# One header of each library whose code is in the programs even if they load no file of it.
readonly headers=(/usr/include/{CLI/CLI.hpp,boost/version.hpp,nlohmann/json.hpp,toml++/toml.h,utf8.h})

# Prints the package of each file.
packages_of() {
  local files file owners
  mapfile -t files < <(realpath -- "$@")
  # Debian 12's packages list some files of /usr/lib under /lib, so about half of these names are unknown.
  owners=$(dpkg-query --search "${files[@]}" "${files[@]#/usr}" 2>/dev/null) || true
  for file in "${files[@]}"; do
    awk -F ': ' -v file="$file" '!/^diversion / && ($2 == file || "/usr" $2 == file) { print $1; found = 1 } END { exit !found }' \
      <<<"$owners" || { echo "collect-licenses.sh: $file is from no package, so its license is unknown" >&2; return 1; }
  done
}

# The Apache license wants NOTICE files passed on. Debian may put one into any package of the source $1.
copy_notices() {
  local package source notice
  while read -r package source; do
    [[ $source == "$1" ]] || continue
    for notice in "/usr/share/doc/$package"/NOTICE*; do
      [[ ! -e $notice ]] || install -m 644 -t "$2" "$notice"
    done
  done <<<"$installed"
}

packages=$(packages_of "${@:2}" "${headers[@]}" | sort -u)
installed=$(dpkg-query --show --showformat '${Package} ${source:Package}\n')
mkdir "$licenses"
cp packaging/download/licenses.md.in "$licenses/README.md"
# shellcheck disable=SC2016  # dpkg-query expands them
xargs dpkg-query --show --showformat '${Package} ${Version} ${source:Package} ${source:Version}\n' <<<"$packages" |
  while read -r package version source source_version; do
    install -D -m 644 -t "$licenses/$package" "/usr/share/doc/$package/copyright"
    copy_notices "$source" "$licenses/$package"
    echo "| $package | $version | $source=$source_version |" >>"$licenses/README.md"
  done
cp -rL /usr/share/common-licenses "$licenses"
# Each of these begins with its copyright and license.
cp -r protos/third_party "$licenses/protos"
