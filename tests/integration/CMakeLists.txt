# Starts nodes and calls them, for all programs that test real processes.
fila_layer(NAME fila_test_cluster SOURCES api.cc cluster.cc load.cc process.cc proxy.cc
  LINK fila_client fila_common fila_services fila_test_support GTest::gmock)

# Real filad and fila processes, found beside this binary. Every *_test.cc of this folder.
file(GLOB INTEGRATION_TESTS CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
fila_test(NAME integration_tests
  SOURCES ${INTEGRATION_TESTS}
  LINK fila_journal fila_store fila_test_cluster OpenSSL::Crypto)
fila_compile_quickly(integration_tests)
add_dependencies(integration_tests filad fila)
