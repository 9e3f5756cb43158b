#!/usr/bin/env bash
# Unpacks OpenTelemetry for Python into .cache/opentelemetry, once, and prints the folder for PYTHONPATH.
#
# Only Debian unstable has these packages. They are pure Python, so they work on other releases too. apt gets its own lists for
# this, and installs nothing. It uses its mirror of Debian, or FILA_MIRROR.
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
readonly folder=$PWD/.cache/opentelemetry

# shellcheck disable=SC2016  # apt expands it
mirror() { echo "${FILA_MIRROR:-$(apt-get indextargets --format '$(SITE)' 'Label: Debian' | sed -n 1p)}"; }

fetch() {
  [[ -n $(mirror) ]] || fila_update_lists  # apt knows its mirrors only once it has their lists
  [[ -n $(mirror) ]] || { echo 'apt uses no mirror of Debian here; set FILA_MIRROR to one'; return 1; }
  mkdir -p .cache
  work=$(mktemp -d "$folder-XXXXXX")
  trap 'rm -rf "$work"' EXIT
  cd "$work"
  mkdir -p lists/partial
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] $(mirror) unstable main" >sources.list
  local package apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=-
    -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work" -o "APT::Sandbox::User=$(id -un)")
  "${apt[@]}" update
  "${apt[@]}" download python3-opentelemetry-{api,sdk,semantic-conventions} python3-typing-extensions
  for package in ./*.deb; do dpkg-deb --extract "$package" root; done
  mv --no-target-directory root/usr/lib/python3/dist-packages "$folder" || [[ -d $folder ]]  # another run can be faster
}

[[ -d $folder ]] || fetch >&2
echo "$folder"
