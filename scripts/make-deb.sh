#!/usr/bin/env bash
# Builds the Debian package of Fila: filad as a systemd service, fila, man pages, and shell completion.
#
# usage: scripts/make-deb.sh [--programs DIRECTORY] [--output DIRECTORY] [VERSION]
#
# The package is build/fila_VERSION_ARCHITECTURE.deb; `apt install ./build/fila_*.deb` installs it. Without VERSION, the
# version has the time of the last commit, so that apt takes a package of newer code as an upgrade. --programs takes filad
# and fila from that directory. Without it, the script compiles them, which takes some minutes the first time. --output
# puts the package and its working folder, deb, there instead of in build.
#
# The package depends on the libraries of the system that builds it, so it installs only on the same release of Debian.
set -euo pipefail
programs='' version='' output=build
while (($#)); do
  case $1 in
    -h | --help) sed -n '2,/^set /{s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;;
    --programs) programs=$(realpath -- "${2:?--programs needs a directory}"); shift ;;
    --output) output=$(realpath -m -- "${2:?--output needs a directory}"); shift ;;
    -*) echo "make-deb.sh: there is no option $1 (scripts/make-deb.sh --help)" >&2; exit 2 ;;
    *) version=$1 ;;
  esac
  shift
done
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
# shellcheck source=scripts/configure.sh
source scripts/configure.sh
readonly tree=$output/deb
readonly staged=$tree/staged

version_of_tree() {
  local project commit
  project=$(fila_version)
  commit=$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M%S --format=%cd 2>/dev/null) || commit=
  echo "$project${commit:++git$commit}"
}

# The programs of build/release, which report the package's version until they are built again.
build() {
  fila_build_programs
  trap 'cmake -DFILA_VERSION= build/release >/dev/null' EXIT
  cmake "-DFILA_VERSION=$version" build/release >/dev/null
  ninja -C build/release filad fila
  programs=build/release/bin
}

# The template of all settings, with the service's own data directory.
settings() {
  cat <<'TOML'
# Settings of the service fila, which reads them from /etc/fila/fila.toml. After a change, run `systemctl restart fila`.
# This node is a cluster of its own, and only this machine can reach it. `man filad` explains how to make a cluster of
# several machines.

TOML
  sed -e '1,/^$/d' -e 's|^#data_dir = .*|data_dir = "/var/lib/fila"|' docker/fila.toml
}

stage() {
  local completions=$staged/usr/share
  [[ $output != build ]] || rm -rf "$tree" build/fila_*.deb
  [[ ! -e $tree ]] || { echo "make-deb.sh: $tree exists already; remove it, or choose another --output" >&2; exit 2; }
  mkdir -p "$tree" "$staged"/{etc,usr/share}/fila "$completions"/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
  cp -r packaging/debian "$tree/debian"
  printf ' .\n It was built for %s, and needs its libraries.\n' "$(fila_system PRETTY_NAME)" >>"$tree/debian/control"
  install -D -t "$staged/usr/bin" "$programs"/{filad,fila}
  strip --strip-debug "$staged"/usr/bin/*
  install -t "$staged/usr/bin" scripts/make-certificates.sh
  # Not in /etc: the service starts once it has settings there.
  settings >"$staged/usr/share/fila/fila.toml"
  "$programs/fila" completion bash >"$completions/bash-completion/completions/fila"
  "$programs/fila" completion zsh >"$completions/zsh/vendor-completions/_fila"
  "$programs/fila" completion fish >"$completions/fish/vendor_completions.d/fila.fish"
  scripts/make-man.py "$programs" "$tree/man"
  # In their folders, so that the links between them work, and so do the commands in them.
  install -D -m 644 -t "$tree/docs" README.md CHANGELOG.md docker/alerts.yml
  tar -c --exclude=__pycache__ docs docker examples protos/fila/v1 protos/third_party docker-compose*.yml run-local.sh \
    scripts/{link.py,make-certificates.sh,packages.sh} client/sandbox | tar -x -C "$tree/docs"
  cat >"$tree/debian/changelog" <<CHANGELOG
fila ($version) unstable; urgency=medium

  * Built from the source of Fila $version.

 -- Fila maintainers <fila@localhost>  $(git log -1 --format=%cD 2>/dev/null || date -R)
CHANGELOG
}

version=${version:-$(version_of_tree)}
fila_install "${fila_deb_packages[@]}"
[[ -n $programs ]] || build
stage
(cd "$tree" && debian/rules binary >log 2>&1) || { tail -n 20 "$tree/log" >&2; exit 1; }
echo "$output/fila_${version}_$(dpkg --print-architecture).deb"
