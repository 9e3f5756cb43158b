fila_layer(NAME fila_client
  SOURCES ack_pipeline.cc batch_pipeline.cc client.cc cluster.cc core.cc dequeue_call.cc enqueue_backlog.cc enqueue_pipeline.cc enqueue_stream_call.cc event_reader.cc failure.cc loop.cc
          node.cc security.cc snapshot.cc survey.cc worker.cc cluster_contact.cc status_question.cc lease_keeper.cc
          handler_thread.cc settler.cc worker_stop.cc cluster_members.cc ask_servers.cc credence.cc short_reserve.cc
          warning_log.cc work/policy.cc
  LINK fila_common fila_services OpenSSL::Crypto absl::any_invocable absl::status absl::statusor absl::strings absl::time)
add_library(fila::client ALIAS fila_client)
if(FILA_PROGRAMS)
  add_subdirectory(cli)
endif()
