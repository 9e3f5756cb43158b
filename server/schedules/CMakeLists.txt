fila_layer(NAME fila_schedules SOURCES cron.cc ticks.cc LINK fila_server_common fila_messages absl::status absl::statusor absl::strings absl::time)
