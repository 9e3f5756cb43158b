add_executable(cpp_stories stories.cc)
target_link_libraries(cpp_stories PRIVATE fila_client)
fila_compile_quickly(cpp_stories)
