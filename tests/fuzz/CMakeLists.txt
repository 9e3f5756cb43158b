# One program with all fuzz targets. Only the preset "fuzz" can link it; fuzz_test.sh builds and runs it.

# The parsers whose layers would bring in gRPC, RocksDB or CLI11, which take minutes to compile.
set(PARSERS
  frontend/http/api/boost_json.cc frontend/http/api/field_value.cc frontend/http/api/json_answer.cc frontend/http/api/json_fields.cc
  frontend/http/api/json_string.cc frontend/http/api/json_value.cc frontend/http/api/routes.cc frontend/http/api/wrong_byte.cc
  frontend/http/api/translation.cc frontend/legacy_json/legacy_message.cc frontend/shared/access/methods.cc
  frontend/shared/connections/client_hello.cc queue/rows/enqueue_parser.cc security/auth_file.cc settings/config_file.cc
  settings/config_text.cc settings/node_config.cc settings/setting_kinds.cc settings/setting_table.cc store/snapshot_file.cc)
list(TRANSFORM PARSERS PREPEND ${CMAKE_SOURCE_DIR}/server/)
add_library(fuzz_parsers STATIC EXCLUDE_FROM_ALL ${PARSERS})
target_link_libraries(fuzz_parsers PUBLIC fila_flags fila_server_common fila_journal fila_schedules nlohmann_json::nlohmann_json
  Boost::headers tomlplusplus::tomlplusplus)

add_executable(fuzz EXCLUDE_FROM_ALL
  auth_file_fuzz.cc client_hello_fuzz.cc cron_fuzz.cc enqueue_fuzz.cc http_fuzz.cc journal_fuzz.cc journal_script.cc
  legacy_line_fuzz.cc main.cc settings_fuzz.cc snapshot_fuzz.cc)
# The routes find their messages by name, so the linker must keep all of them.
target_link_libraries(fuzz PRIVATE fuzz_parsers OpenSSL::SSL)
target_link_options(fuzz PRIVATE -fsanitize=fuzzer LINKER:--whole-archive,$<TARGET_FILE:fila_messages>,--no-whole-archive)
set_target_properties(fuzz fuzz_parsers PROPERTIES UNITY_BUILD OFF)

# Only the product's code guides the fuzzer. Generated code would take longer to instrument than all the rest.
if(CMAKE_CXX_FLAGS_DEBUG MATCHES "fuzzer")
  target_compile_options(fila_messages PRIVATE -O0 -g0 -fno-sanitize=all -fno-sanitize=fuzzer-no-link)
  target_compile_options(fuzz PRIVATE -O0 -fno-sanitize=undefined,fuzzer-no-link)
endif()
