fila_layer(NAME fila_store
  SOURCES
    digest.cc live_store.cc raw_store.cc rocks_store.cc snapshot_file.cc state_ahead.cc state_copy.cc
    rocks/file_check.cc rocks/file_kinds.cc rocks/garbage.cc rocks/manifest_guard.cc rocks/reserve.cc
    rocks/rocks_errors.cc rocks/rocks_open.cc rocks/rocks_options.cc rocks/rocks_status.cc rocks/root_share.cc
    rocks/table_guard.cc
    tables/empty_ranges.cc tables/gaps.cc tables/layered_table.cc tables/overlay_table.cc tables/row_buffer.cc
    tables/snapshot_table.cc tables/spill.cc
  LINK fila_server_common fila_queue RocksDB::rocksdb-shared absl::btree absl::flat_hash_map absl::status absl::statusor
       absl::strings glog::glog)
