fila_layer(NAME fila_store
  SOURCES digest.cc layered_table.cc live_store.cc rocks_options.cc rocks_status.cc rocks_store.cc row_buffer.cc snapshot_file.cc snapshot_table.cc
          spill.cc state_copy.cc raw_store.cc rocks_open.cc overlay_table.cc state_ahead.cc file_check.cc garbage.cc rocks_errors.cc
          table_guard.cc manifest_guard.cc gaps.cc file_kinds.cc reserve.cc root_share.cc
  LINK fila_server_common fila_queue RocksDB::rocksdb-shared absl::btree absl::flat_hash_map absl::status absl::statusor
       absl::strings glog::glog)
