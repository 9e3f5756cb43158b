#include "client/cli/settings/keys.h"

#include <toml++/toml.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <memory>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/cli/base/options.h"
#include "common/history_bytes.h"
#include "common/names.h"
#include "common/proto_time.h"
#include "common/rate_text.h"
#include "common/values.h"

namespace fila::cli {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using KeyType = SettingKey::Type;

constexpr SettingKey kQueueKeys[] = {
    {"lease", "lease_duration", KeyType::kDuration},
    {"max_attempts", "max_attempts", KeyType::kCount},
    {"time_limit", "time_limit", KeyType::kDuration},
    {"retry_delay", "retry_delay", KeyType::kDuration},
    {"retry_delay_max", "retry_delay_max", KeyType::kDuration},
    {"ttl", "default_ttl", KeyType::kDuration},
    {"expired", "expired_tasks", KeyType::kWord},
    {"ordered_groups", "ordered_groups", KeyType::kSwitch},
    {"dead_retention", "dead_letter_retention", KeyType::kDuration},
    {"keep_done", "keep_done", KeyType::kDuration},
    {"keep_done_bytes", "keep_done_bytes", KeyType::kSize},
    {"dedup_window", "dedup_window", KeyType::kDuration},
    {"max_tasks", "max_tasks", KeyType::kCount},
    {"max_bytes", "max_bytes", KeyType::kSize},
    {"max_leased", "max_leased", KeyType::kCount},
    {"max_leased_per_group", "max_leased_per_group", KeyType::kCount},
    {"rate", "rate.per_second", KeyType::kRate},
    {"burst", "rate.burst", KeyType::kBurst},
    {"rate_per_group", "rate_per_group.per_second", KeyType::kRate},
    {"burst_per_group", "rate_per_group.burst", KeyType::kBurst},
};

constexpr SettingKey kGroupKeys[] = {
    {"rate", "rate.per_second", KeyType::kRate},
    {"burst", "rate.burst", KeyType::kBurst},
    {"max_leased", "max_leased", KeyType::kCount},
};

constexpr SettingKey kScheduleKeys[] = {
    {"cron", "cron", KeyType::kText},
    {"every", "every", KeyType::kDuration},
    {"time_zone", "time_zone", KeyType::kText},
    {"queue", "queue", KeyType::kText},
    {"payload", "task.payload", KeyType::kPayload},
    {"payload_base64", "task.payload", KeyType::kBase64},
    {"headers", "task.headers", KeyType::kHeaders},
    {"priority", "task.priority", KeyType::kCount},
    {"group", "task.group", KeyType::kText},
    {"delay", "task.delay", KeyType::kDuration},
    {"ttl", "task.ttl", KeyType::kDuration},
    {"time_limit", "task.time_limit", KeyType::kDuration},
    {"replace_key", "task.replace_key", KeyType::kText},
    {"max_delay", "task.max_delay", KeyType::kDuration},
    {"missed", "missed", KeyType::kWord},
    {"overlap", "overlap", KeyType::kWord},
};

const FieldDescriptor* FieldNamed(const Message& message, std::string_view name) {
  return message.GetDescriptor()->FindFieldByName(std::string(name));
}

// The message that has the key's field, and that field.
std::pair<Message*, const FieldDescriptor*> PlaceOf(const SettingKey& key, Message* message) {
  if (key.setting() != key.field)
    message = message->GetReflection()->MutableMessage(message, FieldNamed(*message, key.setting()));
  return {message, FieldNamed(*message, key.field.substr(key.field.find('.') + 1))};
}

std::pair<const Message*, const FieldDescriptor*> PlaceOf(const SettingKey& key, const Message* message) {
  if (key.setting() != key.field)
    message = &message->GetReflection()->GetMessage(*message, FieldNamed(*message, key.setting()));
  return {message, FieldNamed(*message, key.field.substr(key.field.find('.') + 1))};
}

// "drop" for EXPIRED_TASKS_DROP.
std::string WordOf(const google::protobuf::EnumValueDescriptor& value) {
  const std::string name = absl::AsciiStrToLower(value.name());
  return name.substr(name.rfind('_') + 1);
}

std::string SetWord(const std::string& text, Message* message, const FieldDescriptor* field) {
  std::vector<std::string> words;
  for (int i = 1; i < field->enum_type()->value_count(); ++i) {
    words.push_back(WordOf(*field->enum_type()->value(i)));
    if (words.back() == text) message->GetReflection()->SetEnum(message, field, field->enum_type()->value(i));
  }
  return ChoiceProblem(text, words);
}

std::string TomlText(const std::string& text) {
  std::ostringstream out;
  out << toml::toml_formatter(toml::value<std::string>(text), toml::format_flags::allow_unicode_strings);
  return out.str();
}

std::string TomlDuration(absl::Duration duration) {
  absl::Duration rest;
  const int64_t days = absl::IDivDuration(duration, absl::Hours(24), &rest);
  return TomlText(days > 0 && rest == absl::ZeroDuration() ? absl::StrCat(days, "d") : absl::FormatDuration(duration));
}

// Storing a rate changes its digits from the ninth on.
std::string TomlRate(double per_second) {
  if (per_second == 0) return "0";
  const std::string words = RateInWords(per_second);
  const bool exact = std::abs(ParseRate(words).value_or(0) - per_second) <= per_second * 1e-7;
  return TomlText(exact ? words : absl::StrFormat("%.7g per second", per_second));
}

std::string TomlHeaders(const v1::NewTask& task) {
  std::map<std::string, std::string> sorted;
  for (const auto& [name, value] : task.headers()) sorted[TomlKey(name)] = TomlText(value);
  return sorted.empty() ? "" : absl::StrCat("{ ", absl::StrJoin(sorted, ", ", absl::PairFormatter(" = ")), " }");
}

std::string TomlNumber(const SettingKey& key, uint64_t number, bool zero_counts) {
  if ((number == 0 && !zero_counts) || (key.name == "keep_done_bytes" && number == kHistoryBytesDefault)) return "";
  if (key.type == KeyType::kSize && number % 1024 == 0) return TomlText(FormatSize(number));
  return number > INT64_MAX ? TomlText(absl::StrCat(number)) : absl::StrCat(number);  // TOML has no larger ones
}

}  // namespace

std::span<const SettingKey> KeysOf(const Message& message) {
  if (message.GetDescriptor() == v1::QueueSettings::descriptor()) return kQueueKeys;
  if (message.GetDescriptor() == v1::GroupSettings::descriptor()) return kGroupKeys;
  return kScheduleKeys;
}

std::string SetKey(const SettingKey& key, const std::string& text, Message* message) {
  const auto [place, field] = PlaceOf(key, message);
  const google::protobuf::Reflection& fields = *place->GetReflection();
  const bool narrow = field->cpp_type() == FieldDescriptor::CPPTYPE_UINT32;
  std::string problem;
  switch (key.type) {
    case KeyType::kDuration: {
      absl::Duration duration;
      problem = Store(text, DurationIn(text, absl::ZeroDuration(), kScheduleMax), duration);
      fields.MutableMessage(place, field)->CopyFrom(ToProto(duration));
      break;
    }
    case KeyType::kCount:
    case KeyType::kBurst:
    case KeyType::kSize: {
      uint64_t number = 0;
      const uint64_t most = narrow ? UINT32_MAX : kAny;
      problem = Store(text, key.type == KeyType::kSize ? SizeUpTo(text, most) : NumberIn(text, 0, most), number);
      narrow ? fields.SetUInt32(place, field, static_cast<uint32_t>(number)) : fields.SetUInt64(place, field, number);
      break;
    }
    case KeyType::kRate: {
      double rate = 0;
      problem = Store(text, RateIn(text, 0, kRateMax), rate);
      fields.SetDouble(place, field, rate);
      break;
    }
    case KeyType::kSwitch: {
      bool on = false;
      problem = Store(text, ParseSwitch(text), on);
      fields.SetBool(place, field, on);
      break;
    }
    case KeyType::kWord:
      return SetWord(text, place, field);
    case KeyType::kBase64: {
      std::string bytes;
      if (!absl::Base64Unescape(text, &bytes)) problem = "is not base64";
      fields.SetString(place, field, bytes);
      break;
    }
    default:
      fields.SetString(place, field, text);
  }
  return problem;
}

void CopyKey(const SettingKey& key, const Message& from, Message* to) {
  const auto [source, field] = PlaceOf(key, &from);
  const std::unique_ptr<Message> copy(source->New());
  copy->CopyFrom(*source);
  Message* const target = PlaceOf(key, to).first;
  target->GetReflection()->SwapFields(target, copy.get(), {field});
}

std::string ValueOfKey(const SettingKey& key, const Message& message) {
  const auto [place, field] = PlaceOf(key, &message);
  const google::protobuf::Reflection& fields = *place->GetReflection();
  // For a group, 0 lifts the queue's limit. A queue's default for the attempts is the node's.
  const bool zero_counts = (message.GetDescriptor() == v1::GroupSettings::descriptor() || key.name == "max_attempts") &&
                           message.GetReflection()->HasField(message, FieldNamed(message, key.setting()));
  switch (key.type) {
    case KeyType::kDuration: {
      const absl::Duration duration =
          FromProto(static_cast<const google::protobuf::Duration&>(fields.GetMessage(*place, field)));
      return duration == absl::ZeroDuration() ? "" : TomlDuration(duration);
    }
    case KeyType::kCount:
    case KeyType::kSize: {
      const bool narrow = field->cpp_type() == FieldDescriptor::CPPTYPE_UINT32;
      return TomlNumber(key, narrow ? fields.GetUInt32(*place, field) : fields.GetUInt64(*place, field), zero_counts);
    }
    case KeyType::kRate:
      return fields.GetDouble(*place, field) == 0 && !zero_counts ? "" : TomlRate(fields.GetDouble(*place, field));
    case KeyType::kBurst: {
      const auto& rate = static_cast<const v1::Rate&>(*place);
      return rate.default_burst() ? "" : TomlNumber(key, rate.burst(), false);
    }
    case KeyType::kSwitch:
      return fields.GetBool(*place, field) ? "true" : "";
    case KeyType::kWord: {
      const std::string word = WordOf(*fields.GetEnum(*place, field));
      const bool is_default = word == "unspecified" || word == "dead" || word == "latest" || word == "allow";
      return is_default ? "" : TomlText(word);
    }
    case KeyType::kHeaders:
      return TomlHeaders(static_cast<const v1::NewTask&>(*place));
    default: {
      const std::string text = fields.GetString(*place, field);
      if (text.empty() || IsUtf8(text) == (key.type == KeyType::kBase64)) return "";
      return TomlText(key.type == KeyType::kBase64 ? absl::Base64Escape(text) : text);
    }
  }
}

std::string TomlKey(const std::string& name) {
  const auto is_bare = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '-';
  };
  return !name.empty() && std::ranges::all_of(name, is_bare) ? name : TomlText(name);
}

}  // namespace fila::cli
