#!/usr/bin/env bash
# Cross-compiles filad and fila for arm64 into build/arm64, and runs tests/releases/arm64_test.py on them under qemu.
#
# usage: tests/packaging/arm64_test.sh [TEST]
set -euo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.."
# shellcheck source=scripts/packages.sh
source scripts/packages.sh
# shellcheck source=scripts/configure.sh
source scripts/configure.sh
# shellcheck source=tests/support/results.sh
source tests/support/results.sh

# The generated code must fit the sysroot's libraries, which are Debian's.
[[ "$(fila_system ID) $(uname -m)" == 'debian x86_64' ]] || skip_suite Arm64 'it needs Debian on x86-64'
fila_install g++-aarch64-linux-gnu qemu-user || skip_suite Arm64 "the cross-compiler and qemu can't be installed"
sysroot=$(scripts/fetch-packages.sh arm64) || skip_suite Arm64 "Debian's libraries for arm64 can't be fetched"

build() {
  local -x PKG_CONFIG_SYSROOT_DIR=$sysroot PKG_CONFIG_LIBDIR=$sysroot/usr/lib/aarch64-linux-gnu/pkgconfig
  fila_configure release -B build/arm64 -DFILA_TESTS=OFF -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 \
    -DCMAKE_C_COMPILER=aarch64-linux-gnu-gcc -DCMAKE_CXX_COMPILER=aarch64-linux-gnu-g++ \
    "-DCMAKE_SYSROOT=$sysroot" -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER &&
    ninja -C build/arm64 -j "$(fila_jobs)" filad fila &&
    aarch64-linux-gnu-g++ "--sysroot=$sysroot" -shared -fPIC tests/releases/shifted_clock.cc -labsl_time \
      -o build/arm64/bin/libshifted_clock.so
}

# Writes a script that runs this program under qemu. Only the program gets the shifted clock, not qemu itself.
wrap() {
  local bin=$PWD/build/arm64/bin
  install -D /dev/stdin "build/arm64/emulated/$1" <<SCRIPT
#!/bin/bash
exec env -u LD_PRELOAD qemu-aarch64 -cpu neoverse-n1 -L ${sysroot@Q} \\
  -E LD_PRELOAD=\${LD_PRELOAD:+${bin@Q}/libshifted_clock.so} ${bin@Q}/$1 "\$@"
SCRIPT
}

run_test Arm64.Compiles build
wrap filad
wrap fila
exec /usr/bin/python3 tests/releases/arm64_test.py "$@"
