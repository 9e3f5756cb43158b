# Migrations of format1.tar.xz and of the releases' data, in this process and by real filad processes.
fila_test(NAME migration_tests
  SOURCES directory_test.cc node_test.cc old_data.cc steps_test.cc
  LINK fila_node fila_services fila_test_cluster)
set_source_files_properties(old_data.cc PROPERTIES COMPILE_DEFINITIONS FILA_TESTS_DIR="${PROJECT_SOURCE_DIR}/tests")
fila_compile_quickly(migration_tests)
add_dependencies(migration_tests filad fila)
