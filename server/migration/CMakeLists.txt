fila_layer(NAME fila_migration
  SOURCES backup.cc directory.cc exchange.cc files.cc journal_1.cc steps.cc store_1.cc task_state.cc
  LINK fila_server_common fila_journal fila_store glog::glog)
