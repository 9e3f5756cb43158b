# Every *_test.cc of this folder, linked with all layers.
file(GLOB UNIT_TESTS CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
set(LAYERS common algorithms queue journal replica store security transport connections api gateway metrics http rest web node settings client cli)
list(TRANSFORM LAYERS PREPEND fila_)
fila_test(NAME unit_tests SOURCES ${UNIT_TESTS} disk_table.cc fake_node_checks.cc mirrored_table.cc LINK ${LAYERS} fila_test_support OpenSSL::SSL)
set_source_files_properties(settings_test.cc worker_policy_test.cc PROPERTIES COMPILE_DEFINITIONS FILA_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
# These use the same short names for other nodes and times.
set_source_files_properties(algorithms_test.cc preemption_limit_test.cc ricart_agrawala_test.cc routing_test.cc
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
# This one includes the entry, whose names the other tests of the API use for their own helpers.
set_source_files_properties(api_entry_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
fila_compile_quickly(unit_tests)
