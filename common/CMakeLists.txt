fila_layer(NAME fila_common
  SOURCES
    base/invariant.cc base/uuid.cc base/version.cc base/view_guard.cc
    cluster/fitness.cc cluster/ids.cc cluster/lineage.cc
    net/ip_address.cc
    text/escape.cc text/host_port.cc text/names.cc text/number.cc text/path_setting.cc text/quoted.cc
    text/rate_text.cc text/text_file.cc text/trace_context.cc text/values.cc
    time/local_zone.cc time/time_text.cc
    tls/memory_file.cc tls/tls_copies.cc
  LINK fila_messages absl::cleanup absl::cord absl::random_random absl::status absl::statusor absl::strings absl::time)
target_include_directories(fila_common SYSTEM PRIVATE ${UTFCPP_INCLUDE_DIR})
set_source_files_properties(base/version.cc PROPERTIES
  COMPILE_DEFINITIONS FILA_VERSION="$<IF:$<BOOL:${FILA_VERSION}>,${FILA_VERSION},${PROJECT_VERSION}>")
# For the programs only: the client library leaves the logs to its user.
if(FILA_PROGRAMS)
  fila_layer(NAME fila_library_log SOURCES base/library_log.cc
    LINK gRPC::grpc++ protobuf::libprotobuf absl::strings $<TARGET_NAME_IF_EXISTS:absl::log_initialize>
         $<TARGET_NAME_IF_EXISTS:absl::log_globals> $<TARGET_NAME_IF_EXISTS:absl::log_sink_registry>)
endif()
