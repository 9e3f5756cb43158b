fila_layer(NAME fila_cli
  SOURCES
    app.cc
    base/arguments.cc base/command.cc base/completion.cc base/interruptible_input.cc base/json.cc base/options.cc
    base/output.cc base/progress.cc base/stop_signals.cc base/suggest.cc base/table.cc
    bench/bench.cc bench/bench_library.cc bench/bench_recorder.cc bench/bench_report.cc bench/bench_run.cc
    bench/bench_schedule.cc bench/bench_stubs.cc
    cluster/can_stop.cc cluster/cluster.cc cluster/events.cc cluster/health.cc cluster/inspect.cc cluster/members.cc
    cluster/node_disk.cc cluster/removal_plan.cc cluster/saved_file.cc cluster/snapshot.cc cluster/status.cc
    cluster/snapshot_sources.cc cluster/stop_verdict.cc
    exec/command_guard.cc exec/shell.cc exec/task_variables.cc
    post/http_client.cc post/http_text.cc post/outage.cc post/task_poster.cc post/webhook.cc
    queues/caller_trace.cc queues/dlq.cc queues/enqueue.cc queues/group.cc queues/line_reader.cc queues/queue.cc
    queues/queue_change.cc queues/schedule.cc queues/set.cc queues/task.cc queues/tasks.cc queues/worker.cc
    work/output_guard.cc work/parallel_printer.cc work/task_json.cc work/task_printer.cc work/work.cc
  LINK fila_client fila_journal fila_store CLI11::CLI11 nlohmann_json::nlohmann_json absl::str_format
       Boost::headers OpenSSL::SSL)
# Asio and Beast compile slowly, and this file rarely changes.
set_source_files_properties(post/http_client.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

add_executable(fila main.cc)
target_link_libraries(fila PRIVATE fila_cli fila_allocator fila_library_log)
