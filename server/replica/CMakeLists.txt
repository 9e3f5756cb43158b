fila_layer(NAME fila_replica
  SOURCES
    damaged_state.cc
    calls/batcher.cc calls/call.cc calls/call_table.cc calls/client_calls.cc calls/command_summary.cc
    calls/dequeue_broker.cc calls/forwarder.cc calls/heavy_calls.cc calls/intake.cc calls/leader_wait.cc
    calls/lease_planner.cc calls/load_limit.cc calls/read_rounds.cc calls/responder.cc calls/router.cc
    calls/task_supply.cc calls/write_section.cc
    core/applying.cc core/candidate.cc core/configuration.cc core/core.cc core/durability.cc core/election.cc
    core/fetch.cc core/follower.cc core/formation.cc core/guard_actions.cc core/handover.cc core/heartbeats.cc
    core/introductions.cc core/journal_reads.cc core/leader.cc core/member_change.cc core/membership.cc core/recovery.cc
    core/staging.cc core/state_copier.cc core/state_copy.cc core/traffic.cc core/view.cc
    divergence/disk_claims.cc divergence/evidence.cc divergence/guard.cc divergence/recovery_plan.cc
    divergence/verdicts.cc divergence/witness.cc
    links/links.cc links/mailboxes.cc links/routing.cc
    log/configurations.cc log/log.cc log/voters.cc log/wire.cc
    replication/progress.cc replication/replicator.cc
    state/address_book.cc state/time_sync.cc
    status/advice.cc status/status.cc
  LINK fila_algorithms fila_queue)
