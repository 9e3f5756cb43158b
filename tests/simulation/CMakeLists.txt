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
  clients.cc disk.cc history.cc log_model.cc nemesis.cc network.cc node.cc profile.cc progress.cc protocol_checks.cc
  queue_oracle.cc queue_oracle_operate.cc queue_oracle_schedule.cc recovery.cc restore.cc run.cc seeds.cc trace.cc workload.cc world.cc
  queue_oracle_attempt.cc queue_oracle_order.cc queue_oracle_redrive.cc queue_oracle_set.cc replay.cc workload_set.cc
  queue_oracle_temporary.cc hold_check.cc group_model.cc queue_oracle_group.cc queue_oracle_id.cc queue_oracle_replace.cc workload_control.cc
  disk_budget.cc mistakes.cc node_disks.cc wrong_node_checks.cc resizer.cc voter_checks.cc queue_oracle_turn.cc site.cc
  narrow_links.cc)
target_link_libraries(fila_simulator PUBLIC fila_planted_replica fila_journal fila_schedules fila_pacing)

add_executable(simulation_tests main.cc history_test.cc protocol_checks_test.cc queue_oracle_test.cc
               simulation_test.cc hold_check_test.cc starvation_test.cc disagreeing_disks_test.cc)
target_link_libraries(simulation_tests PRIVATE fila_simulator fila_allocator GTest::gmock GTest::gtest)
