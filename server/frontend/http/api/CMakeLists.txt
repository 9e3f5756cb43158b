# The protos with their comments, as an object file.
set(PROTOS ${PROJECT_SOURCE_DIR}/protos)
set(PUBLIC_PROTOS fila/v1/queue.proto fila/v1/admin.proto fila/v1/cluster.proto fila/v1/schedule.proto fila/v1/set.proto
  fila/v1/worker.proto)
list(TRANSFORM PUBLIC_PROTOS PREPEND ${PROTOS}/ OUTPUT_VARIABLE PUBLIC_PROTO_FILES)
add_custom_command(
  OUTPUT public_api.o
  COMMAND ${PROTOC} -I ${PROTOS} -I ${PROTOS}/third_party --include_imports --include_source_info -o public_api.pb ${PUBLIC_PROTOS}
  COMMAND ${CMAKE_LINKER} -r -b binary -z noexecstack -o public_api.o public_api.pb
  DEPENDS ${PUBLIC_PROTO_FILES})

# `fila outbox` reads a row's options with these too.
fila_layer(NAME fila_rest_json SOURCES boost_json.cc field_value.cc json_fields.cc json_string.cc json_value.cc wrong_byte.cc
  LINK fila_server_common Boost::headers nlohmann_json::nlohmann_json absl::statusor absl::str_format absl::strings)
# It must be the first to include Boost.JSON.
set_source_files_properties(boost_json.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

fila_layer(NAME fila_rest
  SOURCES always_answered.cc call.cc direct_call.cc openapi.cc rest_api.cc routes.cc translation.cc
          json_answer.cc page_entry.cc ${CMAKE_CURRENT_BINARY_DIR}/public_api.o
  LINK fila_rest_json fila_requests fila_server_common fila_http fila_services nlohmann_json::nlohmann_json absl::statusor absl::str_format absl::strings)
