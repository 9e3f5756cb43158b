fila_layer(NAME fila_algorithms
  SOURCES bully_election.cc cristian_clock.cc epoch_promise.cc heartbeat_monitor.cc mailbox.cc ricart_agrawala.cc
    route_table.cc two_phase_commit.cc
  LINK fila_server_common absl::time)
