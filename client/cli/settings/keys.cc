#include "client/cli/settings/keys.h"

#include <toml++/toml.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "client/cli/queues/queue_keys.h"
#include "common/proto/proto_fields.h"
#include "common/proto/proto_time.h"
#include "common/text/escape.h"
#include "common/text/names.h"
#include "common/text/rate_text.h"
#include "common/text/values.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/queue.pb.h"

namespace fila::cli {
namespace {

using google::protobuf::Message;
using KeyType = SettingKey::Type;

// For a group, 0 lifts the queue's limit.
constexpr SettingKey kGroupKeys[] = {
    {.name = "rate", .field = "rate.per_second", .type = KeyType::kRate, .zero_counts = true},
    {.name = "burst", .field = "rate.burst", .type = KeyType::kBurst},
    {.name = "max_leased", .field = "max_leased", .type = KeyType::kCount, .zero_counts = true},
    {.name = "max_tasks", .field = "max_tasks", .type = KeyType::kCount, .zero_counts = true},
    {.name = "weight", .field = "weight", .type = KeyType::kCount, .default_number = 1},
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

std::string TomlText(const std::string& text) {
  std::ostringstream out;
  out << toml::toml_formatter(toml::value<std::string>(text), toml::format_flags::allow_unicode_strings);
  return EscapeEncoded(out.str());
}

std::string TomlDuration(absl::Duration duration) {
  absl::Duration rest;
  const int64_t days = absl::IDivDuration(duration, absl::Hours(24), &rest);
  return TomlText(days > 0 && rest == absl::ZeroDuration() ? absl::StrCat(days, "d") : absl::FormatDuration(duration));
}

// Storing a rate changes its digits from the ninth on.
std::string TomlRate(double per_second) {
  if (per_second == 0) return "0";
  // Exports are compared in git, so a rate that three decimals can hold has this one spelling.
  const std::string decimal = absl::StrCat(std::round(per_second * 1000) / 1000, " per second");
  for (const std::string& words : {decimal, RateInWords(per_second)}) {
    if (std::abs(ParseRate(words).value_or(0) - per_second) <= per_second * 1e-7) return TomlText(words);
  }
  return TomlText(absl::StrFormat("%.7g per second", per_second));
}

std::string TomlHeaders(const v1::NewTask& task) {
  std::map<std::string, std::string> sorted;
  for (const auto& [name, value] : task.headers()) sorted[TomlKey(name)] = TomlText(value);
  return sorted.empty() ? "" : absl::StrCat("{ ", absl::StrJoin(sorted, ", ", absl::PairFormatter(" = ")), " }");
}

std::string TomlNumber(const SettingKey& key, uint64_t number, bool zero_counts) {
  if ((number == 0 && !zero_counts) || number == key.default_number) return "";
  if (key.type == KeyType::kSize && number % 1024 == 0) return TomlText(FormatSize(number));
  return number > INT64_MAX ? TomlText(absl::StrCat(number)) : absl::StrCat(number);  // TOML has no larger ones
}

}  // namespace

std::span<const SettingKey> KeysOf(const Message& message) {
  if (message.GetDescriptor() == v1::QueueSettings::descriptor()) return QueueKeys();
  if (message.GetDescriptor() == v1::GroupSettings::descriptor()) return kGroupKeys;
  return kScheduleKeys;
}

std::string ValueOfKey(const SettingKey& key, const Message& message) {
  const auto [place, field] = PlaceOf(key, &message);
  const google::protobuf::Reflection& fields = *place->GetReflection();
  const bool zero_counts = key.zero_counts && HasSetting(key, message);
  switch (key.type) {
    case KeyType::kDuration: {
      const absl::Duration duration = FromProto(DurationField(*place, field));
      return duration == absl::ZeroDuration() ? "" : TomlDuration(duration);
    }
    case KeyType::kCount:
    case KeyType::kSize:
      return TomlNumber(key, NumberField(*place, field), zero_counts);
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
