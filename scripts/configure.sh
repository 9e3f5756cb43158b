# How a tree is configured. Sourced by run-local.sh, run-tests.sh and demo.sh after packages.sh; the current directory is the
# top of the tree.

# Prints the project's version, such as 1.2.3.
fila_version() { sed -n 's/^project(fila VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt; }

# True if build/PRESET is configured, and for this place: a tree may have been moved, or copied with what was built in it.
fila_configured() {
  [[ -f build/$1/build.ninja ]] && grep -qsxF "CMAKE_HOME_DIRECTORY:INTERNAL=$PWD" "build/$1/CMakeCache.txt"
}

# True if warnings are errors: in CI, and on its system, where they are known not to occur. Equal flags let both share a cache.
fila_is_strict() { [[ ${CI:-} == true || "$(fila_system VERSION_CODENAME) $(uname -m) ${CXX:-}${CXXFLAGS:-}" == 'bookworm x86_64 ' ]]; }

# fila_configure PRESET OPTION…: configures build/PRESET from the start.
fila_configure() {
  ! fila_is_strict || set -- "$1" -DFILA_WERROR=ON "${@:2}"
  cmake --fresh --preset "$@" && return
  fila_has_apt || fila_name_libraries
  return 1
}

# fila_build_for_tests PRESET TARGET…: configures if need be; without targets builds everything.
fila_build_for_tests() {
  local preset=$1 options=(FILA_TESTS:BOOL=ON) option
  shift
  [[ ${CI:-} != true ]] || options+=(FILA_WERROR:BOOL=ON)
  for option in "${options[@]}"; do
    fila_configured "$preset" && grep -qsxF "$option" "build/$preset/CMakeCache.txt" && continue
    fila_configure "$preset" "${options[@]/#/-D}" || return
  done
  ninja -C "build/$preset" -j "$(nproc)" "$@"
}

# Builds filad and fila; installs and configures what is missing.
fila_build_programs() {
  local processor_minutes=12 processors
  fila_install "${fila_build_packages[@]}" || return
  if ! fila_configured release; then
    processors=$(nproc)
    echo "compiling filad and fila; the first time takes about $(((processor_minutes + processors - 1) / processors)) min"
    fila_configure release -DFILA_TESTS=OFF >/dev/null || return
  fi
  ninja -C build/release -j "$(nproc)" filad fila
}
