# The layers with planted bugs (server/common/planted_bug.h) are compiled a second time, so that no other program has the bugs.
foreach(layer queue replica)
  get_target_property(sources fila_${layer} SOURCES)
  list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/server/${layer}/)
  fila_layer(NAME fila_planted_${layer} SOURCES ${sources} LINK fila_server_common fila_messages)
  target_compile_definitions(fila_planted_${layer} PUBLIC FILA_PLANTED_BUGS)
endforeach()
target_link_libraries(fila_planted_queue PUBLIC absl::flat_hash_map absl::int128 absl::node_hash_map)
target_link_libraries(fila_planted_replica PUBLIC fila_algorithms fila_planted_queue)

# The simulator is a library, so that the scenarios run in the same world.
add_library(fila_simulator STATIC
  run.cc seeds.cc stream_run.cc
  actors/clients.cc actors/disk_budget.cc actors/mistakes.cc actors/nemesis.cc actors/progress.cc actors/resizer.cc
  actors/restore.cc actors/workload.cc actors/workload_control.cc actors/workload_set.cc
  base/trace.cc
  checks/history.cc checks/hold_check.cc checks/log_model.cc checks/protocol_checks.cc checks/recovery.cc
  checks/voter_checks.cc checks/wrong_node_checks.cc
  oracle/group_model.cc oracle/queue_oracle.cc oracle/queue_oracle_attempt.cc oracle/queue_oracle_group.cc
  oracle/queue_oracle_id.cc oracle/queue_oracle_operate.cc oracle/queue_oracle_order.cc oracle/queue_oracle_redrive.cc
  oracle/queue_oracle_replace.cc oracle/queue_oracle_resume.cc oracle/queue_oracle_room.cc
  oracle/queue_oracle_schedule.cc oracle/queue_oracle_set.cc oracle/queue_oracle_share.cc
  oracle/queue_oracle_members.cc oracle/queue_oracle_temporary.cc oracle/queue_oracle_turn.cc oracle/replay.cc
  streams/stream_checks.cc streams/stream_host.cc streams/stream_worker.cc
  world/disk.cc world/narrow_links.cc world/network.cc world/node.cc world/node_disks.cc world/profile.cc world/site.cc
  world/world.cc)
target_link_libraries(fila_simulator PUBLIC fila_planted_replica fila_journal fila_schedules fila_pacing fila_kept_leases)

add_executable(simulation_tests main.cc history_test.cc protocol_checks_test.cc queue_oracle_test.cc
               simulation_test.cc hold_check_test.cc starvation_test.cc disagreeing_disks_test.cc streams_test.cc)
target_link_libraries(simulation_tests PRIVATE fila_simulator fila_allocator GTest::gmock GTest::gtest)
