# The simulator is a library, so that the scenarios run in the same world.
if(TARGET fila_replica AND TARGET fila_journal AND TARGET fila_queue)
  add_library(fila_simulator STATIC
    clients.cc disk.cc history.cc log_model.cc nemesis.cc network.cc node.cc profile.cc progress.cc protocol_checks.cc
    queue_oracle.cc queue_oracle_operate.cc queue_oracle_schedule.cc recovery.cc restore.cc run.cc seeds.cc trace.cc workload.cc world.cc)
  target_link_libraries(fila_simulator PUBLIC fila_flags fila_replica fila_journal fila_queue fila_schedules fila_common fila_messages)

  add_executable(simulation_tests main.cc history_test.cc protocol_checks_test.cc queue_oracle_test.cc
                 simulation_test.cc)
  target_link_libraries(simulation_tests PRIVATE fila_simulator fila_allocator GTest::gmock GTest::gtest)
  add_test(NAME simulation COMMAND simulation_tests)
endif()
