fila_layer(NAME fila_metrics SOURCES catalog.cc queue_choice.cc task_rates.cc task_times.cc text.cc LINK fila_server_common prometheus-cpp::core absl::strings absl::time)
