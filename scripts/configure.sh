# How a tree is configured. Sourced by run-local.sh, run-tests.sh and demo.sh after packages.sh; the current directory is the
# top of the tree.

# Prints the project's version, such as 1.2.3.
fila_version() { sed -n 's/^project(fila VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt; }

# True if build/PRESET is configured, and for this place: a tree may have been moved, or copied with what was built in it.
fila_configured() {
  [[ -f build/$1/build.ninja ]] && grep -qsxF "CMAKE_HOME_DIRECTORY:INTERNAL=$PWD" "build/$1/CMakeCache.txt"
}

# fila_configure PRESET OPTION…: configures build/PRESET from the start.
fila_configure() {
  cmake --fresh --preset "$@" && return
  fila_has_apt || fila_name_libraries
  return 1
}

# fila_build_for_tests JOBS PRESET TARGET…: configures if need be; without targets builds everything.
fila_build_for_tests() {
  local at_once=$1 preset=$2 options=(FILA_TESTS:BOOL=ON) option
  shift 2
  [[ ${CI:-} != true ]] || options+=(FILA_WERROR:BOOL=ON)
  for option in "${options[@]}"; do
    fila_configured "$preset" && grep -qsxF "$option" "build/$preset/CMakeCache.txt" && continue
    fila_configure "$preset" "${options[@]/#/-D}" || return
  done
  ninja -C "build/$preset" -j "$at_once" "$@"
}

# Builds filad and fila; installs and configures what is missing.
fila_build_programs() {
  local processor_minutes=10 processors
  fila_install "${fila_build_packages[@]}" || return
  if ! fila_configured release; then
    processors=$(nproc)
    echo "compiling filad and fila; the first time takes about $(((processor_minutes + processors - 1) / processors)) min"
    fila_configure release -DFILA_TESTS=OFF >/dev/null || return
  fi
  ninja -C build/release -j "$(nproc)" filad fila
}
