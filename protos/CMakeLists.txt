# All generated code in two libraries: messages alone (what the pure core may use), and gRPC's services on top.
set(GENERATED ${CMAKE_CURRENT_BINARY_DIR}/generated)
set(IMPORTS ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/third_party)
file(MAKE_DIRECTORY ${GENERATED})
find_program(PROTOC protoc REQUIRED)
find_program(GRPC_CPP_PLUGIN grpc_cpp_plugin REQUIRED)

function(fila_generate OUT_SOURCES)
  cmake_parse_arguments(ARG "GRPC" "ROOT" "PROTOS" ${ARGN})
  foreach(proto ${ARG_PROTOS})
    string(REGEX REPLACE "\\.proto$" "" stem ${proto})
    if(ARG_GRPC)
      set(made ${GENERATED}/${stem}.grpc.pb.cc ${GENERATED}/${stem}.grpc.pb.h)
      set(how --grpc_out=${GENERATED} --plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN})
    else()
      set(made ${GENERATED}/${stem}.pb.cc ${GENERATED}/${stem}.pb.h)
      set(how --cpp_out=${GENERATED})
    endif()
    set(amend)
    # Our messages compile as one unit per folder, which needs other names for the two tables that every file has. Other
    # versions of protoc have other tables. Third parties' messages stay apart, because a user's program may have them too.
    if(NOT ARG_GRPC AND Protobuf_VERSION MATCHES "^3\\.21\\." AND proto MATCHES "^fila/([a-z0-9]+)/")
      set_source_files_properties(${GENERATED}/${stem}.pb.cc PROPERTIES UNITY_GROUP ${CMAKE_MATCH_1})
      string(MAKE_C_IDENTIFIER ${stem} suffix)
      set(amend COMMAND sed -i -E "s/ (schemas|file_default_instances)(\\[]|,)/ \\1_${suffix}\\2/g" ${GENERATED}/${stem}.pb.cc)
    endif()
    add_custom_command(
      OUTPUT ${made}
      COMMAND ${PROTOC} -I ${CMAKE_CURRENT_SOURCE_DIR} -I ${CMAKE_CURRENT_SOURCE_DIR}/third_party ${how} ${proto}
      ${amend}
      DEPENDS ${ARG_ROOT}/${proto} VERBATIM)
    list(GET made 0 source)
    list(APPEND sources ${source})
  endforeach()
  set(${OUT_SOURCES} ${sources} PARENT_SCOPE)
endfunction()

set(OWN ${CMAKE_CURRENT_SOURCE_DIR})
set(THIRD ${CMAKE_CURRENT_SOURCE_DIR}/third_party)
fila_generate(MESSAGES ROOT ${OWN} PROTOS
  fila/v1/queue.proto fila/v1/admin.proto fila/v1/cluster.proto fila/v1/schedule.proto fila/v1/set.proto
  fila/storage/v1/command.proto fila/storage/v1/enqueue.proto fila/storage/v1/metadata.proto fila/storage/v1/queue.proto
  fila/storage/v1/revocation.proto fila/storage/v1/schedule.proto fila/storage/v1/set.proto fila/storage/v1/task.proto
  fila/storage/v1/clock.proto fila/v1/broadcast.proto fila/v1/worker.proto
  fila/peer/v1/peer.proto fila/peer/v1/relay.proto fila/peer/v1/roll_call.proto fila/peer/v1/state.proto)
fila_generate(MESSAGES_THIRD ROOT ${THIRD} PROTOS
  google/rpc/status.proto google/rpc/error_details.proto grpc/health/v1/health.proto
  grpc/reflection/v1/reflection.proto grpc/reflection/v1alpha/reflection.proto)
fila_generate(SERVICES GRPC ROOT ${OWN} PROTOS
  fila/v1/queue.proto fila/v1/admin.proto fila/v1/cluster.proto fila/v1/schedule.proto fila/v1/set.proto
  fila/v1/broadcast.proto fila/v1/worker.proto
  fila/peer/v1/peer.proto fila/peer/v1/relay.proto fila/peer/v1/roll_call.proto fila/peer/v1/state.proto)
fila_generate(SERVICES_THIRD GRPC ROOT ${THIRD} PROTOS
  grpc/health/v1/health.proto grpc/reflection/v1/reflection.proto grpc/reflection/v1alpha/reflection.proto)

add_library(fila_messages STATIC ${MESSAGES} ${MESSAGES_THIRD})
target_include_directories(fila_messages SYSTEM PUBLIC $<BUILD_INTERFACE:${GENERATED}>)
target_link_libraries(fila_messages PUBLIC protobuf::libprotobuf)
set_target_properties(fila_messages PROPERTIES UNITY_BUILD_MODE GROUP)

add_library(fila_services STATIC ${SERVICES} ${SERVICES_THIRD})
target_link_libraries(fila_services PUBLIC fila_messages $<TARGET_NAME_IF_EXISTS:fila_tsan_hooks> gRPC::grpc++)
add_dependencies(fila_services fila_messages)
