# The library as one shared object. Protocol Buffers aborts a process that has two copies of our messages, as when two
# plugins each link the static library. It also remembers them, so this one is never unloaded.
add_library(fila_shared SHARED $<TARGET_OBJECTS:fila_client> $<TARGET_OBJECTS:fila_common>
  $<TARGET_OBJECTS:fila_services> $<TARGET_OBJECTS:fila_messages>)
add_library(fila::shared ALIAS fila_shared)
set_target_properties(fila_shared PROPERTIES OUTPUT_NAME fila SOVERSION ${PROJECT_VERSION} LINKER_LANGUAGE CXX
  EXCLUDE_FROM_ALL $<NOT:$<BOOL:${PROJECT_IS_TOP_LEVEL}>>)
target_include_directories(fila_shared SYSTEM INTERFACE
  $<BUILD_INTERFACE:${CMAKE_CURRENT_LIST_DIR}/include> $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}/protos/generated>)
target_link_libraries(fila_shared
  PUBLIC fila_flags gRPC::grpc++ protobuf::libprotobuf absl::any_invocable absl::statusor absl::strings absl::time
  PRIVATE OpenSSL::Crypto absl::cord absl::random_random)
target_link_options(fila_shared PRIVATE LINKER:-z,nodelete)
if(FILA_PROGRAMS)
  add_dependencies(fila fila_shared)  # the scripts build only the programs, and `cmake --install` needs this too
endif()
