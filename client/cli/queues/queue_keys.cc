#include "client/cli/queues/queue_keys.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "client/cli/base/table.h"
#include "client/cli/queues/setting_notes.h"
#include "common/proto/history_bytes.h"
#include "common/proto/proto_fields.h"
#include "common/proto/proto_time.h"
#include "common/text/rate_text.h"
#include "common/text/values.h"

namespace fila::cli {
namespace {

using KeyType = SettingKey::Type;

std::string RetryLine(const v1::QueueSettings& settings) {
  absl::Duration first = FromProto(settings.retry_delay());
  const absl::Duration longest = LongestRetryDelay(settings);
  if (first == absl::ZeroDuration()) {
    first = std::min(absl::Milliseconds(100), longest);
  } else if (first < longest && FromProto(settings.retry_delay_max()) == absl::ZeroDuration()) {
    return absl::StrCat("at least ", absl::FormatDuration(first), ", growing to ", absl::FormatDuration(longest));
  }
  return absl::FormatDuration(first) + (longest > first ? ", doubling up to " + absl::FormatDuration(longest) : "");
}

std::string ExpiredLine(const v1::QueueSettings& settings) {
  return settings.expired_tasks() == v1::EXPIRED_TASKS_DROP ? "dropped" : "dead letters";
}

std::string GroupsLine(const v1::QueueSettings& settings) {
  return settings.ordered_groups() ? "in order, one task at a time" : "take turns";
}

std::string HistoryLine(const v1::QueueSettings& settings) {
  const absl::Duration kept = FromProto(settings.keep_done());
  if (kept == absl::ZeroDuration()) return "none";
  return absl::StrCat(absl::FormatDuration(kept), ", up to ", FormatSize(settings.keep_done_bytes()));
}

std::string LimitsLine(uint64_t all, uint64_t each) {
  if (each == 0) return all == 0 ? "no limit" : absl::StrCat(all);
  return absl::StrCat(all == 0 ? "" : absl::StrCat(all, ", and "), each, " per group");
}

std::string TasksLine(const v1::QueueSettings& settings) {
  return LimitsLine(settings.max_tasks(), settings.max_tasks_per_group());
}

std::string LeasedLine(const v1::QueueSettings& settings) {
  return LimitsLine(settings.max_leased(), settings.max_leased_per_group());
}

constexpr SettingKey kQueueKeys[] = {
    {.name = "lease",
     .field = "lease_duration",
     .type = KeyType::kDuration,
     .help = "lease duration of workers that ask for none; 0: the node's default",
     .range = {.longest = absl::Hours(12)},
     .line = {.number = 1, .label = "lease", .zero = "as the node says (lease_default)"}},
    {.name = "max_attempts",
     .field = "max_attempts",
     .type = KeyType::kCount,
     .zero_counts = true,  // the default is the node's
     .help = "attempts before a task is a dead letter; 0: no limit",
     .range = {.most = 1000},
     .line = {.number = 2, .label = "max attempts"}},
    {.name = "time_limit",
     .field = "time_limit",
     .type = KeyType::kDuration,
     .help = "an attempt that takes longer fails; 0: no limit",
     .line = {.number = 3, .label = "time limit", .zero = "none"}},
    {.name = "retry_delay",
     .field = "retry_delay",
     .type = KeyType::kDuration,
     .help = "wait at least this long before a retry; the default backoff doubles from 100ms to 7m",
     .line = {.number = 4, .label = "retry after", .text = RetryLine}},
    {.name = "retry_delay_max",
     .field = "retry_delay_max",
     .type = KeyType::kDuration,
     .help = "double the delay with each attempt, up to this; equal to --retry-delay: a fixed delay"},
    {.name = "ttl",
     .field = "default_ttl",
     .type = KeyType::kDuration,
     .help = "don't deliver tasks later than this after they were first due; 0: no limit",
     .line = {.number = 6, .label = "ttl", .zero = "none"}},
    {.name = "expired",
     .field = "expired_tasks",
     .type = KeyType::kWord,
     .help = "make tasks that were too late dead letters, or drop them",
     .words = "dead,drop",
     .line = {.number = 7, .label = "expired tasks", .text = ExpiredLine}},
    {.name = "ordered_groups",
     .field = "ordered_groups",
     .type = KeyType::kSwitch,
     .help = "process each group in order, one task at a time",
     .line = {.number = 8, .label = "groups", .text = GroupsLine}},
    {.name = "dead_retention",
     .field = "dead_letter_retention",
     .type = KeyType::kDuration,
     .help = "drop dead letters after this time; 0: never",
     .line = {.number = 9, .label = "dead letters", .zero = "kept"}},
    {.name = "keep_done",
     .field = "keep_done",
     .type = KeyType::kDuration,
     .help = "keep done and cancelled tasks in a history for this time; 0: keep none, and drop those that are there",
     .line = {.number = 15, .label = "history", .text = HistoryLine}},
    {.name = "keep_done_bytes",
     .field = "keep_done_bytes",
     .type = KeyType::kSize,
     .default_number = kHistoryBytesDefault,
     .help = "drop the oldest of them beyond this size; 0: 1GiB"},
    {.name = "dedup_window",
     .field = "dedup_window",
     .type = KeyType::kDuration,
     .help = "remember the ids of finished tasks for this time",
     .range = {.shortest = absl::Seconds(1), .longest = kWeek},
     .line = {.number = 5, .label = "dedup window", .zero = "0s"}},
    {.name = "max_tasks",
     .field = "max_tasks",
     .type = KeyType::kCount,
     .help = "refuse new tasks while the queue has this many, dead letters aside; 0: no limit",
     .line = {.number = 10, .label = "max tasks", .text = TasksLine}},
    {.name = "max_bytes",
     .field = "max_bytes",
     .type = KeyType::kSize,
     .help = "the same for their payloads and headers; 0: no limit",
     .line = {.number = 11, .label = "max bytes"}},
    {.name = "max_tasks_per_group",
     .field = "max_tasks_per_group",
     .type = KeyType::kCount,
     .help = "as --max-tasks, for each group; a full group refuses only its own tasks; 0: no limit"},
    {.name = "max_leased",
     .field = "max_leased",
     .type = KeyType::kCount,
     .help = "let workers have this many tasks at a time; 0: no limit",
     .range = {.most = kCountMax},
     .line = {.number = 12, .label = "max leased", .text = LeasedLine}},
    {.name = "max_leased_per_group",
     .field = "max_leased_per_group",
     .type = KeyType::kCount,
     .help = "the same for each group; 0: no limit",
     .range = {.most = kCountMax}},
    {.name = "rate",
     .field = "rate.per_second",
     .type = KeyType::kRate,
     .help = "deliver this many tasks per second, as 0.5, 30/min or 1/day; 0: no limit",
     .line = {.number = 13, .label = "rate"}},
    {.name = "burst",
     .field = "rate.burst",
     .type = KeyType::kBurst,
     .help = "with --rate: deliver this many at once after a pause [as many as in 0.1 s]",
     .range = {.least = 1, .most = kRateMax}},
    {.name = "rate_per_group",
     .field = "rate_per_group.per_second",
     .type = KeyType::kRate,
     .help = "as --rate, for each group; 0: no limit",
     .line = {.number = 14, .label = "group rate"}},
    {.name = "burst_per_group",
     .field = "rate_per_group.burst",
     .type = KeyType::kBurst,
     .help = "as --burst, with --rate-per-group",
     .range = {.least = 1, .most = kRateMax}},
};

std::string OptionTypeOf(const SettingKey& key) {
  if (key.type == KeyType::kDuration) return "DURATION";
  if (key.type == KeyType::kRate) return RateType(0);
  if (key.type == KeyType::kSwitch || key.type == KeyType::kWord) return absl::StrCat("TEXT:{", key.words, "}");
  return NumberType(key.range.least, key.range.most);
}

std::string LineOfKey(const SettingKey& key, const v1::QueueSettings& settings) {
  if (key.line.text != nullptr) return key.line.text(settings);
  const auto [place, field] = PlaceOf(key, &settings);
  if (key.type == KeyType::kRate) return RateText(static_cast<const v1::Rate&>(*place));
  if (key.type == KeyType::kDuration) {
    const absl::Duration duration = FromProto(DurationField(*place, field));
    return duration == absl::ZeroDuration() ? key.line.zero : absl::FormatDuration(duration);
  }
  const uint64_t number = NumberField(*place, field);
  return number == 0 ? key.line.zero : absl::StrCat(number);
}

}  // namespace

std::span<const SettingKey> QueueKeys() { return kQueueKeys; }

void DeclareQueueSettings(Command command, v1::QueueSettings& to) {
  Option previous{};
  for (const SettingKey& key : kQueueKeys) {
    const std::string name = "--" + absl::StrReplaceAll(std::string(key.name), {{"_", "-"}});
    const auto take = [&key, &to](const std::string& text) { return SetKey(key, text, &to, key.range); };
    const Option option = command.Value(name, key.help, take).Type(OptionTypeOf(key));
    if (key.type == KeyType::kBurst) option.Needs(previous);
    previous = option;
  }
}

std::string SettingsTable(const v1::QueueSettings& settings) {
  std::multimap<int, const SettingKey*> shown;
  for (const SettingKey& key : kQueueKeys) {
    if (key.line.number != 0) shown.emplace(key.line.number, &key);
  }
  std::vector<std::vector<std::string>> rows;
  for (const auto& [number, key] : shown) rows.push_back({key->line.label, LineOfKey(*key, settings)});
  return Table(rows, Numbers::kLeft);
}

std::string RateText(const v1::Rate& rate) {
  if (rate.per_second() == 0) return "no limit";
  return absl::StrCat(RateInWords(rate.per_second()), ", ", rate.burst(), " at once");
}

}  // namespace fila::cli
