// The keys of a settings file (docs/SETTINGS-IN-GIT.md). Each has the name of the option that sets the same thing, and
// stands for one field of QueueSettings, GroupSettings or Schedule.
#ifndef FILA_CLIENT_CLI_SETTINGS_KEYS_H_
#define FILA_CLIENT_CLI_SETTINGS_KEYS_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "google/protobuf/message.h"

namespace fila::cli {

struct SettingKey {
  enum class Type : uint8_t {
    kDuration,
    kCount,
    kSize,
    kRate,
    kBurst,
    kSwitch,
    kWord,
    kText,
    kPayload,
    kBase64,
    kHeaders
  };

  // The field that an update replaces as a whole: "rate" for "rate.burst".
  std::string setting() const { return std::string(field.substr(0, field.find('.'))); }

  std::string_view name;
  std::string_view field;  // such as "rate.burst"
  Type type;
};

struct KeyDifference {
  const SettingKey* key;
  std::string from;  // as ValueOfKey
  std::string to;
};

// In the order of an export.
std::span<const SettingKey> KeysOf(const google::protobuf::Message& message);

// Sets the key's field from text as people type it. Returns what is wrong with the text, or nothing. Not for kHeaders.
std::string SetKey(const SettingKey& key, const std::string& text, google::protobuf::Message* message);
// Makes the key's field the same in both.
void CopyKey(const SettingKey& key, const google::protobuf::Message& from, google::protobuf::Message* to);
// The value in TOML; empty if leaving the key out means the same. Equal settings have equal values.
std::string ValueOfKey(const SettingKey& key, const google::protobuf::Message& message);

// With quotes if it needs them.
std::string TomlKey(const std::string& name);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_SETTINGS_KEYS_H_
