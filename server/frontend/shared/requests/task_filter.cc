#include "server/frontend/shared/requests/task_filter.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/proto/proto_time.h"
#include "server/common/consensus/crc32c.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {
namespace {

constexpr size_t kCauseKindDigits = 12;
constexpr int64_t kTimestampSecondsMax = 253'402'300'799;  // from google/protobuf/timestamp.proto

Refusal CopyAge(const google::protobuf::Duration& from, std::string field, int64_t* age_us) {
  const std::optional<absl::Duration> age = ToDuration(from);
  if (!age || *age < absl::ZeroDuration())
    return BadField(std::move(field), "AGE_OUT_OF_RANGE", "must not be negative");
  *age_us = ToMicrosUp(*age);
  return std::nullopt;
}

bool IsEnded(int state) { return state == v1::TASK_STATE_ACKED || state == v1::TASK_STATE_CANCELLED; }

Refusal CopyStates(const v1::TaskFilter& filter, Among among, storage::v1::TaskQuery* query) {
  static_assert(static_cast<int>(v1::TASK_STATE_CANCELLED) == static_cast<int>(storage::v1::TaskState_MAX),
                "both enums have the same values");
  const bool ended =
      among == Among::kHistory || (among == Among::kEither && std::ranges::any_of(filter.states(), IsEnded));
  if (ended) query->mutable_history();
  const bool implies_dead = among == Among::kDead || (!ended && !filter.cause().empty());
  if (implies_dead && filter.states().empty()) query->add_states(storage::v1::TASK_STATE_DEAD);
  for (const int state : filter.states()) {
    if (ended && !IsEnded(state)) {
      return BadField("states", "STATE_NOT_LISTED",
                      "must be only TASK_STATE_ACKED (4) or CANCELLED (6): the history has no other tasks");
    }
    if (!v1::TaskState_IsValid(state) || state == v1::TASK_STATE_UNSPECIFIED || (!ended && IsEnded(state))) {
      return BadField("states", "STATE_NOT_LISTED",
                      "must be TASK_STATE_READY (1), LEASED (2), DELAYED (3), DEAD (5) or RETRYING (8)");
    }
    if (state == v1::TASK_STATE_RETRYING) {
      if (filter.states_size() != 1)
        return BadField("states", "STATES_NOT_ALLOWED", "can't mix TASK_STATE_RETRYING (8) with other states");
      query->set_retrying(true);
      continue;
    }
    const bool of_cause = state == v1::TASK_STATE_DEAD_OF_CAUSE;
    query->add_states(of_cause ? storage::v1::TASK_STATE_DEAD : static_cast<storage::v1::TaskState>(state));
  }
  return std::nullopt;
}

bool ChoosesFailed(const storage::v1::TaskQuery& query) {
  return query.retrying() || (query.states_size() == 1 && query.states(0) == storage::v1::TASK_STATE_DEAD);
}

// Call this last.
Refusal CopyCause(const v1::TaskFilter& filter, storage::v1::TaskQuery* query) {
  const auto marks = std::ranges::count(filter.states(), v1::TASK_STATE_DEAD_OF_CAUSE);
  if (filter.cause().empty() && marks == 0) return std::nullopt;
  if (!ChoosesFailed(*query)) {
    return BadField("states", "CAUSE_WITHOUT_STATE",
                    "must be only TASK_STATE_DEAD (5) or RETRYING (8): other tasks have no cause");
  }
  const std::vector<absl::string_view> parts = absl::StrSplit(filter.cause(), '-');
  std::array<uint64_t, 5> numbers = {};
  bool valid = parts.size() <= numbers.size() && parts.front().size() == kCauseKindDigits;
  for (size_t i = 0; valid && i < parts.size(); ++i) {
    const char* const end = parts[i].data() + parts[i].size();
    const std::from_chars_result read = std::from_chars(parts[i].data(), end, numbers[i], 16);
    valid = read.ec == std::errc() && read.ptr == end && numbers[i] <= INT64_MAX;
  }
  if (!valid) {
    return BadField("cause", "CAUSE_INVALID",
                    "must be the id or kind of a cause, as `fila failure list` or `fila dlq causes` shows it");
  }
  // The bounds in an id are about the dead letters that were counted.
  if (parts.size() == 1 || query->retrying()) numbers = {numbers[0], INT64_MAX};
  if (numbers[2] != 0 && numbers[2] != ConditionsOf(*query)) {
    return BadField(
        "cause", "CAUSE_OF_OTHER_FILTER",
        "must come with the filters that it was counted with, such as a group; others would choose other tasks");
  }
  query->mutable_cause()->set_kind(numbers[0]);
  query->mutable_cause()->set_until_us(static_cast<int64_t>(numbers[1]));
  query->mutable_cause()->set_before_place(numbers[3] == 0 ? UINT64_MAX : numbers[3]);
  query->set_now_us(static_cast<int64_t>(numbers[4]));
  return std::nullopt;
}

bool HasHistoryFields(const v1::TaskFilter& filter) {
  return !IsZero(filter.ended_from()) || !IsZero(filter.ended_before()) || filter.history_number() != 0;
}

Refusal CopyEndTime(const google::protobuf::Timestamp& from, std::string field, int64_t* time_us) {
  if (from.seconds() < 0 || from.seconds() > kTimestampSecondsMax || from.nanos() < 0 || from.nanos() > 999'999'999) {
    return BadField(std::move(field), "TIME_OUT_OF_RANGE", "must be a time from 1970 on");
  }
  *time_us = ToMicrosUp(FromProto(from) - absl::UnixEpoch());
  return std::nullopt;
}

Refusal CopyHistoryFields(const v1::TaskFilter& filter, storage::v1::TaskQuery* query) {
  if (!HasHistoryFields(filter)) return std::nullopt;
  const bool failed = ChoosesFailed(*query);
  if (!query->has_history() && (!failed || filter.history_number() != 0)) {
    return BadField("states", "ONLY_IN_HISTORY",
                    "must be TASK_STATE_ACKED (4) or CANCELLED (6) for ended_from, ended_before or history_number. "
                    "The times also work with only DEAD (5), or only RETRYING (8)");
  }
  int64_t from_us = 0;
  int64_t before_us = 0;
  if (Refusal refusal = CopyEndTime(filter.ended_from(), "ended_from", &from_us)) return refusal;
  if (Refusal refusal = CopyEndTime(filter.ended_before(), "ended_before", &before_us)) return refusal;
  if (failed) {
    query->set_failed_from_us(from_us);
    query->set_failed_before_us(before_us);
    return std::nullopt;
  }
  query->mutable_history()->set_from_us(from_us);
  query->mutable_history()->set_before_us(before_us);
  query->mutable_history()->set_number(filter.history_number());
  return std::nullopt;
}

}  // namespace

Refusal CopyConditions(const v1::TaskFilter& filter, Among among, storage::v1::TaskQuery* query) {
  if (Refusal refusal = CopyStates(filter, among, query)) return refusal;
  if (Refusal refusal = CopyHistoryFields(filter, query)) return refusal;
  if (filter.headers().size() > kHeadersMax) {
    return BadField("headers", "HEADERS_TOO_MANY", "must be 0-64 headers");
  }
  for (const auto& [name, value] : filter.headers()) {
    storage::v1::Header* header = query->add_headers();
    header->set_name(name);
    header->set_value(value);
  }
  if (Refusal r = CheckName(filter.worker_id(), kWorkerIdBytesMax, "worker_id", "WORKER_ID_INVALID")) return r;
  query->set_worker_id(filter.worker_id());
  if (filter.priority() > kPriorityMax) {
    return BadField("priority", "PRIORITY_OUT_OF_RANGE", "must be 0-9");
  }
  if (filter.has_priority()) query->set_priority(filter.priority());
  if (Refusal r = CheckName(filter.group(), kGroupBytesMax, "group", "GROUP_INVALID")) return r;
  query->set_group(filter.group());
  int64_t min_age_us = 0;
  int64_t max_age_us = 0;
  if (Refusal refusal = CopyAge(filter.min_age(), "min_age", &min_age_us)) return refusal;
  if (Refusal refusal = CopyAge(filter.max_age(), "max_age", &max_age_us)) return refusal;
  query->set_min_age_us(min_age_us);
  query->set_max_age_us(max_age_us);
  return CopyCause(filter, query);
}

Refusal CopyFilter(const v1::TaskFilter& filter, const std::string& field, Among among, storage::v1::TaskQuery* query) {
  if (Refusal refusal = CopyConditions(filter, among, query)) return InField(field, *std::move(refusal));
  return std::nullopt;
}

bool IsEmpty(const v1::TaskFilter& filter) {
  return filter.states().empty() && filter.headers().empty() && filter.worker_id().empty() &&
         IsZero(filter.min_age()) && IsZero(filter.max_age()) && !filter.has_priority() && filter.group().empty() &&
         filter.cause().empty() && !HasHistoryFields(filter);
}

uint32_t ConditionsOf(const storage::v1::TaskQuery& query) {
  storage::v1::TaskQuery conditions;
  *conditions.mutable_headers() = query.headers();
  std::sort(conditions.mutable_headers()->begin(), conditions.mutable_headers()->end(),
            [](const auto& one, const auto& other) { return one.name() < other.name(); });
  conditions.set_worker_id(query.worker_id());
  conditions.set_group(query.group());
  if (query.has_priority()) conditions.set_priority(query.priority());
  conditions.set_min_age_us(query.min_age_us());
  conditions.set_max_age_us(query.max_age_us());
  conditions.set_failed_from_us(query.failed_from_us() != 0 ? 1 : 0);  // "two hours ago" is another time in each call
  return conditions.ByteSizeLong() == 0 ? 0 : Crc32c(conditions.SerializeAsString()) | 1U;
}

std::string CauseId(uint64_t kind, const CauseBounds& bounds) {
  std::string id = absl::StrCat(absl::Hex(kind, absl::kZeroPad12));
  absl::StrAppend(&id, "-", absl::Hex(bounds.until_us), "-", absl::Hex(bounds.conditions), "-",
                  absl::Hex(bounds.before_place), "-", absl::Hex(bounds.ages_at_us));
  while (id.ends_with("-0")) id.resize(id.size() - 2);
  return id;
}

}  // namespace fila::api
