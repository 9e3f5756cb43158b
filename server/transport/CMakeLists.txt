# Without gRPC, for the simulator too.
fila_layer(NAME fila_pacing SOURCES outbox.cc pacer.cc send_window.cc LINK fila_server_common fila_messages)

fila_layer(NAME fila_transport
  SOURCES
    accepted_stream.cc dialed_stream.cc handshake.cc inquiries.cc mesh.cc name_lookup.cc peer_channel.cc peer_link.cc
    peer_stream.cc probe.cc rejection_log.cc server_settings.cc timer.cc
    services/relay.cc services/roll_call.cc services/state_client.cc services/state_server.cc
  LINK fila_server_common fila_connections fila_pacing fila_security fila_services gRPC::grpc++ absl::strings)
