fila_layer(NAME fila_common
  SOURCES configuration.cc crc32c.cc escape.cc fitness.cc host_port.cc ids.cc invariant.cc ip_address.cc listen.cc local_zone.cc log_entry.cc names.cc
    lineage.cc number.cc quoted.cc rate_text.cc uuid.cc version.cc view_guard.cc text_file.cc time_text.cc trace_context.cc values.cc
  LINK fila_messages absl::cleanup absl::cord absl::random_random absl::status absl::statusor absl::strings absl::time ${ISAL_LIBRARY})
set_source_files_properties(version.cc PROPERTIES
  COMPILE_DEFINITIONS FILA_VERSION="$<IF:$<BOOL:${FILA_VERSION}>,${FILA_VERSION},${PROJECT_VERSION}>")
# For the programs only: the client library leaves the logs to its user.
if(FILA_PROGRAMS)
  fila_layer(NAME fila_library_log SOURCES library_log.cc
    LINK gRPC::grpc++ protobuf::libprotobuf absl::strings $<TARGET_NAME_IF_EXISTS:absl::log_initialize>
         $<TARGET_NAME_IF_EXISTS:absl::log_globals> $<TARGET_NAME_IF_EXISTS:absl::log_sink_registry>)
endif()
