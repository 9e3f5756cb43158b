fila_layer(NAME fila_api
  SOURCES admin_causes.cc admin_history.cc admin_groups.cc admin_queues.cc admin_service.cc call.cc clock_call.cc cluster_service.cc complete_call.cc consume_call.cc
    dequeue_call.cc enqueue_bundle.cc enqueue_stream_call.cc events_call.cc introduce_call.cc health_service.cc queue_service.cc read_call.cc reflection_catalog.cc
    reflection_service.cc replier.cc schedule_service.cc server.cc snapshot_call.cc wait_call.cc entry.cc set_service.cc
    large_enqueues.cc method_table.cc broadcast_hub.cc broadcast_service.cc
    worker_calls.cc worker_service.cc stored.cc revoke_calls.cc refused_completions.cc
    admin_failures.cc admin_find.cc allowed_queues.cc find_task.cc cause_tally.cc
  LINK fila_connections fila_requests absl::cleanup absl::synchronization)
