fila_layer(NAME fila_replica
  SOURCES applying.cc candidate.cc configuration.cc configurations.cc core.cc durability.cc election.cc fetch.cc
    follower.cc formation.cc handover.cc heartbeats.cc journal_reads.cc leader.cc log.cc staging.cc state_copy.cc status.cc
    time_sync.cc traffic.cc wire.cc
    calls/admission.cc calls/batches.cc calls/call_table.cc calls/dequeues.cc calls/forwarding.cc calls/reads.cc
    calls/write_section.cc calls/sending_away.cc calls/task_supply.cc
    links/links.cc links/mailboxes.cc links/routing.cc
    damaged_state.cc member_change.cc membership.cc voters.cc
    calls/heavy_calls.cc address_book.cc introductions.cc advice.cc guard_actions.cc recovery.cc state_copier.cc view.cc
    divergence/disk_claims.cc divergence/evidence.cc divergence/guard.cc divergence/recovery_plan.cc
    divergence/verdicts.cc divergence/witness.cc
  LINK fila_algorithms fila_queue)
