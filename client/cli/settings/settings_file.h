// Reads a settings file (docs/operate/settings-in-git.md), and checks it by the nodes' own rules.
#ifndef FILA_CLIENT_CLI_SETTINGS_SETTINGS_FILE_H_
#define FILA_CLIENT_CLI_SETTINGS_SETTINGS_FILE_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "client/cli/settings/keys.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/schedule.pb.h"

namespace fila::cli {

// One table of the file.
template <typename Settings>
struct FileTable {
  Settings settings;
  uint32_t line = 0;
  std::map<const SettingKey*, uint32_t> keys;  // those that it names, with their lines
};

struct FileQueue : FileTable<v1::QueueSettings> {
  std::map<std::string, FileTable<v1::GroupSettings>> groups;
};

struct SettingsFile {
  std::map<std::string, FileQueue> queues;
  std::map<std::string, FileTable<v1::Schedule>> schedules;
};

// INVALID_ARGUMENT: the message has one line for each mistake, which begins with `path` and the number of the line.
absl::StatusOr<SettingsFile> ParseSettingsFile(const std::string& path, std::string_view bytes);

// What a node would answer after it has stored these. INVALID_ARGUMENT: it would refuse them; the message begins with
// the field. `defaults` has the node's values for the settings that are absent.
absl::StatusOr<v1::QueueSettings> AsStored(const v1::QueueSettings& settings, const v1::QueueSettings& defaults);
absl::StatusOr<v1::GroupSettings> AsStored(const v1::GroupSettings& settings);
absl::StatusOr<v1::Schedule> AsStored(const v1::Schedule& schedule);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_SETTINGS_SETTINGS_FILE_H_
