#!/usr/bin/env bash
# Lays out the archive's files: those of the Debian package and the wheel, and what the package would get from apt.
# scripts/make-release.sh runs this at the top of the tree.
#
# usage: stage-archive.sh DEB WHEEL NEW_DIRECTORY
set -euo pipefail
readonly deb=$1 wheel=$2 root=$3
readonly on_demand=(libcurl.so.4 libpq.so.5)  # fila loads them with dlopen, for work --post and for outbox

unpack_package() {
  local package=$root/package
  mkdir "$root"
  dpkg-deb --extract "$deb" "$package"
  mv "$package"/usr/{bin,share} "$root"
  rm -r "$root/share/lintian"
  install -D -m 644 -t "$root/share/fila" packaging/debian/fila.sysusers
  sed 's|/usr/|/opt/fila/|g' packaging/debian/fila.service >"$root/share/fila/fila.service"
  rm -r "$package"
}

# Like ldd. The loader looks for a preloaded library in the same places as for dlopen.
trace_loading() {
  env -u LD_LIBRARY_PATH -u LD_PRELOAD LD_TRACE_LOADED_OBJECTS=1 "$root/bin/filad"
  env -u LD_LIBRARY_PATH LD_PRELOAD="${on_demand[*]}" LD_TRACE_LOADED_OBJECTS=1 "$root/bin/fila"
}

# Prints the libraries that the programs load, except glibc's: those must match the system's loader and name services.
libraries() {
  trace_loading | sed -n 's/^\t.* => \(\/.*\) (0x.*/\1/p' | sort -u |
    awk -F / 'NR == FNR { glibc[$NF]; next } !($NF in glibc)' <(dpkg-query --listfiles "libc6:$(dpkg --print-architecture)") -
}

bundle_libraries() {
  local outside name
  install -D -m 644 -t "$root/lib" "$@"
  for name in "${on_demand[@]}"; do
    [[ -e $root/lib/$name ]] || { echo "stage-archive.sh: this system lacks $name; install ${name/.so./}" >&2; return 1; }
  done
  # Unlike RUNPATH, RPATH also applies to what the libraries load, so they stay unchanged, and it beats LD_LIBRARY_PATH.
  # shellcheck disable=SC2016  # the loader expands it
  patchelf --force-rpath --set-rpath '$ORIGIN/../lib' "$root"/bin/{filad,fila}
  outside=$(libraries | grep -vF "$(realpath "$root")/") || return 0
  echo "stage-archive.sh: the programs still load these from the system: $outside" >&2
  return 1
}

unpack_package
mapfile -t bundled < <(libraries)
bundle_libraries "${bundled[@]}"
# common/time/bundled_zones.h looks here.
tar -C /usr/share -c --exclude=zoneinfo/{localtime,posix,right} zoneinfo | tar -C "$root/share/fila" -x
/usr/bin/python3 -m zipfile --extract "$wheel" "$root/python"
cp client/python/{pyproject.toml,README.md,LICENSE} "$root/python"  # so that pip can install the folder, as in a clone
cp run-local.sh LICENSE "$root"
# So that the manual's commands work at the top of the archive, as they do at the top of a clone.
ln -s share/doc/fila/{client,docker,examples,scripts} "$root"
packaging/download/collect-licenses.sh "$root/licenses" "${bundled[@]}" /usr/share/zoneinfo/tzdata.zi
