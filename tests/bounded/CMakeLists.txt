# Counts the work of every command and view on large states.
fila_test(NAME bounded_tests SOURCES bounded_test.cc command_maker.cc counted_machine.cc every_view.cc scans_test.cc
          stampede_test.cc states.cc ../unit/server/queue/disk_table.cc LINK fila_store fila_allocator)
