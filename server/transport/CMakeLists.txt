fila_layer(NAME fila_transport
  SOURCES accepted_stream.cc dialed_stream.cc handshake.cc mesh.cc outbox.cc peer_channel.cc peer_link.cc
          peer_stream.cc probe.cc rejection_log.cc relay.cc server_settings.cc
          state_client.cc state_server.cc timer.cc name_lookup.cc roll_call.cc inquiries.cc
  LINK fila_common fila_security fila_services gRPC::grpc++ absl::strings)
