#include "server/requests/queue_changes.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/history_bytes.h"
#include "common/proto_time.h"
#include "common/uuid.h"
#include "server/requests/bounds.h"
#include "server/requests/rate_plan.h"

namespace fila::api {
namespace {

using storage::v1::Command;

constexpr uint32_t kMaxAttemptsMax = 1000;
constexpr absl::Duration kDedupWindowMax = absl::Hours(7 * 24);

// Copies a duration that is 0 or from `least` to `most`. Returns false if it is not.
bool CopySpan(const google::protobuf::Duration& from, absl::Duration least, absl::Duration most, int64_t* to_us) {
  const std::optional<absl::Duration> span = ToDuration(from);
  if (!span || *span > most || (*span < least && *span != absl::ZeroDuration())) return false;
  *to_us = ToMicrosUp(*span);
  return true;
}

Refusal CopyLeaseDuration(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  int64_t us = 0;
  if (!CopySpan(from.lease_duration(), kLeaseDurationMin, kLeaseDurationMax, &us)) {
    return BadField("settings.lease_duration", "LEASE_DURATION_OUT_OF_RANGE",
                    "must be from 1s to 12 hours (43200s); 0 means the node's default");
  }
  to->set_lease_duration_us(us);
  return std::nullopt;
}

Refusal CopyMaxAttempts(const v1::QueueSettings& from, const ApiSettings& settings, storage::v1::QueueSettings* to) {
  if (from.max_attempts() > kMaxAttemptsMax) {
    return BadField("settings.max_attempts", "MAX_ATTEMPTS_OUT_OF_RANGE", "must be 1-1,000; 0 means no limit");
  }
  to->set_max_attempts(from.has_max_attempts() ? from.max_attempts() : settings.max_attempts);
  return std::nullopt;
}

Refusal CopyRetryDelay(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  const std::optional<int64_t> us = ToDelay(from.retry_delay());
  if (!us) return BadDelay("settings.retry_delay");
  to->set_retry_delay_us(*us);
  return std::nullopt;
}

Refusal CopyRetryDelayMax(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  const std::optional<int64_t> us = ToDelay(from.retry_delay_max());
  if (!us) return BadDelay("settings.retry_delay_max");
  to->set_retry_delay_max_us(*us);
  return std::nullopt;
}

Refusal CopyDedupWindow(const v1::QueueSettings& from, const ApiSettings& settings, storage::v1::QueueSettings* to) {
  int64_t us = absl::ToInt64Microseconds(settings.dedup_window);
  if (!IsZero(from.dedup_window()) && !CopySpan(from.dedup_window(), absl::Seconds(1), kDedupWindowMax, &us)) {
    return BadField("settings.dedup_window", "DEDUP_WINDOW_OUT_OF_RANGE", "must be from 1s to 7 days (604800s)");
  }
  to->set_dedup_window_us(us);
  return std::nullopt;
}

Refusal BadTtl(std::string field) {
  return BadField(std::move(field), "TTL_OUT_OF_RANGE", "must be from 1s to 366 days (31622400s); 0 means never");
}

Refusal CopyDefaultTtl(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  int64_t us = 0;
  if (!CopySpan(from.default_ttl(), absl::Seconds(1), kTtlMax, &us)) return BadTtl("settings.default_ttl");
  to->set_default_ttl_us(us);
  return std::nullopt;
}

Refusal CopyExpiredTasks(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  if (!v1::ExpiredTasks_IsValid(from.expired_tasks())) {
    return BadField("settings.expired_tasks", "EXPIRED_TASKS_INVALID",
                    "must be EXPIRED_TASKS_DEAD (1) or EXPIRED_TASKS_DROP (2)");
  }
  to->set_drop_expired(from.expired_tasks() == v1::EXPIRED_TASKS_DROP);
  return std::nullopt;
}

Refusal CopyOrderedGroups(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  to->set_ordered_groups(from.ordered_groups());
  return std::nullopt;
}

Refusal CopyDeadRetention(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  int64_t us = 0;
  if (!CopySpan(from.dead_letter_retention(), absl::Seconds(1), kTtlMax, &us)) {
    return BadTtl("settings.dead_letter_retention");
  }
  to->set_dead_retention_us(us);
  return std::nullopt;
}

Refusal CopyMaxTasks(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  to->set_max_tasks(from.max_tasks());
  return std::nullopt;
}

Refusal CopyMaxBytes(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  to->set_max_bytes(from.max_bytes());
  return std::nullopt;
}

Refusal CopyMaxLeased(const v1::QueueSettings& from, const ApiSettings&, storage::v1::QueueSettings* to) {
  to->set_max_leased(from.max_leased());
  return std::nullopt;
}

Refusal CopyRate(const v1::QueueSettings& from, const ApiSettings& settings, storage::v1::QueueSettings* to) {
  storage::v1::GroupSettings rate;
  if (Refusal refusal = PlanRate(from.rate(), "settings.rate", settings, &rate)) return refusal;
  to->set_deliveries_per_1000s(rate.deliveries_per_1000s());
  to->set_burst(rate.burst());
  if (rate.has_rate_detail()) *to->mutable_rate_detail() = rate.rate_detail();
  return std::nullopt;
}

// An older member would store even a 0, so this leaves it out. Only an update needs one: see AddReset.
Refusal CopyGroupRate(const v1::QueueSettings& from, const ApiSettings& settings, storage::v1::QueueSettings* to) {
  storage::v1::GroupSettings each;
  if (Refusal refusal = PlanGroupRate(from.rate_per_group(), "settings.rate_per_group", settings, &each))
    return refusal;
  if (each.deliveries_per_1000s() == 0) return std::nullopt;
  to->set_group_deliveries_per_1000s(each.deliveries_per_1000s());
  to->set_group_burst(each.burst());
  if (each.has_rate_detail()) *to->mutable_group_rate_detail() = each.rate_detail();
  return Require(kGroupRates, settings);
}

// These two leave a 0 out as well.
Refusal CopyKeepDone(const v1::QueueSettings& from, const ApiSettings& settings, storage::v1::QueueSettings* to) {
  int64_t us = 0;
  if (!CopySpan(from.keep_done(), absl::Seconds(1), kTtlMax, &us)) {
    return BadField("settings.keep_done", "KEEP_DONE_OUT_OF_RANGE",
                    "must be from 1s to 366 days (31622400s); 0 means no history");
  }
  if (us == 0) return std::nullopt;
  to->set_keep_done_us(us);
  return Require(kHistory, settings);
}

Refusal CopyKeepDoneBytes(const v1::QueueSettings& from, const ApiSettings& settings, storage::v1::QueueSettings* to) {
  if (from.keep_done_bytes() == 0 || from.keep_done_bytes() == kHistoryBytesDefault) return std::nullopt;
  to->set_keep_done_bytes(from.keep_done_bytes());
  return Require(kHistory, settings);
}

// For an update: adds the 0 that the setting's `copy` has left out, if any.
Refusal AddReset(std::string_view setting, const ApiSettings& settings, storage::v1::QueueSettings* to) {
  storage::v1::QueueSettings reset;
  if (setting == "rate_per_group" && !to->has_group_deliveries_per_1000s()) {
    reset.set_group_deliveries_per_1000s(0);
    reset.set_group_burst(0);
  }
  if (setting == "keep_done" && !to->has_keep_done_us()) reset.set_keep_done_us(0);
  if (setting == "keep_done_bytes" && !to->has_keep_done_bytes()) reset.set_keep_done_bytes(0);
  if (reset.ByteSizeLong() == 0) return std::nullopt;
  if (Refusal refusal = Require(reset.has_group_burst() ? kGroupRates : kHistory, settings)) {
    // No queue has such a setting before the upgrade.
    return refusal->code == grpc::StatusCode::UNAVAILABLE ? refusal : std::nullopt;
  }
  to->MergeFrom(reset);
  return std::nullopt;
}

Refusal CopyQueueTimeLimit(const v1::QueueSettings& from, const ApiSettings& settings, storage::v1::QueueSettings* to) {
  int64_t us = 0;
  if (Refusal refusal = CopyTimeLimit(from.time_limit(), settings, "settings.time_limit", &us)) return refusal;
  // An older member would store even a 0, which the others leave out. No queue has a limit while there is one.
  if (!Require(kTimeLimits, settings).has_value()) to->set_time_limit_us(us);
  return std::nullopt;
}

Refusal CopyGroupLimit(const v1::QueueSettings& from, const ApiSettings& settings, storage::v1::QueueSettings* to) {
  const Refusal too_old = Require(kGroupLimits, settings);
  // As with the time limit, an older member must not get even a 0.
  if (!too_old) to->set_max_leased_per_group(from.max_leased_per_group());
  return from.max_leased_per_group() > 0 ? too_old : std::nullopt;
}

// A setting of a queue. `copy` checks its value, or takes the default if it is absent.
struct Setting {
  std::string_view name;
  bool (*is_set)(const v1::QueueSettings&);
  Refusal (*copy)(const v1::QueueSettings& from, const ApiSettings& settings, storage::v1::QueueSettings* to);
};

constexpr std::array kSettings = {
    Setting{"lease_duration", [](const v1::QueueSettings& s) { return s.has_lease_duration(); }, CopyLeaseDuration},
    Setting{"max_attempts", [](const v1::QueueSettings& s) { return s.has_max_attempts(); }, CopyMaxAttempts},
    Setting{"retry_delay", [](const v1::QueueSettings& s) { return s.has_retry_delay(); }, CopyRetryDelay},
    Setting{"retry_delay_max", [](const v1::QueueSettings& s) { return s.has_retry_delay_max(); }, CopyRetryDelayMax},
    Setting{"dedup_window", [](const v1::QueueSettings& s) { return !IsZero(s.dedup_window()); }, CopyDedupWindow},
    Setting{"default_ttl", [](const v1::QueueSettings& s) { return s.has_default_ttl(); }, CopyDefaultTtl},
    Setting{"expired_tasks", [](const v1::QueueSettings& s) { return s.expired_tasks() != 0; }, CopyExpiredTasks},
    Setting{"ordered_groups", [](const v1::QueueSettings& s) { return s.has_ordered_groups(); }, CopyOrderedGroups},
    Setting{"dead_letter_retention", [](const v1::QueueSettings& s) { return s.has_dead_letter_retention(); },
            CopyDeadRetention},
    Setting{"max_tasks", [](const v1::QueueSettings& s) { return s.has_max_tasks(); }, CopyMaxTasks},
    Setting{"max_bytes", [](const v1::QueueSettings& s) { return s.has_max_bytes(); }, CopyMaxBytes},
    Setting{"max_leased", [](const v1::QueueSettings& s) { return s.has_max_leased(); }, CopyMaxLeased},
    Setting{"rate", [](const v1::QueueSettings& s) { return s.has_rate(); }, CopyRate},
    Setting{"time_limit", [](const v1::QueueSettings& s) { return s.has_time_limit(); }, CopyQueueTimeLimit},
    Setting{"max_leased_per_group", [](const v1::QueueSettings& s) { return s.has_max_leased_per_group(); },
            CopyGroupLimit},
    Setting{"rate_per_group", [](const v1::QueueSettings& s) { return s.has_rate_per_group(); }, CopyGroupRate},
    Setting{"keep_done", [](const v1::QueueSettings& s) { return s.has_keep_done(); }, CopyKeepDone},
    Setting{"keep_done_bytes", [](const v1::QueueSettings& s) { return s.has_keep_done_bytes(); }, CopyKeepDoneBytes},
};

std::string SettingNames() {
  std::string names;
  for (const Setting& setting : kSettings)
    absl::StrAppend(&names, names.empty() ? "" : ", ", std::string(setting.name));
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
  if (!paths.empty()) return BadField("update_mask", "UPDATE_MASK_INVALID", "must name rate, max_leased, paused");
  if (command->change_rate() || command->change_limit() || command->change_pause()) return std::nullopt;
  return BadField("settings", "SETTINGS_EMPTY", "must have at least one of rate, max_leased, paused");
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
  for (const Setting& setting : kSettings) {
    if (Refusal refusal = setting.copy(request.settings(), settings, configure->mutable_settings())) return refusal;
  }
  // A member that has not been heard from yet may be an older one.
  if (configure->settings().time_limit_us() == 0) configure->mutable_settings()->clear_time_limit_us();
  if (configure->settings().max_leased_per_group() == 0) configure->mutable_settings()->clear_max_leased_per_group();
  configure->set_queue(request.queue());
  configure->set_create(true);
  configure->set_call(static_cast<uint32_t>(RandomNumber()));
  *command = made.SerializeAsString();
  return std::nullopt;
}

Refusal PlanQueueChange(const v1::UpdateQueueRequest& request, const ApiSettings& settings, std::string* command) {
  if (Refusal refusal = CheckQueue(request.queue())) return refusal;
  const std::vector<std::string> paths = PathsOf(request.update_mask());
  for (const std::string& path : paths) {
    const bool known = std::any_of(kSettings.begin(), kSettings.end(), [&](const auto& s) { return s.name == path; });
    if (!known) return BadField("update_mask", "UPDATE_MASK_INVALID", absl::StrCat("must name ", SettingNames()));
  }
  Command made;
  storage::v1::ConfigureQueueCommand* configure = made.mutable_configure_queue();
  for (const Setting& setting : kSettings) {
    const bool chosen = paths.empty() ? setting.is_set(request.settings())
                                      : std::find(paths.begin(), paths.end(), setting.name) != paths.end();
    if (!chosen) continue;
    if (Refusal refusal = setting.copy(request.settings(), settings, configure->mutable_settings())) return refusal;
    if (Refusal refusal = AddReset(setting.name, settings, configure->mutable_settings())) return refusal;
  }
  if (!configure->has_settings()) {
    return BadField("settings", "SETTINGS_EMPTY", absl::StrCat("must have at least one of ", SettingNames()));
  }
  if (request.apply_to_existing()) {
    if (!configure->settings().has_default_ttl_us() && !configure->settings().has_dead_retention_us()) {
      return BadField("apply_to_existing", "NOTHING_TO_APPLY", "needs default_ttl or dead_letter_retention");
    }
    if (Refusal refusal = Require(kExistingTasks, settings)) return refusal;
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
    if (Refusal refusal = PlanGroupRate(from.rate(), "settings.rate", settings, to)) return refusal;
  }
  if (configure->change_limit() && from.has_max_leased()) to->set_max_leased(from.max_leased());
  to->set_paused(configure->change_pause() && from.paused());
  configure->set_queue(QueueOrDefault(request.queue()));
  configure->set_group(request.group());
  configure->set_request_id(MakeUuid());
  *command = made.SerializeAsString();
  return Require(kGroupSettings, settings);
}

Refusal PlanQueueChange(const v1::PurgeQueueRequest& request, storage::v1::Command* command) {
  if (Refusal refusal = CheckNamedQueue(request.queue())) return refusal;
  if (Refusal r = CheckName(request.request_id(), kRequestIdBytesMax, "request_id", "REQUEST_ID_INVALID")) return r;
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
  *to->mutable_lease_duration() = ToProto(absl::Microseconds(from.lease_duration_us()));
  to->set_max_attempts(from.max_attempts());
  *to->mutable_retry_delay() = ToProto(absl::Microseconds(from.retry_delay_us()));
  *to->mutable_retry_delay_max() = ToProto(absl::Microseconds(from.retry_delay_max_us()));
  *to->mutable_dedup_window() = ToProto(absl::Microseconds(from.dedup_window_us()));
  *to->mutable_default_ttl() = ToProto(absl::Microseconds(from.default_ttl_us()));
  to->set_expired_tasks(from.drop_expired() ? v1::EXPIRED_TASKS_DROP : v1::EXPIRED_TASKS_DEAD);
  to->set_ordered_groups(from.ordered_groups());
  *to->mutable_dead_letter_retention() = ToProto(absl::Microseconds(from.dead_retention_us()));
  to->set_max_tasks(from.max_tasks());
  to->set_max_bytes(from.max_bytes());
  to->set_max_leased(from.max_leased());
  FillRate(RateOf(from), to->mutable_rate());
  FillRate(RatePerGroupOf(from), to->mutable_rate_per_group());
  to->set_max_leased_per_group(from.max_leased_per_group());
  *to->mutable_time_limit() = ToProto(absl::Microseconds(from.time_limit_us()));
  *to->mutable_keep_done() = ToProto(absl::Microseconds(from.keep_done_us()));
  to->set_keep_done_bytes(HistoryBytesMax(from));
}

void FillDefaultSettings(const ApiSettings& settings, v1::QueueSettings* to) {
  storage::v1::QueueSettings defaults;
  defaults.set_dedup_window_us(absl::ToInt64Microseconds(settings.dedup_window));
  defaults.set_max_attempts(settings.max_attempts);
  FillSettings(defaults, to);
}

void FillSettings(const storage::v1::GroupSettings& from, v1::GroupSettings* to) {
  if (from.has_deliveries_per_1000s()) FillRate(RateOf(from), to->mutable_rate());
  if (from.has_max_leased()) to->set_max_leased(from.max_leased());
  if (from.paused()) to->set_paused(true);
}

}  // namespace fila::api
