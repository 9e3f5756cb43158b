#!/usr/bin/env bash
# Unpacks Debian packages that the tests need, but that this system can't install, into ~/.cache/fila/packages/NAME, once.
# Prints that folder.
#
# usage: scripts/fetch-packages.sh NAME
#
#   opentelemetry, django, podman-compose   for PYTHONPATH; they are pure Python, so they work on other releases too
#   compose                                 Compose 2 and buildx, in cli-plugins
#   arm64                                   a sysroot with the libraries of filad and fila, for this release of Debian
#
# apt gets its own lists for this, and installs nothing. It uses its mirror of Debian, or FILA_MIRROR.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
# shellcheck source=scripts/tools.sh
source scripts/tools.sh

download() { "${apt[@]}" download "${packages[@]}"; }

# Gets all that a bare system would need for the packages, because its list of installed ones is empty.
download_with_dependencies() {
  "${apt[@]}" -o "Dir::Cache::Archives=$work" satisfy --download-only --no-install-recommends "${packages[@]}"
}

unpack() { for package in ./*.deb; do dpkg-deb --extract "$package" root; done; }

# Absolute paths would lead to this system's libraries.
make_sysroot() {
  local link
  find root -lname '/*.so*' | while read -r link; do ln -sfnr "root$(readlink "$link")" "$link"; done
  [[ -e root/lib ]] || ln -s usr/lib root/lib  # since Debian 13, libraries are only in /usr
  # shellcheck disable=SC2016  # CMake expands it
  sed -i 's|"/usr|"${CMAKE_SYSROOT}/usr|g' root/usr/lib/*/cmake/Snappy/SnappyTargets*.cmake
}

name=${1:-} suites=(unstable) kept=usr/lib/python3/dist-packages options=() steps=(download unpack)
case $name in
  opentelemetry) packages=(python3-opentelemetry-{api,sdk,semantic-conventions} python3-typing-extensions) ;;
  django)
    suites+=(trixie-backports)  # for Django 5.2: Debian 12's Python is too old for Django 6, which unstable will get
    packages=(python3-django{/trixie-backports,-tasks,-stubs-ext} python3-{asgiref,sqlparse,typing-extensions})
    ;;
  podman-compose) suites=(trixie) packages=(podman-compose python3-{dotenv,yaml}) ;;
  compose) suites=(trixie) packages=(docker-{compose,buildx}/trixie) kept=usr/libexec/docker ;;
  arm64)
    # gRPC's files for CMake insist on its plugins, although the build runs those of this system.
    mapfile -t packages < <(printf '%s\n' "${fila_build_packages[@]}" | grep -E -- '-(dev|grpc)$')
    suites=("$(fila_system VERSION_CODENAME)") kept='' steps=(download_with_dependencies unpack make_sysroot)
    options=(-o APT::Architecture=arm64 -o APT::Architectures=arm64 -o Dir::State::Status=/dev/null
      -o Debug::NoLocking=1)
    name+=-$(cksum <<<"${suites[*]} ${packages[*]}" | cut -d ' ' -f 1)  # a new library needs a new sysroot
    ;;
  *) sed -n '2,/^set /s/^# \?//p' scripts/fetch-packages.sh >&2; exit 2 ;;
esac
readonly folder=$fila_shared_cache/packages/$name

# shellcheck disable=SC2016  # apt expands it
mirror() { echo "${FILA_MIRROR:-$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | sed -n 1p)}"; }

fetch() {
  [[ -n $(mirror) ]] || fila_update_lists  # apt knows its mirrors only once it has their lists
  [[ -n $(mirror) ]] || { echo 'apt uses no mirror of Debian here; set FILA_MIRROR to one'; return 1; }
  mkdir -p "${folder%/*}"
  work=$(mktemp -d "$folder-XXXXXX")
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  mkdir -p lists/partial
  for suite in "${suites[@]}"; do
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $(mirror) $suite main"
  done >sources.list
  local step apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=-
    -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work" -o "APT::Sandbox::User=$(id -un)" "${options[@]}")
  "${apt[@]}" update
  for step in "${steps[@]}"; do "$step"; done
  mv --no-target-directory "root/$kept" "$folder" || [[ -d $folder ]]  # another run can be faster
}

[[ -d $folder ]] || fetch >&2
echo "$folder"
