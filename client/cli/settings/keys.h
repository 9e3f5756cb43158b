// The keys of a settings file (docs/operate/settings-in-git.md).
#ifndef FILA_CLIENT_CLI_SETTINGS_KEYS_H_
#define FILA_CLIENT_CLI_SETTINGS_KEYS_H_

#include <span>
#include <string>

#include "client/cli/queues/setting_key.h"
#include "google/protobuf/message.h"

namespace fila::cli {

struct KeyDifference {
  const SettingKey* key;
  std::string from;  // as ValueOfKey
  std::string to;
};

// In the order of an export.
std::span<const SettingKey> KeysOf(const google::protobuf::Message& message);

// The value in TOML; empty if leaving the key out means the same. Equal settings have equal values.
std::string ValueOfKey(const SettingKey& key, const google::protobuf::Message& message);

// With quotes if it needs them.
std::string TomlKey(const std::string& name);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_SETTINGS_KEYS_H_
