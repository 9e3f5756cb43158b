fila_layer(NAME fila_security
  SOURCES access.cc auth_file.cc certificate.cc credentials.cc expiry.cc refusal_log.cc reload_report.cc
    security.cc tls_in_use.cc tls_loader.cc tls_material.cc trust.cc watched_file.cc
  LINK fila_server_common gRPC::grpc++ OpenSSL::Crypto OpenSSL::SSL tomlplusplus::tomlplusplus absl::strings glog::glog)
