# Turns suites.txt into tests, and their needs into fixtures. CTest reads this when it starts, so nothing has to be configured.
# Labels name a suite's area, and the runs that include it: `ctest -L quick`.
#
# chosen  the suites; default: all
# built   a build directory to take as it is; default: build/release, with the targets that the suites need
cmake_policy(VERSION 3.25)
set(runs_from_quick quick default full)
set(runs_from_default default full)
set(runs_from_ci ci full)
set(runs_from_full full)
set(programs build/release)
if(built)
  set(programs ${built})
endif()
set(step ${CMAKE_CURRENT_LIST_DIR}/run-step.sh ${programs})

# What computes yields to the nodes of other suites. With the lowest priority it would starve, and finish last.
set(prefix_computes nice -n 6)
set(locks_computes processors)
set(properties_alone RUN_SERIAL ON)

# Older sanitizers abort where the kernel randomises addresses widely, as on Ubuntu. A container may forbid turning that off.
execute_process(COMMAND setarch -R true RESULT_VARIABLE refused ERROR_QUIET)
if(NOT refused)
  set(prefix_sanitized setarch -R)
endif()

file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/suites.txt rows REGEX "^[a-z]" ENCODING UTF-8)
foreach(row IN LISTS rows)
  string(REGEX MATCHALL "[^ ]+" words "${row}")
  list(POP_FRONT words name area from load needs)
  if(chosen AND NOT name IN_LIST chosen)
    continue()
  endif()
  string(REPLACE "+" ";" needs ${needs})
  list(TRANSFORM needs REPLACE "^nodes$" "release:filad,fila")
  list(REMOVE_ITEM needs -)
  set(required "")
  set(locks ${locks_${load}})
  foreach(need IN LISTS needs)
    string(REGEX MATCHALL "[^:,]+" targets ${need})
    list(POP_FRONT targets fixture)
    if(fixture STREQUAL "image")
      list(APPEND locks docker)
    endif()
    if(NOT (built AND fixture STREQUAL "release"))
      list(APPEND required ${fixture})
      list(APPEND targets_${fixture} ${targets})
    endif()
  endforeach()
  list(APPEND fixtures ${required})
  set(prefix ${prefix_${load}})
  if(needs MATCHES "(asan|tsan|fuzz):")
    list(APPEND prefix ${prefix_sanitized})
  endif()
  add_test(${name} ${prefix} ${step} ${name})
  set_tests_properties(${name} PROPERTIES LABELS "${area};${runs_from_${from}}" SKIP_RETURN_CODE 77 FIXTURES_REQUIRED "${required}"
    RESOURCE_LOCK "${locks}" ${properties_${load}})
endforeach()

# One build at a time, because each uses all processors. Most suites wait for the release build, so that is first.
list(REMOVE_DUPLICATES fixtures)
foreach(fixture IN LISTS fixtures)
  list(REMOVE_DUPLICATES targets_${fixture})
  add_test(build-${fixture} ${prefix_computes} ${step} build-${fixture} ${targets_${fixture}})
  string(COMPARE EQUAL ${fixture} release is_first)
  set_tests_properties(build-${fixture} PROPERTIES FIXTURES_SETUP ${fixture} RESOURCE_LOCK compiler COST ${is_first})
endforeach()
