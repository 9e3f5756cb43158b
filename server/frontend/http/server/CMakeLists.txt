fila_layer(NAME fila_http
  SOURCES connection.cc http_server.cc message.cc tls_context.cc head.cc host_names.cc
  LINK fila_server_common fila_connections fila_security Boost::headers OpenSSL::SSL glog::glog absl::statusor absl::strings absl::time)
