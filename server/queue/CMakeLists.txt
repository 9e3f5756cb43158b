fila_layer(NAME fila_queue
  SOURCES enqueue_parser.cc group_views.cc lease_deadlines.cc ledger.cc lookup.cc queue_cache.cc row_bytes.cc rows.cc task_attempt.cc
          task_cancel.cc task_due.cc task_enqueue.cc task_lane.cc task_lease.cc task_limit.cc task_machine.cc task_queue.cc
          table_rules.cc task_restore.cc task_schedule.cc task_update.cc task_views.cc views.cc
          holdings.cc task_suspect.cc shifted_row.cc task_set.cc lane_heads.cc lane_index.cc task_group.cc task_turn.cc
          task_text.cc task_budget.cc task_sweep.cc row_keys.cc ready_times.cc task_temporary.cc lease_views.cc
          delivery_rules.cc delivery_view.cc demand.cc holders.cc holds.cc
          debouncer.cc group_gates.cc group_row.cc set_book.cc snoozer.cc
  LINK fila_common fila_messages absl::flat_hash_map absl::node_hash_map)
