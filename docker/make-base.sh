#!/usr/bin/env bash
# Provides the image debian:bookworm-slim, on which docker/Dockerfile is based, or that of another release.
#
# usage: docker/make-base.sh [RELEASE]     RELEASE: bookworm (Debian 12, the default), trixie (Debian 13) or sid (unstable)
#
# If the image does not exist, the script pulls it. If it can't reach a registry, it builds the image with debootstrap from
# apt's mirror (set FILA_MIRROR to use another). This needs root, takes half a minute, and installs debootstrap if necessary.
set -uo pipefail
# shellcheck source=scripts/packages.sh
source "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../scripts/packages.sh"
readonly release=${1:-bookworm}
readonly image=debian:$release-slim pull_seconds_max=300 make_seconds_max=900

case $* in
  '' | bookworm | trixie | sid) ;;
  -h | --help) sed -n '2,/^set /{s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;;
  *) echo "make-base.sh: the release is bookworm, trixie or sid (docker/make-base.sh --help)" >&2; exit 2 ;;
esac

failed() { echo "make-base.sh: $1" >&2; exit 1; }

# mirror_of LABEL: where apt gets that archive from; empty if it doesn't. A mirror has every release.
mirror_of() { apt-get indextargets --format '$(SITE)' "Label: $1" 2>/dev/null | head -n 1; }

command -v docker >/dev/null || fila_install docker.io
command -v docker >/dev/null || failed "docker is missing and could not be installed; see https://docs.docker.com/engine/install"
docker version >/dev/null 2>&1 || failed "the Docker engine does not answer: $(docker version 2>&1 | tail -n 1)"
if docker image inspect "$image" >/dev/null 2>&1; then
  echo "$image is there"
  exit 0
fi
if pulled=$(timeout "$pull_seconds_max" docker pull "$image" 2>&1); then
  echo "pulled $image"
  exit 0
fi
echo "$image can't be pulled ($(tail -n 1 <<<"$pulled")): making it of Debian's packages"

((EUID == 0)) || failed "debootstrap needs root: sudo docker/make-base.sh"
command -v debootstrap >/dev/null || fila_install debootstrap
command -v debootstrap >/dev/null || failed "debootstrap is missing and could not be installed"
[[ -n ${FILA_MIRROR:-$(mirror_of Debian)} ]] || apt-get -qq update  # apt knows its mirrors only once it has their lists
mirror=${FILA_MIRROR:-$(mirror_of Debian)}
[[ -n $mirror ]] || failed "apt uses no mirror of Debian here; set FILA_MIRROR to one"
security=$(mirror_of Debian-Security)
work=$(mktemp -d "${TMPDIR:-/tmp}/fila-base-XXXXXX") || failed "no temporary directory"
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
root=$work/root
timeout "$make_seconds_max" debootstrap --variant=minbase "$release" "$root" "$mirror" >"$work/log" 2>&1 ||
  failed "debootstrap from $mirror failed: $(tail -n 1 "$work/log")"
echo "deb $mirror $release main" >"$root/etc/apt/sources.list"
[[ $release == sid ]] || cat >>"$root/etc/apt/sources.list" <<SOURCES
deb $mirror $release-updates main
${security:+deb $security $release-security main}
SOURCES
# A mirror that is a snapshot has lists with old dates. If this system's apt accepts them, so does the image's.
apt-config dump Acquire::Check-Valid-Until Acquire::Check-Date >"$root/etc/apt/apt.conf.d/99dates"
# As in Debian's slim image: without what nobody reads in a container, and nothing of it with later packages either.
# Nor does dpkg sync each file.
cat >"$root/etc/dpkg/dpkg.cfg.d/docker" <<'DPKG'
force-unsafe-io
path-exclude /usr/share/doc/*
path-include /usr/share/doc/*/copyright
path-exclude /usr/share/locale/*
path-exclude /usr/share/man/*
DPKG
find "$root/usr/share/doc" -type f ! -name copyright -delete
rm -rf "$root"/usr/share/{locale,man}/* "$root"/var/cache/apt/archives/*.deb "$root"/var/lib/apt/lists/* "$root"/var/log/*
tar -C "$root" --numeric-owner -c . | docker import --change 'CMD ["bash"]' \
  --message "made by docker/make-base.sh from $mirror" - "$image" >/dev/null || failed "docker import failed"
echo "made $image from $mirror with $(debootstrap --version)"
