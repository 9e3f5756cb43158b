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
fila_layer(NAME fila_rest_json SOURCES json_fields.cc json_value.cc
  LINK fila_server_common nlohmann_json::nlohmann_json absl::statusor absl::str_format absl::strings)

fila_layer(NAME fila_rest
  SOURCES always_answered.cc call.cc openapi.cc rest_api.cc routes.cc translation.cc ${CMAKE_CURRENT_BINARY_DIR}/public_api.o
          payload_form.cc page_entry.cc
  LINK fila_rest_json fila_requests fila_server_common fila_http fila_services nlohmann_json::nlohmann_json absl::statusor absl::str_format absl::strings)
