file(GLOB SCENARIO_TESTS CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*_test.cc)
fila_test(NAME scenario_tests SOURCES scenario.cc ${SCENARIO_TESTS} LINK fila_simulator)
fila_compile_quickly(scenario_tests)
