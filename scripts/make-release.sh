#!/usr/bin/env bash
# Makes a folder with all that a release offers: an archive of filad and fila, the Debian package, the Python wheel,
# the archive for npm, a README and checksums.
#
# usage: scripts/make-release.sh [--programs DIRECTORY] [--output DIRECTORY]
#
#   --programs  takes filad and fila, built on this system, from that directory. Without it, the script compiles them, which
#               takes some minutes the first time
#   --output    a new or empty directory for the files (default: build/download, which is replaced)
#
# It needs Debian, and installs missing packages with apt. Run it on Debian 12: the archive needs at least the glibc of the
# system that made it.
set -euo pipefail
readonly glibc_of_debian_12=2.36

wrong() { echo "make-release.sh: $1 (see scripts/make-release.sh --help)" >&2; exit 2; }

programs='' output=''
while (($#)); do
  case $1 in
    -h | --help) sed -n '2,/^set /{s/^# \{0,1\}//p}' "${BASH_SOURCE[0]}"; exit 0 ;;
    --programs | --output)
      [[ -n ${2:-} ]] || wrong "$1 needs a directory"
      printf -v "${1#--}" %s "$(realpath -m -- "$2")"
      shift ;;
    *) wrong "unknown argument '$1'" ;;
  esac
  shift
done
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
# shellcheck source=scripts/configure.sh
source scripts/configure.sh

check_versions() {
  local program reported
  for program in filad fila; do
    reported=$("$programs/$program" --version) || wrong "$programs has no $program that runs here"
    [[ $reported == "$program $version" ]] || wrong "$programs has $reported, but this tree is $version; build it again"
  done
  grep -qF "VERSION = \"$version\"" client/python/fila/_work/_worker_info.py ||
    wrong "client/python/fila/_work/_worker_info.py must have the version of CMakeLists.txt, $version"
  grep -qF "\"version\": \"$version\"" client/typescript/package.json ||
    wrong "client/typescript/package.json must have the version of CMakeLists.txt, $version"
}

# Prints the README packaging/download/$1 with the facts of this release.
fill_in() {
  sed -e "s|@VERSION@|$version|g; s|@SYSTEM@|$system|g; s|@GLIBC@|$glibc|g; s|@MACHINE@|$(uname -m)|g" \
    -e "s|@RUNS_ON@|$runs_on|g; s|@ARCHIVE@|$archive|g; s|@DEB@|$deb|g; s|@WHEEL@|$wheel|g; s|@NPM@|$npm|g" "packaging/download/$1"
}

make_deb() {
  scripts/make-deb.sh --programs "$programs" --output "$work" "$version" >/dev/null
  mv "$work"/*.deb "$files/$deb"
}

# From a copy, because building leaves files in the source.
make_wheel() {
  mkdir "$work/python"
  tar -C client/python -c --exclude=__pycache__ fila pyproject.toml README.md LICENSE | tar -C "$work/python" -x --no-same-permissions
  /usr/bin/python3 -m pip wheel --quiet --disable-pip-version-check --no-cache-dir --no-index --no-build-isolation --no-deps \
    --wheel-dir "$files" "$work/python"
}

make_archive() {
  packaging/download/stage-archive.sh "$files/$deb" "$files/$wheel" "$work/$archive"
  fill_in archive.md.in >"$work/$archive/README.md"
  tar -C "$work" -czf "$files/$archive.tar.gz" --sort=name --owner=0 --group=0 --numeric-owner --mode=u+w,go=rX "$archive"
}

fila_has_apt || wrong "it needs Debian, whose packages provide the libraries and their licenses"
[[ ! -e $output || (-d $output && -z $(ls -A "$output")) ]] || wrong "--output $output is not an empty directory"
if [[ -z $programs ]]; then
  fila_build_programs
  programs=$PWD/build/release/bin
fi
version=$(fila_version)
check_versions
fila_install "${fila_deb_packages[@]}" "${fila_release_packages[@]}"

system=$(fila_system PRETTY_NAME)
system_release=$(fila_system VERSION_ID)
glibc=$(getconf GNU_LIBC_VERSION | cut -d ' ' -f 2)
runs_on='It runs on Debian 12, 13 and unstable.'
if dpkg --compare-versions "$glibc" gt "$glibc_of_debian_12"; then
  runs_on='It does not run on Debian 12.'
  echo "make-release.sh: this system has glibc $glibc, so the archive will not run on Debian 12; to support that, make it there" >&2
fi
archive=fila-$version-linux-$(uname -m)
deb=fila_${version}_$(fila_system ID)${system_release:--$(fila_system VERSION_CODENAME)}_$(dpkg --print-architecture).deb
wheel=fila-$version-py3-none-any.whl
npm=fila-$version.tgz

umask 022
work=$(mktemp -d "${TMPDIR:-/tmp}/fila-release-XXXXXX")
trap 'rm -rf "$work"' EXIT
files=$work/files
mkdir "$files"
make_deb
make_wheel
make_archive
mv "$(client/typescript/build.sh "$work/typescript")" "$files/$npm"
fill_in folder.md.in >"$files/README.md"
(cd "$files" && sha256sum "$archive.tar.gz" "$deb" "$wheel" "$npm" README.md >SHA256SUMS)

if [[ -z $output ]]; then
  output=$PWD/build/download
  rm -rf "$output"
fi
mkdir -p "$output"
mv "$files"/* "$output"
printf '%s\n' "$output"/*
