fila_layer(NAME fila_node
  SOURCES applier.cc event_hub.cc event_log.cc event_recorder.cc fault.cc housekeeper.cc inbox.cc job_thread.cc journal_hold.cc kept_events.cc loop.cc node.cc node_reading.cc
    own_calls.cc published.cc queue_survey.cc restorer.cc round_meter.cc state_transfer.cc storage.cc ticker.cc verifier.cc node_snapshots.cc
    node_repair.cc store_care.cc store_reads.cc task_lines.cc task_steps.cc
    clock_agreement.cc clock_keeper.cc dates.cc alarm_clock.cc
    stall_survey.cc standby_watch.cc
  LINK fila_server_common fila_health fila_metrics fila_migration fila_replica fila_journal fila_schedules fila_store glog::glog absl::str_format)
