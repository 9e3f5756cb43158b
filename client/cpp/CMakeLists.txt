fila_layer(NAME fila_client
  SOURCES
    client.cc worker.cc
    base/failure.cc base/loop.cc base/process.cc base/runtime.cc base/warning_log.cc
    cluster/ask_servers.cc cluster/cluster.cc cluster/cluster_contact.cc cluster/cluster_members.cc cluster/core.cc
    cluster/event_reader.cc cluster/node.cc cluster/node_ranking.cc cluster/own_channel.cc cluster/security.cc
    cluster/settings.cc cluster/snapshot.cc cluster/status_question.cc cluster/survey.cc
    produce/batch_pipeline.cc produce/enqueue_backlog.cc produce/enqueue_many.cc produce/enqueue_pipeline.cc
    produce/enqueue_stream_call.cc produce/outstanding.cc produce/wait_task.cc
    work/dequeue_call.cc work/handler_desk.cc work/handler_thread.cc work/lease_keeper.cc work/outcome_text.cc
    work/policy.cc work/settle_call.cc work/settle_pipeline.cc work/settler.cc work/short_reserve.cc
    work/shutdown_signals.cc work/slow_group.cc work/worker_core.cc work/worker_stop.cc
  LINK fila_common fila_services OpenSSL::Crypto absl::any_invocable absl::status absl::statusor absl::strings absl::time)
add_library(fila::client ALIAS fila_client)
target_include_directories(fila_client INTERFACE $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
