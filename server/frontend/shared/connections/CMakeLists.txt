fila_layer(NAME fila_connections
  SOURCES acceptor.cc budget.cc client_hello.cc connection_ledger.cc stream_meter.cc stream_watch.cc poller_gate.cc quota.cc
          hand_over_thread.cc request_parser.cc
  LINK fila_server_common gRPC::grpc++ protobuf::libprotobuf nlohmann_json::nlohmann_json glog::glog absl::flat_hash_map absl::status absl::statusor absl::strings absl::time)
# linux/tcp.h and netinet/tcp.h, which acceptor.cc needs, define the same structures.
set_source_files_properties(stream_watch.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
