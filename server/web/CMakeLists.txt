# Each file of the page becomes an object file, and embedded.cc lists them.
file(GLOB_RECURSE PAGE_FILES CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/page
  ${CMAKE_CURRENT_SOURCE_DIR}/page/*)
set(DECLARED "")
set(LISTED "")
foreach(file ${PAGE_FILES})
  string(MAKE_C_IDENTIFIER ${file} symbol)  # as the linker does
  string(APPEND DECLARED "extern \"C\" const char _binary_${symbol}_start[], _binary_${symbol}_end[];\n")
  string(APPEND LISTED "      {\"${file}\", {_binary_${symbol}_start, _binary_${symbol}_end}},\n")
  add_custom_command(
    OUTPUT ${symbol}.o
    COMMAND ${CMAKE_LINKER} -r -b binary -z noexecstack -o ${CMAKE_CURRENT_BINARY_DIR}/${symbol}.o ${file}
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/page
    DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/page/${file})
  list(APPEND PAGE_OBJECTS ${CMAKE_CURRENT_BINARY_DIR}/${symbol}.o)
endforeach()
configure_file(embedded.cc.in embedded.cc @ONLY)

fila_layer(NAME fila_web
  SOURCES assets.cc history.cc origin.cc ${CMAKE_CURRENT_BINARY_DIR}/embedded.cc ${PAGE_OBJECTS}
  LINK fila_server_common fila_http absl::strings absl::time OpenSSL::Crypto)
