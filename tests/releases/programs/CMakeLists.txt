# The C++ program of the last release, compiled against today's library. It can't follow our warnings, so they are no errors.
file(GLOB program CONFIGURE_DEPENDS */library.cc)
add_executable(release_programs ${program})
target_link_libraries(release_programs PRIVATE fila_client)
fila_compile_quickly(release_programs)
set_source_files_properties(${program} PROPERTIES COMPILE_OPTIONS -Wno-error)
