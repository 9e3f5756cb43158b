// Writes a node's settings as a file for --config, and as a page of the documentation.
#ifndef FILA_SERVER_SETTINGS_CONFIG_TEXT_H_
#define FILA_SERVER_SETTINGS_CONFIG_TEXT_H_

#include <map>
#include <string>

#include "server/settings/setting_table.h"

namespace fila {

// Returns every setting with its value. A comment shows where the value comes from; `origins` has that by name.
std::string ConfigText(const NodeConfig& config, const std::map<std::string, std::string>& origins);

// Returns docker/fila.toml: every setting with its help and default, commented out.
std::string ConfigTemplate();

// Returns docs/reference/settings.md: the same as a table.
std::string SettingsDocument();

}  // namespace fila

#endif  // FILA_SERVER_SETTINGS_CONFIG_TEXT_H_
