#!/usr/bin/env bash
# Unpacks Debian packages that the tests need, but that this system can't install, into ~/.cache/fila/packages/NAME, once.
# Prints that folder.
#
# usage: scripts/fetch-packages.sh NAME
#
#   opentelemetry, django, podman-compose   for PYTHONPATH; they are pure Python, so they work on other releases too
#   compose                                 Compose 2 and buildx, in cli-plugins
#
# apt gets its own lists for this, and installs nothing. It uses its mirror of Debian, or FILA_MIRROR.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
# shellcheck source=scripts/tools.sh
source scripts/tools.sh

suites=(unstable) kept=usr/lib/python3/dist-packages
case ${1:-} in
  opentelemetry) packages=(python3-opentelemetry-{api,sdk,semantic-conventions} python3-typing-extensions) ;;
  django)
    suites+=(trixie-backports)  # for Django 5.2: Debian 12's Python is too old for Django 6, which unstable will get
    packages=(python3-django{/trixie-backports,-tasks,-stubs-ext} python3-{asgiref,sqlparse,typing-extensions})
    ;;
  podman-compose) suites=(trixie) packages=(podman-compose python3-{dotenv,yaml}) ;;
  compose) suites=(trixie) packages=(docker-{compose,buildx}/trixie) kept=usr/libexec/docker ;;
  *) sed -n '2,/^set /s/^# \?//p' scripts/fetch-packages.sh >&2; exit 2 ;;
esac
readonly folder=$fila_shared_cache/packages/$1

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
  local package apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=-
    -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work" -o "APT::Sandbox::User=$(id -un)")
  "${apt[@]}" update
  "${apt[@]}" download "${packages[@]}"
  for package in ./*.deb; do dpkg-deb --extract "$package" root; done
  mv --no-target-directory "root/$kept" "$folder" || [[ -d $folder ]]  # another run can be faster
}

[[ -d $folder ]] || fetch >&2
echo "$folder"
