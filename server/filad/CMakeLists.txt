add_executable(filad main.cc dashboard.cc logging.cc monitoring.cc service_reporter.cc)
target_link_libraries(filad PRIVATE fila_node fila_api fila_gateway fila_http fila_rest fila_web fila_metrics fila_transport fila_security
                      fila_settings fila_allocator fila_library_log glog::glog ${SYSTEMD_LIBRARY})

# Only a shared library's function can be wrapped, and the thread sanitizer's hooks wrap this one themselves.
get_target_property(GRPC_KIND gRPC::grpc TYPE)
if(GRPC_KIND STREQUAL "SHARED_LIBRARY" AND NOT TARGET fila_tsan_hooks)
  target_sources(filad PRIVATE grpc_threads.cc)
  target_link_libraries(filad PRIVATE ${CMAKE_DL_LIBS})
endif()

# These functions are internal, and differ in other versions. Their names are those of a 64-bit system.
if(GRPC_KIND STREQUAL "SHARED_LIBRARY" AND gRPC_VERSION MATCHES "^1\\.51\\." AND CMAKE_SIZEOF_VOID_P EQUAL 8)
  target_sources(filad PRIVATE grpc_message_limit.cc)
  target_link_libraries(filad PRIVATE ${CMAKE_DL_LIBS})
  # The other sources may include gRPC's own declarations of these names.
  set_source_files_properties(grpc_message_limit.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
endif()
