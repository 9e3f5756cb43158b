fila_layer(NAME fila_cli
  SOURCES
    app.cc
    base/arguments.cc base/command.cc base/completion.cc base/interruptible_input.cc base/json.cc base/options.cc
    base/output.cc base/progress.cc base/spellings.cc base/stop_signals.cc base/suggest.cc base/table.cc
    base/unread_input.cc base/grpc_lifetime.cc base/private_output.cc base/secrets.cc
    bench/bench.cc bench/bench_library.cc bench/bench_recorder.cc bench/bench_report.cc bench/bench_run.cc
    bench/bench_schedule.cc bench/bench_stubs.cc
    cluster/can_stop.cc cluster/catch_up.cc cluster/cluster.cc cluster/events.cc cluster/health.cc cluster/inspect.cc cluster/members.cc
    cluster/node_disk.cc cluster/removal_plan.cc cluster/saved_file.cc cluster/snapshot.cc cluster/status.cc cluster/status_health.cc
    cluster/recover.cc cluster/sides.cc cluster/snapshot_sources.cc cluster/status_group.cc cluster/stop_verdict.cc
    exec/checkpoint_file.cc exec/command_guard.cc exec/error_text.cc exec/guard_process.cc exec/shell.cc
    exec/task_variables.cc
    post/content_coding.cc post/endpoint_health.cc post/http_client.cc post/http_connection.cc post/http_text.cc
    post/http_tls.cc post/http_url.cc post/libcurl.cc post/outage.cc post/post_settings.cc post/send_buffer.cc
    post/task_poster.cc post/webhook.cc
    queues/caller_trace.cc queues/dlq.cc queues/eager_sender.cc queues/enqueue.cc queues/group.cc
    queues/line_reader.cc queues/queue.cc
    queues/queue_change.cc queues/schedule.cc queues/setting_notes.cc queues/task.cc queues/tasks.cc
    queues/worker.cc queues/task_choice.cc queues/import.cc queues/json_objects.cc queues/saved_task.cc
    queues/failure.cc queues/leftovers.cc queues/notes.cc queues/queue_keys.cc queues/setting_key.cc
    queues/indented_json.cc queues/await_result.cc
    sets/members.cc sets/set.cc
    settings/apply.cc settings/cluster_settings.cc settings/export.cc settings/keys.cc settings/settings_file.cc
    settings/staying.cc
    work/left_behind.cc work/output_guard.cc work/parallel_printer.cc work/task_json.cc work/task_printer.cc
    work/work.cc
    outbox/batch_sender.cc outbox/database.cc outbox/fate_sql.cc outbox/group_holds.cc outbox/outbox.cc
    outbox/outbox_table.cc outbox/relay.cc outbox/row_fates.cc outbox/row_options.cc outbox/row_sender.cc
    outbox/row_task.cc outbox/set_sender.cc outbox/sql_times.cc outbox/status.cc outbox/table_shape.cc
  LINK fila_client fila_journal fila_requests fila_rest_json fila_store tomlplusplus::tomlplusplus
       CLI11::CLI11 nlohmann_json::nlohmann_json absl::str_format
       OpenSSL::SSL ${CMAKE_DL_LIBS})
# Only their headers: post/libcurl.cc and outbox/database.cc load these libraries.
foreach(header curl/curl.h brotli/decode.h zlib.h zstd.h libpq-fe.h)
  string(MAKE_C_IDENTIFIER "FOLDER_OF_${header}" folder)
  find_path(${folder} ${header} PATH_SUFFIXES postgresql REQUIRED)
  target_include_directories(fila_cli SYSTEM PUBLIC ${${folder}})
endforeach()

include(program.cmake)
