fila_layer(NAME fila_node
  SOURCES
    node.cc node_reading.cc node_repair.cc node_snapshots.cc standby_watch.cc
    base/alarm_clock.cc base/dates.cc base/fault.cc base/job_thread.cc base/own_calls.cc base/published.cc
    clocks/clock_agreement.cc clocks/clock_keeper.cc clocks/ticker.cc
    events/event_hub.cc events/event_log.cc events/event_recorder.cc events/kept_events.cc events/task_lines.cc
    events/task_steps.cc
    loop/inbox.cc loop/loop.cc loop/round_meter.cc
    reads/queue_survey.cc reads/stall_survey.cc reads/store_reads.cc
    storage/applier.cc storage/housekeeper.cc storage/journal_hold.cc storage/restorer.cc storage/state_transfer.cc
    storage/storage.cc storage/store_care.cc storage/verifier.cc
  LINK fila_server_common fila_health fila_metrics fila_migration fila_replica fila_journal fila_schedules fila_store glog::glog absl::str_format)
