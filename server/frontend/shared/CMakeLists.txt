# A library of its own, because the simulator runs it too.
fila_layer(NAME fila_kept_leases SOURCES leases/kept_leases.cc LINK fila_server_common fila_messages absl::btree absl::flat_hash_map)

fila_layer(NAME fila_requests
  SOURCES
    access/audit_text.cc access/authorization.cc access/methods.cc access/permit.cc
    leases/lease_keeper.cc
    requests/admin_validation.cc requests/bounds.cc requests/enqueue_plan.cc requests/errors.cc
    requests/member_errors.cc requests/option_plan.cc requests/paced_dequeue.cc requests/queue_changes.cc
    requests/rate_plan.cc requests/replies.cc requests/revoke_plan.cc requests/schedule_plan.cc requests/set_plan.cc
    requests/task_filter.cc requests/validation.cc requests/warnings.cc
    workers/roster.cc workers/wait_reasons.cc workers/worker_census.cc workers/worker_listing.cc
    workers/worker_registry.cc
  LINK fila_server_common fila_kept_leases fila_connections fila_schedules fila_security fila_services glog::glog absl::status absl::statusor absl::strings absl::time)
