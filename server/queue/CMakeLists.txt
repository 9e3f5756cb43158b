fila_layer(NAME fila_queue
  SOURCES
    machine/clock_book.cc machine/id_judge.cc machine/retry_review.cc
    machine/debouncer.cc machine/enqueuer.cc machine/expiry_review.cc machine/group_gates.cc machine/history.cc
    machine/key_index.cc machine/lanes.cc machine/lease_book.cc machine/queue_book.cc machine/ready_hints.cc
    machine/ready_index.cc machine/repeats.cc machine/restorer.cc machine/revoker.cc machine/schedules.cc
    machine/set_book.cc machine/sweeper.cc machine/task_attempt.cc machine/task_budget.cc machine/task_cancel.cc
    machine/task_due.cc machine/task_lease.cc machine/task_machine.cc machine/task_picker.cc
    machine/task_picker_suspects.cc machine/task_picker_turns.cc machine/task_set.cc machine/task_states.cc
    machine/task_room.cc machine/task_update.cc
    rows/attempts.cc rows/kept_row.cc rows/queue_rows.cc rows/revocation_rows.cc rows/task_tail.cc
    rows/enqueue_parser.cc rows/group_row.cc rows/ledger.cc rows/lookup.cc rows/queue_cache.cc rows/row_bytes.cc
    rows/row_keys.cc rows/rows.cc rows/row_kinds.cc rows/table_rules.cc rows/token_bucket.cc
    rules/delivery_rules.cc rules/holdings.cc rules/lane_heads.cc rules/lane_index.cc rules/lease_deadlines.cc
    rules/disk_limit.cc rules/rotation.cc rules/warnings.cc
    views/outline_view.cc
    views/cause.cc views/clock_views.cc views/history_views.cc views/revocation_views.cc views/task_details.cc
    views/delivery_view.cc views/demand.cc views/group_views.cc views/holders.cc views/holds.cc views/lease_views.cc
    views/ready_times.cc views/ready_times_cache.cc views/task_views.cc views/views.cc views/failed_tasks.cc
    views/stall_views.cc
  LINK fila_server_common fila_messages absl::flat_hash_map absl::int128 absl::node_hash_map)
