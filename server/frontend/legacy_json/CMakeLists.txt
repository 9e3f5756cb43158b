fila_layer(NAME fila_gateway
  SOURCES gateway.cc legacy_call.cc legacy_message.cc reply_address.cc session.cc text_dequeue.cc
  LINK fila_requests fila_server_common fila_messages Boost::headers glog::glog nlohmann_json::nlohmann_json absl::status absl::statusor
    absl::strings absl::time)
