fila_layer(NAME fila_cli
  SOURCES app.cc options.cc arguments.cc bench.cc bench_library.cc bench_recorder.cc bench_report.cc bench_run.cc
          bench_stubs.cc cluster.cc command.cc command_guard.cc completion.cc dlq.cc enqueue.cc events.cc group.cc
          health.cc inspect.cc interruptible_input.cc json.cc output.cc node_disk.cc progress.cc queue.cc
          queue_change.cc schedule.cc shell.cc snapshot.cc status.cc stop_signals.cc suggest.cc table.cc task.cc task_printer.cc tasks.cc
          work.cc output_guard.cc bench_schedule.cc line_reader.cc saved_file.cc set.cc task_variables.cc
          members.cc removal_plan.cc can_stop.cc stop_verdict.cc caller_trace.cc worker.cc
          http_client.cc http_text.cc outage.cc task_poster.cc webhook.cc parallel_printer.cc task_json.cc
  LINK fila_client fila_journal fila_store CLI11::CLI11 nlohmann_json::nlohmann_json absl::str_format
       Boost::headers OpenSSL::SSL)
# Asio and Beast compile slowly, and this file rarely changes.
set_source_files_properties(http_client.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

add_executable(fila main.cc)
target_link_libraries(fila PRIVATE fila_cli fila_allocator fila_library_log)
