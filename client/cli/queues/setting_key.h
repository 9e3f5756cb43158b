// A key stands for one field of QueueSettings, GroupSettings or Schedule. In a settings file, it has the name of the
// option that sets the same field.
#ifndef FILA_CLIENT_CLI_QUEUES_SETTING_KEY_H_
#define FILA_CLIENT_CLI_QUEUES_SETTING_KEY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "client/cli/base/arguments.h"
#include "client/cli/base/options.h"
#include "common/proto/proto_fields.h"
#include "fila/v1/admin.pb.h"
#include "google/protobuf/message.h"

namespace fila::cli {

// The durations or counts that are accepted.
struct KeyRange {
  absl::Duration shortest = absl::ZeroDuration();
  absl::Duration longest = kScheduleMax;
  uint64_t least = 0;
  uint64_t most = kAny;
};

// A line of a queue's settings for people.
struct KeyLine {
  int number = 0;  // its place, from 1; 0: the line of another key shows this one too
  const char* label = "";
  const char* zero = "no limit";                            // stands for a value of 0
  std::string (*text)(const v1::QueueSettings&) = nullptr;  // not needed for one duration, count, size or rate
};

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
  bool zero_counts = false;                // 0 does not mean the same as leaving the key out
  std::optional<uint64_t> default_number;  // a value that means the same as leaving it out

  // Only for a queue.
  const char* help = "";
  const char* words = "yes,no";  // what the help offers for kSwitch or kWord
  KeyRange range;                // of the option; a file is checked by the nodes' rules instead
  KeyLine line;
};

// The message that has the key's field, and that field.
std::pair<const google::protobuf::Message*, const ProtoField*> PlaceOf(const SettingKey& key,
                                                                       const google::protobuf::Message* message);
bool HasSetting(const SettingKey& key, const google::protobuf::Message& message);

// Sets the key's field from text as people type it. Returns what is wrong with the text, or nothing. Not for kHeaders.
std::string SetKey(const SettingKey& key, const std::string& text, google::protobuf::Message* message,
                   const KeyRange& range = {});
// Makes the key's field the same in both.
void CopyKey(const SettingKey& key, const google::protobuf::Message& from, google::protobuf::Message* to);

// "drop" for EXPIRED_TASKS_DROP.
std::string WordOf(const google::protobuf::EnumValueDescriptor& value);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_SETTING_KEY_H_
