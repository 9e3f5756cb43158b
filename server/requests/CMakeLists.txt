fila_layer(NAME fila_requests
  SOURCES admin_validation.cc authorization.cc bounds.cc enqueue_plan.cc errors.cc queue_changes.cc replies.cc schedule_plan.cc validation.cc
    methods.cc permit.cc audit_text.cc set_plan.cc revoke_plan.cc rate_plan.cc paced_dequeue.cc task_filter.cc
    roster.cc worker_census.cc worker_listing.cc worker_registry.cc wait_reasons.cc member_errors.cc warnings.cc
  LINK fila_server_common fila_connections fila_schedules fila_security fila_services glog::glog absl::status absl::statusor absl::strings absl::time)
