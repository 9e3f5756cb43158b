# How a tree is configured. Sourced by run-local.sh, run-tests.sh and demo.sh after packages.sh; the current directory is the
# top of the tree.

# Prints the project's version, such as 1.2.3.
fila_version() { sed -n 's/^project(fila VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt; }

# True if build/PRESET is configured, and for this place: a tree may have been moved, or copied with what was built in it.
# A configuration that fails or is interrupted leaves the old build.ninja, but not its rules.
fila_configured() {
  [[ -f build/$1/build.ninja && -f build/$1/CMakeFiles/rules.ninja ]] &&
    grep -qsxF "CMAKE_HOME_DIRECTORY:INTERNAL=$PWD" "build/$1/CMakeCache.txt"
}

# True if warnings are errors: in CI, and on its system, where they are known not to occur. Equal flags let both share a cache.
fila_is_strict() { [[ ${CI:-} == true || "$(fila_system VERSION_CODENAME) $(uname -m) ${CXX:-}${CXXFLAGS:-}" == 'bookworm x86_64 ' ]]; }

# fila_configure PRESET OPTION…: configures build/PRESET from the start.
fila_configure() {
  ! fila_is_strict || set -- "$1" -DFILA_WERROR=ON "${@:2}"
  cmake --fresh --preset "$@"
}

# Prints each bound on this process's memory, in bytes: what the machine has available, and the limits of its control groups.
fila_memory_bounds() {
  local controllers group file
  awk '$1 == "MemAvailable:" { printf "%.0f\n", $2 * 1024 }' /proc/meminfo
  while IFS=: read -r _ controllers group; do
    case $controllers in '') file=memory.max ;; memory) file=memory.limit_in_bytes ;; *) continue ;; esac
    # The groups above count too. In a container, its own group is mounted as the top one.
    group+=/
    while [[ $group == */* ]]; do
      group=${group%/*}
      grep -sxE '[0-9]+' "/sys/fs/cgroup/$controllers$group/$file" || true
    done
  done </proc/self/cgroup
}

# Prints how many compilers to run at once: one per processor, as far as the memory goes. Docker Desktop and WSL get all of a
# machine's processors, but only a part of its memory.
fila_jobs() {
  local compiler_bytes=$((1536 << 20)) jobs bytes
  jobs=$(nproc)
  for bytes in $(fila_memory_bounds 2>/dev/null); do
    ((jobs <= bytes / compiler_bytes)) || jobs=$((bytes / compiler_bytes))
  done
  echo $((jobs > 1 ? jobs : 1))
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
  ninja -C "build/$preset" -j "$(fila_jobs)" "$@"
}

# Builds filad and fila; installs and configures what is missing.
fila_build_programs() {
  local processor_minutes=12 jobs
  fila_check_system && fila_install "${fila_build_packages[@]}" || return
  jobs=$(fila_jobs)
  if ! fila_configured release; then
    echo "compiling filad and fila; the first time takes about $(((processor_minutes + jobs - 1) / jobs)) min"
    fila_configure release -DFILA_TESTS=OFF >/dev/null || return
  fi
  ninja -C build/release -j "$jobs" filad fila
}
