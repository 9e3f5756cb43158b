fila_layer(NAME fila_queue
  SOURCES
    machine/task_attempt.cc machine/task_budget.cc machine/task_cancel.cc machine/task_due.cc machine/task_lease.cc
    machine/task_machine.cc machine/task_room.cc machine/task_set.cc machine/task_update.cc
    machine/operations/debouncer.cc machine/operations/enqueuer.cc machine/operations/expiry_review.cc
    machine/operations/failure_review.cc machine/operations/group_room.cc
    machine/operations/id_judge.cc machine/operations/queue_book.cc machine/operations/restorer.cc
    machine/operations/retry_review.cc machine/operations/revoker.cc machine/operations/schedules.cc
    machine/operations/sweeper.cc machine/operations/task_picker.cc machine/operations/task_picker_suspects.cc
    machine/operations/task_picker_shares.cc machine/operations/task_picker_turns.cc
    machine/state/clock_book.cc machine/state/group_gates.cc machine/state/history.cc machine/state/key_index.cc
    machine/state/lanes.cc machine/state/lease_book.cc machine/state/ready_hints.cc machine/state/ready_index.cc
    machine/state/member_records.cc machine/state/memberships.cc
    machine/state/repeats.cc machine/state/set_book.cc machine/state/task_states.cc
    rows/attempts.cc rows/enqueue_parser.cc rows/group_row.cc rows/kept_row.cc rows/ledger.cc rows/lookup.cc
    rows/queue_cache.cc rows/queue_rows.cc rows/revocation_rows.cc rows/row_bytes.cc rows/row_keys.cc rows/row_kinds.cc
    rows/row_options.cc rows/rows.cc rows/table_rules.cc rows/task_tail.cc rows/token_bucket.cc rows/sets/set_rows.cc
    rules/active_lanes.cc rules/delivery_rules.cc rules/disk_limit.cc rules/lane_heads.cc rules/lane_index.cc
    rules/lease_deadlines.cc rules/lease_index.cc rules/resuming.cc rules/rotation.cc rules/warnings.cc
    views/blockers.cc views/cause.cc views/clock_views.cc views/delivery_view.cc views/demand.cc views/failed_tasks.cc
    views/group_views.cc views/history_views.cc views/lease_views.cc views/outline_view.cc views/ready_times.cc
    views/ready_times_cache.cc views/revocation_views.cc views/stall_views.cc views/task_details.cc views/task_views.cc
    views/group_search.cc views/set_views.cc views/views.cc views/wait_causes.cc
  LINK fila_server_common fila_messages absl::flat_hash_map absl::int128 absl::node_hash_map)
