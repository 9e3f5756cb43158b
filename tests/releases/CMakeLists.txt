# Preloaded into a node, to open stored data at a chosen date.
add_library(shifted_clock MODULE shifted_clock.cc)
set_target_properties(shifted_clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
target_link_libraries(shifted_clock PRIVATE absl::time)

# Run by upgrade_test.sh.
fila_test(NAME upgrade_tests
  SOURCES library_load.cc upgrade_test.cc ../chaos/caller.cc ../chaos/clients.cc ../chaos/ledger.cc ../chaos/promises.cc
  LINK fila_client fila_common fila_services fila_test_cluster)
fila_compile_quickly(upgrade_tests)
add_dependencies(upgrade_tests filad fila)

# What users wrote against the C++ library in each release.
add_subdirectory(programs)

add_subdirectory(migration)
