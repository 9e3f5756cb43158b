# Preloaded into a node to simulate disk faults.
add_library(chaos_disk MODULE disk_preload.cc)
set_target_properties(chaos_disk PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
target_link_libraries(chaos_disk PRIVATE fila_flags)

set(MEMBERS members/changing_cluster.cc members/kills.cc members/load.cc members/members_test.cc
  members/operator.cc members/operator_test.cc)
add_executable(chaos_tests main.cc
  caller.cc chaos_test.cc clients.cc faults.cc fragile_cluster.cc ledger.cc links.cc outages.cc probe.cc promises.cc promises_test.cc
  streamers.cc mix/stream_steps.cc
  mix/admin_steps.cc mix/audit.cc mix/cluster_steps.cc mix/coverage.cc mix/coverage_test.cc mix/http_client.cc mix/limit_steps.cc
  mix/mix.cc mix/reply.cc mix/story.cc mix/task_steps.cc mix/wire.cc mix/set_steps.cc mix/insight_steps.cc mix/group_steps.cc
  mix/replace_steps.cc mix/history_steps.cc mix/revoke_steps.cc jobs_test.cc ${MEMBERS})
# Their short names would clash with those of the mix.
set_source_files_properties(jobs_test.cc promises_test.cc ${MEMBERS} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(chaos_tests PRIVATE fila_client fila_common fila_rest fila_services fila_store fila_test_cluster GTest::gmock GTest::gtest)
add_dependencies(chaos_tests chaos_disk filad fila)

# One fault of a disk or file system at a time.
fila_test(NAME disk_tests
  SOURCES file_system_test.cc space_test.cc store_damage_test.cc store_files_test.cc
  LINK fila_common fila_services fila_store fila_test_cluster)
fila_compile_quickly(disk_tests)
add_dependencies(disk_tests chaos_disk filad fila)
