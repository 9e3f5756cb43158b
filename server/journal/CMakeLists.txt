fila_layer(NAME fila_journal
  SOURCES
    data_directory.cc disk.cc entry_reader.cc format.cc frame.cc frame_contents.cc frame_writer.cc journal.cc log_map.cc metadata_file.cc
    private_data.cc recovery.cc segment.cc segment_supply.cc startup.cc
  LINK fila_server_common fila_messages absl::status absl::statusor absl::strings absl::time)
