#include "server/frontend/shared/requests/queue_changes.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/uuid.h"
#include "common/proto/group_weight.h"
#include "common/proto/history_bytes.h"
#include "common/proto/proto_fields.h"
#include "common/proto/proto_time.h"
#include "server/frontend/shared/requests/bounds.h"
#include "server/frontend/shared/requests/rate_plan.h"

namespace fila::api {
namespace {

using storage::v1::Command;
using Public = v1::QueueSettings;
using Stored = storage::v1::QueueSettings;

constexpr uint32_t kMaxAttemptsMax = 1000;
constexpr absl::Duration kDedupWindowMax = absl::Hours(7 * 24);

// The values that a setting can have besides 0. By default, any number, and any duration that a delay can have.
struct SettingRange {
  absl::Duration shortest = absl::ZeroDuration();
  absl::Duration longest = kDelayMax;
  uint64_t most = UINT64_MAX;
  Error (*error)(std::string field) = BadDelay;
};

// A setting of a queue. A plain one is a duration, which is stored in microseconds, or a number or a switch.
struct Setting {
  const ProtoField* field() const { return Public::descriptor()->FindFieldByNumber(public_number); }
  const ProtoField* stored_field() const { return Stored::descriptor()->FindFieldByNumber(stored_number); }
  std::string name() const { return std::string(field()->name()); }

  int public_number = 0;
  int stored_number = 0;
  void (&fill)(const Stored& from, Public* to);  // without reflection, because a list fills 1,000 queues
  SettingRange range;
  uint64_t (*reset)(const ApiSettings&) = nullptr;  // the value of an absent setting, if that is not 0
  bool zero_is_absent = false;                      // only for a duration
  uint64_t stored_as_zero = 0;                      // the value that a stored 0 stands for
  // Checks and stores a setting that is not plain.
  Refusal (*copy)(const Public& from, Stored* to) = nullptr;
  const Feature* feature = nullptr;  // if the last release lacks the setting, which is a plain one
};

Error BadQueueLease(std::string field) {
  return BadField(std::move(field), "LEASE_DURATION_OUT_OF_RANGE",
                  "must be from 1s to 12 hours (43200s); 0 means the node's default");
}

Error BadMaxAttempts(std::string field) {
  return BadField(std::move(field), "MAX_ATTEMPTS_OUT_OF_RANGE", "must be 1-1,000; 0 means no limit");
}

Error BadDedupWindow(std::string field) {
  return BadField(std::move(field), "DEDUP_WINDOW_OUT_OF_RANGE", "must be from 1s to 7 days (604800s)");
}

Error BadTtl(std::string field) {
  return BadField(std::move(field), "TTL_OUT_OF_RANGE", "must be from 1s to 366 days (31622400s); 0 means never");
}

Error BadKeepDone(std::string field) {
  return BadField(std::move(field), "KEEP_DONE_OUT_OF_RANGE",
                  "must be from 1s to 366 days (31622400s); 0 means no history");
}

Refusal CopyExpiredTasks(const Public& from, Stored* to) {
  if (!v1::ExpiredTasks_IsValid(from.expired_tasks())) {
    return BadField("settings.expired_tasks", "EXPIRED_TASKS_INVALID",
                    "must be EXPIRED_TASKS_DEAD (1) or EXPIRED_TASKS_DROP (2)");
  }
  to->set_drop_expired(from.expired_tasks() == v1::EXPIRED_TASKS_DROP);
  return std::nullopt;
}

void FillExpiredTasks(const Stored& from, Public* to) {
  to->set_expired_tasks(from.drop_expired() ? v1::EXPIRED_TASKS_DROP : v1::EXPIRED_TASKS_DEAD);
}

Refusal CopyRate(const Public& from, Stored* to) {
  storage::v1::GroupSettings rate;
  if (Refusal refusal = PlanRate(from.rate(), "settings.rate", &rate)) return refusal;
  to->set_deliveries_per_1000s(rate.deliveries_per_1000s());
  to->set_burst(rate.burst());
  if (rate.has_rate_detail()) *to->mutable_rate_detail() = rate.rate_detail();
  return std::nullopt;
}

Refusal CopyGroupRate(const Public& from, Stored* to) {
  storage::v1::GroupSettings each;
  if (Refusal refusal = PlanRate(from.rate_per_group(), "settings.rate_per_group", &each)) return refusal;
  to->set_group_deliveries_per_1000s(each.deliveries_per_1000s());
  to->set_group_burst(each.burst());
  if (each.has_rate_detail()) *to->mutable_group_rate_detail() = each.rate_detail();
  return std::nullopt;
}

// It has the rules of a task's own limit.
Refusal CopyQueueTimeLimit(const Public& from, Stored* to) {
  int64_t us = 0;
  if (Refusal refusal = CopyTimeLimit(from.time_limit(), "settings.time_limit", &us)) return refusal;
  to->set_time_limit_us(us);
  return std::nullopt;
}

template <auto kGet, auto kMutable>
void FillDuration(const Stored& from, Public* to) {
  *(to->*kMutable)() = ToProto(absl::Microseconds((from.*kGet)()));
}

template <auto kGet, auto kSet>
void FillNumber(const Stored& from, Public* to) {
  (to->*kSet)((from.*kGet)());
}

void FillQueueRate(const Stored& from, Public* to) { FillRate(RateOf(from), to->mutable_rate()); }

void FillRatePerGroup(const Stored& from, Public* to) { FillRate(RatePerGroupOf(from), to->mutable_rate_per_group()); }

void FillHistoryBytes(const Stored& from, Public* to) { to->set_keep_done_bytes(HistoryBytesMax(from)); }

// In the order in which they are checked, and in which errors list them.
constexpr Setting kSettings[] = {
    {.public_number = Public::kLeaseDurationFieldNumber,
     .stored_number = Stored::kLeaseDurationUsFieldNumber,
     .fill = FillDuration<&Stored::lease_duration_us, &Public::mutable_lease_duration>,
     .range = {.shortest = kLeaseDurationMin, .longest = kLeaseDurationMax, .error = BadQueueLease}},
    {.public_number = Public::kMaxAttemptsFieldNumber,
     .stored_number = Stored::kMaxAttemptsFieldNumber,
     .fill = FillNumber<&Stored::max_attempts, &Public::set_max_attempts>,
     .range = {.most = kMaxAttemptsMax, .error = BadMaxAttempts},
     .reset = [](const ApiSettings& node) { return uint64_t{node.max_attempts}; }},
    {.public_number = Public::kRetryDelayFieldNumber,
     .stored_number = Stored::kRetryDelayUsFieldNumber,
     .fill = FillDuration<&Stored::retry_delay_us, &Public::mutable_retry_delay>},
    {.public_number = Public::kRetryDelayMaxFieldNumber,
     .stored_number = Stored::kRetryDelayMaxUsFieldNumber,
     .fill = FillDuration<&Stored::retry_delay_max_us, &Public::mutable_retry_delay_max>},
    {.public_number = Public::kDedupWindowFieldNumber,
     .stored_number = Stored::kDedupWindowUsFieldNumber,
     .fill = FillDuration<&Stored::dedup_window_us, &Public::mutable_dedup_window>,
     .range = {.shortest = absl::Seconds(1), .longest = kDedupWindowMax, .error = BadDedupWindow},
     .reset = [](const ApiSettings& node) { return static_cast<uint64_t>(node.dedup_window / absl::Microseconds(1)); },
     .zero_is_absent = true},
    {.public_number = Public::kDefaultTtlFieldNumber,
     .stored_number = Stored::kDefaultTtlUsFieldNumber,
     .fill = FillDuration<&Stored::default_ttl_us, &Public::mutable_default_ttl>,
     .range = {.shortest = absl::Seconds(1), .longest = kTtlMax, .error = BadTtl}},
    {.public_number = Public::kExpiredTasksFieldNumber,
     .stored_number = Stored::kDropExpiredFieldNumber,
     .fill = FillExpiredTasks,
     .copy = CopyExpiredTasks},
    {.public_number = Public::kOrderedGroupsFieldNumber,
     .stored_number = Stored::kOrderedGroupsFieldNumber,
     .fill = FillNumber<&Stored::ordered_groups, &Public::set_ordered_groups>},
    {.public_number = Public::kDeadLetterRetentionFieldNumber,
     .stored_number = Stored::kDeadRetentionUsFieldNumber,
     .fill = FillDuration<&Stored::dead_retention_us, &Public::mutable_dead_letter_retention>,
     .range = {.shortest = absl::Seconds(1), .longest = kTtlMax, .error = BadTtl}},
    {.public_number = Public::kMaxTasksFieldNumber,
     .stored_number = Stored::kMaxTasksFieldNumber,
     .fill = FillNumber<&Stored::max_tasks, &Public::set_max_tasks>},
    {.public_number = Public::kMaxTasksPerGroupFieldNumber,
     .stored_number = Stored::kMaxTasksPerGroupFieldNumber,
     .fill = FillNumber<&Stored::max_tasks_per_group, &Public::set_max_tasks_per_group>,
     .feature = &kFullGroups},
    {.public_number = Public::kMaxBytesFieldNumber,
     .stored_number = Stored::kMaxBytesFieldNumber,
     .fill = FillNumber<&Stored::max_bytes, &Public::set_max_bytes>},
    {.public_number = Public::kMaxLeasedFieldNumber,
     .stored_number = Stored::kMaxLeasedFieldNumber,
     .fill = FillNumber<&Stored::max_leased, &Public::set_max_leased>},
    {.public_number = Public::kRateFieldNumber,
     .stored_number = Stored::kDeliveriesPer1000SFieldNumber,
     .fill = FillQueueRate,
     .copy = CopyRate},
    {.public_number = Public::kTimeLimitFieldNumber,
     .stored_number = Stored::kTimeLimitUsFieldNumber,
     .fill = FillDuration<&Stored::time_limit_us, &Public::mutable_time_limit>,
     .copy = CopyQueueTimeLimit},
    {.public_number = Public::kMaxLeasedPerGroupFieldNumber,
     .stored_number = Stored::kMaxLeasedPerGroupFieldNumber,
     .fill = FillNumber<&Stored::max_leased_per_group, &Public::set_max_leased_per_group>},
    {.public_number = Public::kRatePerGroupFieldNumber,
     .stored_number = Stored::kGroupDeliveriesPer1000SFieldNumber,
     .fill = FillRatePerGroup,
     .copy = CopyGroupRate},
    {.public_number = Public::kKeepDoneFieldNumber,
     .stored_number = Stored::kKeepDoneUsFieldNumber,
     .fill = FillDuration<&Stored::keep_done_us, &Public::mutable_keep_done>,
     .range = {.shortest = absl::Seconds(1), .longest = kTtlMax, .error = BadKeepDone}},
    {.public_number = Public::kKeepDoneBytesFieldNumber,
     .stored_number = Stored::kKeepDoneBytesFieldNumber,
     .fill = FillHistoryBytes,
     .stored_as_zero = kHistoryBytesDefault},
};

bool IsGiven(const Setting& setting, const Public& from) {
  if (setting.zero_is_absent) return !IsZero(DurationField(from, setting.field()));
  return Public::GetReflection()->HasField(from, setting.field());
}

// Empty if it is out of range.
std::optional<uint64_t> PlainValueOf(const Setting& setting, const Public& from) {
  const SettingRange& range = setting.range;
  if (!IsDurationField(setting.field())) {
    const uint64_t number = NumberField(from, setting.field());
    return number <= range.most ? std::optional(number) : std::nullopt;
  }
  const std::optional<absl::Duration> span = ToDuration(DurationField(from, setting.field()));
  if (!span || *span > range.longest || (*span < range.shortest && *span != absl::ZeroDuration())) return std::nullopt;
  return static_cast<uint64_t>(ToMicrosUp(*span));
}

// Checks the value, or takes the default if it is absent.
Refusal CopySetting(const Setting& setting, const Public& from, const ApiSettings& settings, Stored* to) {
  if (setting.copy != nullptr) return setting.copy(from, to);
  std::optional<uint64_t> value = PlainValueOf(setting, from);
  if (!value) return setting.range.error("settings." + setting.name());
  if (setting.reset != nullptr && !IsGiven(setting, from)) value = setting.reset(settings);
  if (Refusal refusal = setting.feature == nullptr ? std::nullopt : Require(*setting.feature, settings)) {
    // Until the upgrade is complete, every queue has a 0 here. The last release would store one, unlike this build.
    const bool changes_nothing = *value == 0 && refusal->code != grpc::StatusCode::UNAVAILABLE;
    return changes_nothing ? std::nullopt : refusal;
  }
  SetNumberField(to, setting.stored_field(), *value == setting.stored_as_zero ? 0 : *value);
  return std::nullopt;
}

std::string SettingNames() {
  std::string names;
  for (const Setting& setting : kSettings) absl::StrAppend(&names, names.empty() ? "" : ", ", setting.name());
  return names;
}

std::vector<std::string> PathsOf(const google::protobuf::FieldMask& mask) {
  std::vector<std::string> paths(mask.paths().begin(), mask.paths().end());
  std::erase(paths, "");
  return paths;
}

// Notes which settings the request changes.
Refusal ChooseGroupSettings(const v1::UpdateGroupRequest& request, storage::v1::ConfigureGroupCommand* command) {
  std::vector<std::string> paths = PathsOf(request.update_mask());
  const bool masked = !paths.empty();
  command->set_change_rate(masked ? std::erase(paths, "rate") > 0 : request.settings().has_rate());
  command->set_change_limit(masked ? std::erase(paths, "max_leased") > 0 : request.settings().has_max_leased());
  command->set_change_pause(masked ? std::erase(paths, "paused") > 0 : request.settings().has_paused());
  command->set_change_weight(masked ? std::erase(paths, "weight") > 0 : request.settings().has_weight());
  command->set_change_max_tasks(masked ? std::erase(paths, "max_tasks") > 0 : request.settings().has_max_tasks());
  const std::string names = "rate, max_leased, paused, weight, max_tasks";
  if (!paths.empty()) return BadField("update_mask", "UPDATE_MASK_INVALID", "must name " + names);
  const bool changes = command->change_rate() || command->change_limit() || command->change_pause() ||
                       command->change_weight() || command->change_max_tasks();
  if (changes) return std::nullopt;
  return BadField("settings", "SETTINGS_EMPTY", "must have at least one of " + names);
}

// Resetting these needs no feature: until the upgrade is complete, no group has them.
Refusal CopyWeightAndSize(const v1::GroupSettings& from, const ApiSettings& settings,
                          storage::v1::ConfigureGroupCommand* command) {
  if (command->change_weight() && from.has_weight()) {
    if (from.weight() == 0 || from.weight() > kGroupWeightMax) {
      return BadField("settings.weight", "WEIGHT_OUT_OF_RANGE", absl::StrCat("must be 1-", kGroupWeightMax));
    }
    if (Refusal refusal = Require(kGroupWeights, settings)) return refusal;
    command->mutable_settings()->set_weight(from.weight());
  }
  if (command->change_max_tasks() && from.has_max_tasks()) {
    if (Refusal refusal = Require(kFullGroups, settings)) return refusal;
    command->mutable_settings()->set_max_tasks(from.max_tasks());
  }
  return std::nullopt;
}

std::string Pausing(const std::string& queue, bool deliveries, bool enqueues, bool paused) {
  Command made;
  storage::v1::ConfigureQueueCommand* configure = made.mutable_configure_queue();
  configure->set_queue(QueueOrDefault(queue));
  configure->set_call(static_cast<uint32_t>(RandomNumber()));
  if (deliveries) configure->mutable_settings()->set_deliveries_paused(paused);
  if (enqueues) configure->mutable_settings()->set_enqueues_paused(paused);
  return made.SerializeAsString();
}

}  // namespace

Refusal CheckNamedQueue(const std::string& queue) {
  if (queue.empty()) return BadField("queue", "QUEUE_INVALID", "must be named, even if it is \"default\"");
  return CheckQueue(queue);
}

Refusal PlanQueueChange(const v1::CreateQueueRequest& request, const ApiSettings& settings, std::string* command) {
  if (Refusal refusal = CheckNamedQueue(request.queue())) return refusal;
  Command made;
  storage::v1::ConfigureQueueCommand* configure = made.mutable_configure_queue();
  configure->set_create(true);
  for (const Setting& setting : kSettings) {
    if (setting.feature != nullptr && PlainValueOf(setting, request.settings()) == 0U) continue;
    if (Refusal refusal = CopySetting(setting, request.settings(), settings, configure->mutable_settings()))
      return refusal;
  }
  configure->set_queue(request.queue());
  configure->set_call(static_cast<uint32_t>(RandomNumber()));
  *command = made.SerializeAsString();
  return std::nullopt;
}

Refusal PlanQueueChange(const v1::UpdateQueueRequest& request, const ApiSettings& settings, std::string* command) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  const std::vector<std::string> paths = PathsOf(request.update_mask());
  for (const std::string& path : paths) {
    const bool known = std::ranges::count(kSettings, path, &Setting::name) > 0;
    if (!known) return BadField("update_mask", "UPDATE_MASK_INVALID", absl::StrCat("must name ", SettingNames()));
  }
  Command made;
  storage::v1::ConfigureQueueCommand* configure = made.mutable_configure_queue();
  for (const Setting& setting : kSettings) {
    const bool chosen =
        paths.empty() ? IsGiven(setting, request.settings()) : std::ranges::count(paths, setting.name()) > 0;
    if (!chosen) continue;
    if (Refusal refusal = CopySetting(setting, request.settings(), settings, configure->mutable_settings()))
      return refusal;
  }
  if (!configure->has_settings()) {
    return BadField("settings", "SETTINGS_EMPTY", absl::StrCat("must have at least one of ", SettingNames()));
  }
  if (request.apply_to_existing()) {
    if (!configure->settings().has_default_ttl_us() && !configure->settings().has_dead_retention_us()) {
      return BadField("apply_to_existing", "NOTHING_TO_APPLY", "needs default_ttl or dead_letter_retention");
    }
    configure->set_apply_to_existing(true);
  }
  configure->set_queue(QueueOrDefault(request.queue()));
  configure->set_call(static_cast<uint32_t>(RandomNumber()));
  *command = made.SerializeAsString();
  return std::nullopt;
}

Refusal PlanQueueChange(const v1::PauseQueueRequest& request, const ApiSettings&, std::string* command) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  *command = Pausing(request.queue(), request.deliveries() || !request.enqueues(), request.enqueues(), true);
  return std::nullopt;
}

Refusal PlanQueueChange(const v1::ResumeQueueRequest& request, const ApiSettings&, std::string* command) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  const bool both = !request.deliveries() && !request.enqueues();
  *command = Pausing(request.queue(), both || request.deliveries(), both || request.enqueues(), false);
  return std::nullopt;
}

Refusal PlanQueueChange(const v1::UpdateGroupRequest& request, const ApiSettings& settings, std::string* command) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  if (request.group().empty()) return BadField("group", "GROUP_INVALID", "must not be empty");
  if (Refusal refusal = CheckName(request.group(), kGroupBytesMax, "group", "GROUP_INVALID")) return refusal;
  Command made;
  storage::v1::ConfigureGroupCommand* configure = made.mutable_configure_group();
  if (Refusal refusal = ChooseGroupSettings(request, configure)) return refusal;
  const v1::GroupSettings& from = request.settings();
  storage::v1::GroupSettings* to = configure->mutable_settings();
  if (configure->change_rate() && from.has_rate()) {
    if (Refusal refusal = PlanRate(from.rate(), "settings.rate", to)) return refusal;
  }
  if (configure->change_limit() && from.has_max_leased()) to->set_max_leased(from.max_leased());
  if (Refusal refusal = CopyWeightAndSize(from, settings, configure)) return refusal;
  to->set_paused(configure->change_pause() && from.paused());
  configure->set_queue(QueueOrDefault(request.queue()));
  configure->set_group(request.group());
  configure->set_request_id(MakeUuid());
  *command = made.SerializeAsString();
  return std::nullopt;
}

Refusal PlanQueueChange(const v1::PurgeQueueRequest& request, storage::v1::Command* command) {
  if (Refusal refusal = CheckNamedQueue(request.queue())) return refusal;
  if (Refusal r = CheckRequestId(request.request_id())) return r;
  command->mutable_purge_queue()->set_queue(request.queue());
  command->mutable_purge_queue()->set_request_id(request.request_id().empty() ? MakeUuid() : request.request_id());
  return std::nullopt;
}

Refusal PlanQueueChange(const v1::DeleteQueueRequest& request, storage::v1::Command* command) {
  if (Refusal refusal = CheckNamedQueue(request.queue())) return refusal;
  command->mutable_delete_queue()->set_queue(request.queue());
  command->mutable_delete_queue()->set_force(request.force());
  return std::nullopt;
}

void FillSettings(const storage::v1::QueueSettings& from, v1::QueueSettings* to) {
  for (const Setting& setting : kSettings) setting.fill(from, to);
}

void FillDefaultSettings(const ApiSettings& settings, v1::QueueSettings* to) {
  storage::v1::QueueSettings defaults;
  for (const Setting& setting : kSettings) {
    if (setting.reset != nullptr) SetNumberField(&defaults, setting.stored_field(), setting.reset(settings));
  }
  FillSettings(defaults, to);
}

void FillSettings(const storage::v1::GroupSettings& from, v1::GroupSettings* to) {
  if (from.has_deliveries_per_1000s()) FillRate(RateOf(from), to->mutable_rate());
  if (from.has_max_leased()) to->set_max_leased(from.max_leased());
  if (from.paused()) to->set_paused(true);
  if (from.has_weight()) to->set_weight(from.weight());
  if (from.has_max_tasks()) to->set_max_tasks(from.max_tasks());
}

}  // namespace fila::api
