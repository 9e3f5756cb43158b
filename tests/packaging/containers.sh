# A copy of this tree, without git's history, in a bare Debian container. Sourced by the tests that build there, at the top of
# the tree.
#
# They need a Docker engine; docker/make-base.sh makes the images. Compiled files stay in this machine's ccache, so only the first
# run is slow. DOCKER_RUN_OPTIONS has more options for `docker run`, such as --cpus=1.
# shellcheck shell=bash
# shellcheck source=tests/support/results.sh
source tests/support/results.sh
read -ra docker_options <<<"${DOCKER_RUN_OPTIONS:-}"
cache=$(ccache --get-config cache_dir 2>/dev/null) || cache=${CCACHE_DIR:-$PWD/.cache/bare-ccache}
((EUID == 0)) || cache+=-of-containers  # their files belong to root
container='' keep=no failures=0

inside() { docker exec "$container" nice "$@"; }

# with_scripts COMMAND: runs it inside, with the functions and lists of the project's scripts.
with_scripts() { inside bash -uo pipefail -c "source scripts/packages.sh && source scripts/configure.sh && $1"; }

remove_container() {
  [[ -z $container || $keep == yes ]] || docker rm --force --volumes "$container" >/dev/null 2>&1
  container=
}

# begin_suite SUITE RELEASE: the next tests are SUITE.TEST/RELEASE, in a new container. Without its image, ends with a skip.
begin_suite() {
  need_image "$1" "$2"
  remove_container
  suite=$1 release=$2 container=fila-${1,,}-$2-$$
  trap remove_container EXIT
  trap 'exit 130' INT TERM
}

# Most folders are volumes, because installing and compiling are much slower on some of Docker's storage drivers.
ItIsBare() {
  mkdir -p "$cache" || return
  docker run --detach --init --name "$container" --volume={/usr/{bin,include,lib,libexec,share},/var,/src} --workdir /src/fila \
    --volume "$cache:/ccache" --env CCACHE_DIR=/ccache \
    "${docker_options[@]}" "debian:$release-slim" sleep infinity || return
  tar -c --anchored --exclude={./.git,./.cache,./build,./data} . | docker exec -i "$container" tar -x --no-same-owner || return
  # shellcheck disable=SC2016  # the container's shell expands it
  inside sh -c 'for tool in cc curl git go python3 sudo; do ! command -v "$tool" || exit 1; done'
}

# run TEST: indents its output, so that the tests in the container don't count as ours.
run() { run_test "$suite.$1/$release" indented "$1" || { failures=$((failures + 1)) && false; }; }
indented() { "$1" 2>&1 | sed -u 's/^/  /'; }
