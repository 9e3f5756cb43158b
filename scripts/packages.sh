# What building and testing need from Debian or Ubuntu, and how to get it. Sourced by run-local.sh and run-tests.sh.
# An entry is a package, or a dependency as Debian writes it: 'new-name (>= 2) | old-name'.

# fila_advise_docker REASON: for a system on which a script can't work.
fila_advise_docker() {
  cat >&2 <<TEXT
$1. Use Docker, in a clone of Fila (see docker/README.md):
  docker compose up -d --wait    starts three nodes
  docker compose up sandbox      starts a cluster that you can break from a web page; docs/learn/demo.md has the demonstration
TEXT
}

# Scripts source this file before they use anything that only Linux has. Up to here, it must suit the bash 3.2 of macOS.
case $(uname -s) in
  Linux) ;;
  Darwin) fila_advise_docker "${0##*/} needs Linux, and this is macOS"; exit 1 ;;
  MINGW* | MSYS* | CYGWIN*) fila_advise_docker "${0##*/} needs Linux or WSL, and this is Windows"; exit 1 ;;
  *) fila_advise_docker "${0##*/} needs Linux, and this is $(uname -s)"; exit 1 ;;
esac

# To build filad and fila.
fila_build_packages=(
  cmake ninja-build ccache g++ pkg-config
  protobuf-compiler protobuf-compiler-grpc libprotobuf-dev libgrpc-dev libgrpc++-dev
  libabsl-dev libgoogle-glog-dev librocksdb-dev libcli11-dev libtomlplusplus-dev nlohmann-json3-dev libisal-dev libjemalloc-dev
  'libboost-dev (>= 1.81) | libboost1.81-dev' prometheus-cpp-dev libssl-dev libsystemd-dev libutfcpp-dev
  libcurl4-openssl-dev libbrotli-dev libzstd-dev zlib1g-dev  # for fila work --post, which loads them when it starts
  libpq-dev  # for fila outbox, which loads it too
  tzdata  # for schedules, when a node runs
)
# For the README's examples.
fila_example_packages=(curl python3 python3-grpcio)
# To make the Debian package.
fila_deb_packages=(debhelper pandoc python3)
# To make the other files of a release.
fila_release_packages=(node-typescript patchelf python3-pip python3-setuptools python3-wheel)
# To build the tests, and to run those of --quick.
fila_quick_packages=(
  ca-certificates curl git libgtest-dev libgmock-dev openssl procps python3 python3-grpcio
  iproute2 nftables  # the chaos test cuts links with them
)
# For the other tests of ./run-tests.sh without options.
fila_default_packages=(
  nodejs node-typescript  # the TypeScript package
  xz-utils  # stored data of the releases
)
# For all remaining tests.
fila_test_packages=(
  python3-mypy python3-pip python3-setuptools python3-venv python3-wheel python3-selenium python3-yaml python3-gevent
  python3-celery python3-eventlet  # the broker for Celery
  redis-server python3-redis  # the recipe that moves a Celery backlog
  python3-psycopg python3-asyncpg python3-sqlalchemy  # the drivers that fila.outbox supports
  python3-pydantic  # version 1; tests/features/frameworks has version 2
  systemd  # the guide to production masks and enables units
  fish zsh  # shell completion
  wamerican  # a word list as input
  jq        # scripts that were written against a release
  libnss-wrapper  # a name that gets a new address
  gunicorn php-cli libacl1 libapparmor1  # endpoints for fila work --post; the libraries are for PHP-FPM (see tools.sh)
  postgresql pgbouncer python3-psycopg2  # the outbox; its tests start servers of their own
  ruby-activerecord ruby-pg python3-alembic python3-django  # the tools that manage an outbox's table
  esbuild  # bundles the TypeScript package
  e2fsprogs xfsprogs btrfs-progs  # full disks with real file systems
  spin  # checks the model of rule 20
  clang-tidy eslint flake8 shellcheck
  "${fila_deb_packages[@]}" "${fila_release_packages[@]}"  # the download
  # The examples on generated stubs.
  ruby-grpc 'default-jdk-headless | openjdk-17-jdk-headless' protobuf-compiler-grpc-java-plugin libgrpc-java libprotobuf-java
  libnetty-java libnetty-tcnative-java libguava-java libperfmark-java libgoogle-gson-java libgeronimo-annotation-1.3-spec-java
)
# Not every system has these, and their tests say so: Debian 13 lacks this formatter, and Ubuntu's Chromium is a snap.
fila_format_packages=(clang-format-14)
fila_browser_packages=(chromium chromium-driver)
# For the fuzzers. llvm has the program that names the functions in a sanitizer's report.
fila_fuzz_packages=(clang libclang-rt-dev llvm)

fila_has_apt() { command -v dpkg-query >/dev/null && command -v apt-get >/dev/null; }

# Prints a field of os-release, such as PRETTY_NAME.
fila_system() { (source /etc/os-release && echo "${!1:-}"); }

# True if the entry, or one of its alternatives, is installed.
fila_is_installed() {
  local alternatives alternative package least state version
  IFS='|' read -ra alternatives <<<"$1"
  for alternative in "${alternatives[@]}"; do
    read -r package _ least <<<"${alternative%)*}"
    read -r state version < <(dpkg-query -W -f='${db:Status-Status} ${Version}\n' "$package" 2>/dev/null)
    [[ $state == installed ]] && dpkg --compare-versions "$version" ge "${least:-0~}" && return
  done
  return 1
}

# Prints those of the entries that are not installed, one a line.
fila_missing_packages() {
  local installed entry
  installed=" $(dpkg-query -W -f='${db:Status-Status}=${Package} ' "${@%% *}" 2>/dev/null || true) "
  for entry; do
    [[ $installed == *" installed=$entry "* ]] || fila_is_installed "$entry" || echo "$entry"
  done
}

# Runs apt-get as root.
fila_apt() {
  local as_root=()
  if ((EUID != 0)); then
    command -v sudo >/dev/null || { echo "installing packages needs root or sudo" >&2; return 1; }
    as_root=(sudo)
  fi
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -qq -o Dpkg::Use-Pty=0 "$@" >/dev/null
}

# Fetches apt's lists, once in a run. One unreachable source is no reason to give up: the others may have all we need.
fila_update_lists() {
  [[ -n ${fila_lists_updated:-} ]] || fila_apt update || true
  fila_lists_updated=yes
}

# True if apt offers a package of exactly this name.
fila_is_offered() { apt-cache show --no-all-versions "$1" 2>/dev/null | grep -xF "Package: $1" >/dev/null; }

# Installs those of the entries that are missing. Without apt, trusts that they are there.
fila_install() {
  fila_has_apt || return 0
  local missing
  mapfile -t missing < <(fila_missing_packages "$@")
  ((${#missing[@]})) || return 0
  echo "installing ${missing[*]}"
  fila_update_lists
  fila_apt satisfy -y --no-install-recommends --no-remove "${missing[@]}" && return
  echo "missing packages were not installed; as root: apt-get update && apt-get satisfy ${missing[*]@Q}" >&2
  echo "if you can't, Docker runs Fila without them: docker compose up -d --wait (see docker/README.md)" >&2
  return 1
}

# Like fila_install, but leaves out the packages that this system doesn't offer.
fila_install_offered() {
  fila_has_apt || return 0
  local package offered=()
  for package in $(fila_missing_packages "$@"); do
    fila_is_offered "$package" || fila_update_lists
    if fila_is_offered "$package"; then offered+=("$package"); else echo "this system has no package $package"; fi
  done
  ((${#offered[@]} == 0)) || fila_install "${offered[@]}"
}

# Before the first build on a system whose packages won't do, says what does. Fails if it is clear that the build can't work.
fila_check_system() {
  [[ ! -e build/release/bin/filad ]] || return 0
  if ! fila_has_apt; then
    fila_advise_docker "This system has no apt, so ${0##*/} can't install what Fila needs"
    fila_name_libraries
    command -v cmake >/dev/null && command -v ninja >/dev/null
  elif grep -qsE '_CODENAME="?(bionic|focal|jammy|buster|bullseye)' /etc/os-release; then
    fila_advise_docker "The libraries of $(fila_system PRETTY_NAME) are too old to build Fila"
    [[ -z $(fila_missing_packages "${fila_build_packages[@]}") ]]  # newer ones can come from elsewhere
  fi
}

fila_name_libraries() {
  cat >&2 <<'TEXT'
Or install these yourself:
  tools      a C++20 compiler (g++ 12 or later), CMake 3.25, Ninja, pkg-config, protoc with gRPC's C++ plugin
  libraries  gRPC, Protocol Buffers, Abseil, glog, RocksDB, CLI11, toml++, nlohmann/json, Boost 1.81 or later, ISA-L,
             jemalloc, prometheus-cpp, OpenSSL, libsystemd, UTF8-CPP, libcurl 7.88 or later, libpq, zlib, Brotli and
             Zstandard, each with its headers; the time zone database
  for tests  GoogleTest, Python 3 with grpcio, curl, git, openssl, xz, and Node with TypeScript
docs/internals/developing.md lists the versions that were tried.
TEXT
}
