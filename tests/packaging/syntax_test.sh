#!/usr/bin/env bash
# Compiles filad and fila with the compiler and the libraries of Debian 13, in a bare container. It makes no code, which would
# take twice as long; bare_test.sh does that. Prints gtest's words.
set -uo pipefail
cd "$(dirname "$(realpath "${BASH_SOURCE[0]}")")/../.." || exit 1
# shellcheck source=tests/packaging/containers.sh
source tests/packaging/containers.sh

# shellcheck disable=SC2016  # the container's shell expands it
ItConfigures() { with_scripts 'fila_install "${fila_build_packages[@]}" && fila_configure release -DFILA_TESTS=OFF -DFILA_WERROR=ON'; }

# in_build JOBS: runs the commands on stdin in the build directory.
in_build() { docker exec -i -w /src/fila/build/release "$container" xargs --delimiter='\n' --max-args=1 "--max-procs=$1" sh -c; }

TheProgramsCompileWithoutAWarning() {
  local commands ours
  commands=$(inside ninja -C build/release -t commands filad fila) || return
  grep -F '/protoc ' <<<"$commands" | in_build 1 || return
  ours=$(grep -F ' -c ' <<<"$commands" | grep -vF protos/CMakeFiles/) || return
  echo "checking $(wc -l <<<"$ours") groups of files"
  in_build "$(with_scripts fila_jobs)" <<<"${ours// -c / -fsyntax-only -c }"
}

begin_suite Syntax trixie
run ItIsBare && run ItConfigures && run TheProgramsCompileWithoutAWarning
