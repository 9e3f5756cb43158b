fila_layer(NAME fila_settings
  SOURCES config_file.cc config_text.cc flags.cc node_config.cc setting_kinds.cc setting_table.cc
  LINK fila_server_common tomlplusplus::tomlplusplus CLI11::CLI11)
