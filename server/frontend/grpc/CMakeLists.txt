fila_layer(NAME fila_api
  SOURCES
    health_service.cc reflection_catalog.cc reflection_service.cc server.cc
    admin/admin_causes.cc admin/admin_failures.cc admin/admin_find.cc admin/admin_groups.cc admin/admin_history.cc
    admin/admin_queues.cc admin/admin_service.cc admin/cause_tally.cc admin/revoke_calls.cc
    cluster/clock_call.cc cluster/cluster_service.cc cluster/events_call.cc cluster/introduce_call.cc
    cluster/snapshot_call.cc
    core/allowed_queues.cc core/broadcast_hub.cc core/call.cc core/command_step.cc core/end_waiters.cc core/entry.cc
    core/find_task.cc core/large_enqueues.cc core/method_table.cc core/read_call.cc core/replier.cc
    core/set_member_reader.cc core/stored.cc core/wait_call.cc
    queue/broadcast_service.cc queue/completion.cc queue/consume_call.cc queue/dequeue_call.cc
    queue/enqueue_bundle.cc queue/enqueue_stream_call.cc queue/queue_service.cc queue/refused_completions.cc
    queue/schedule_service.cc queue/set_member_calls.cc queue/set_service.cc queue/settle_call.cc queue/task_wait.cc
    queue/worker_calls.cc queue/worker_service.cc queue/worker_slots.cc
  LINK fila_connections fila_requests absl::cleanup absl::flat_hash_map absl::flat_hash_set absl::synchronization)
