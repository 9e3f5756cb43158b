# Every *_test.cc below this folder, linked with all layers. The folders are those of the code that they test.
file(GLOB_RECURSE UNIT_TESTS CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
set(LAYERS common algorithms queue journal replica store security transport connections api gateway metrics http rest web node settings client cli)
list(TRANSFORM LAYERS PREPEND fila_)
fila_test(NAME unit_tests SOURCES ${UNIT_TESTS} client/cpp/fake_node_checks.cc server/queue/disk_table.cc server/queue/mirrored_table.cc
          LINK ${LAYERS} fila_test_support OpenSSL::SSL)
set_source_files_properties(server/settings/settings_test.cc client/cpp/worker_policy_test.cc
  PROPERTIES COMPILE_DEFINITIONS FILA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
# These use the same short names for other nodes and times.
file(GLOB ALGORITHM_TESTS ${CMAKE_CURRENT_SOURCE_DIR}/server/algorithms/*_test.cc)
set_source_files_properties(${ALGORITHM_TESTS} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# This one includes the entry, whose names the other tests of the API use for their own helpers.
set_source_files_properties(server/frontend/grpc/api_entry_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# These have the names of the conversion that they check.
target_sources(unit_tests PRIVATE server/frontend/http/plain_conversion.cc)
set_source_files_properties(server/frontend/http/conversion_test.cc server/frontend/http/plain_conversion.cc
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
fila_compile_quickly(unit_tests)
