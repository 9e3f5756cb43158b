# Built on demand: ninja bench_floor.
add_executable(bench_floor EXCLUDE_FROM_ALL bench_floor.cc)
target_link_libraries(bench_floor PRIVATE fila_flags fila_server_common fila_services)
