# What several layers of the server share. It is also built without the programs, because releases installed its headers.
fila_layer(NAME fila_server_common SOURCES consensus/configuration.cc net/listen.cc LINK fila_common)
if(FILA_PROGRAMS)
  # These need ISA-L. As objects of their own, they stay out of programs that use only the client library.
  set(WITH_ISAL consensus/crc32c.cc consensus/log_entry.cc)
  target_sources(fila_server_common PRIVATE ${WITH_ISAL})
  set_source_files_properties(${WITH_ISAL} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  target_link_libraries(fila_server_common PUBLIC ${ISAL_LIBRARY})
endif()
