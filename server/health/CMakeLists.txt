fila_layer(NAME fila_health
  SOURCES activity.cc activity_book.cc findings.cc node_rules.cc queue_rules.cc schedule_rules.cc trend.cc
    uptake.cc verdict.cc words.cc
  LINK fila_server_common absl::strings absl::time)
