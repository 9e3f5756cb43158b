fila_layer(NAME fila_queue
  SOURCES
    machine/debouncer.cc machine/expiry_review.cc machine/group_gates.cc machine/history.cc machine/set_book.cc
    machine/revoker.cc machine/snoozer.cc
    machine/task_attempt.cc machine/task_budget.cc machine/task_cancel.cc machine/task_due.cc machine/task_enqueue.cc
    machine/task_expiry.cc machine/task_group.cc
    machine/task_lane.cc machine/task_lease.cc machine/task_limit.cc machine/task_machine.cc machine/task_queue.cc
    machine/task_restore.cc machine/task_schedule.cc machine/task_set.cc machine/task_several.cc machine/task_suspect.cc
    machine/task_sweep.cc machine/task_temporary.cc machine/task_text.cc machine/task_turn.cc machine/task_update.cc
    rows/attempts.cc rows/kept_row.cc rows/queue_rows.cc rows/revocation_rows.cc
    rows/enqueue_parser.cc rows/group_row.cc rows/ledger.cc rows/lookup.cc rows/queue_cache.cc rows/row_bytes.cc
    rows/row_keys.cc rows/rows.cc rows/row_kinds.cc rows/table_rules.cc rows/token_bucket.cc
    rules/delivery_rules.cc rules/holdings.cc rules/lane_heads.cc rules/lane_index.cc rules/lease_deadlines.cc
    rules/rotation.cc rules/warnings.cc
    views/cause.cc views/history_views.cc views/revocation_views.cc views/task_details.cc
    views/delivery_view.cc views/demand.cc views/group_views.cc views/holders.cc views/holds.cc views/lease_views.cc
    views/ready_times.cc views/ready_times_cache.cc views/task_views.cc views/views.cc
  LINK fila_common fila_messages absl::flat_hash_map absl::int128 absl::node_hash_map)
