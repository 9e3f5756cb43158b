#include "server/frontend/shared/requests/bounds.h"

#include <charconv>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"

namespace fila::api {
namespace {

constexpr int64_t kDurationSecondsMax = 315'576'000'000;  // from google/protobuf/duration.proto
constexpr int32_t kNanosPerSecond = 1'000'000'000;
constexpr double kRateMin = 0.001;
constexpr double kRateMax = 1e6;
constexpr char kNameRule[] =
    "must match [a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?: 1-80 lower-case letters, digits, dots, underscores and dashes, "
    "the first and last a letter or digit";

Upgrade UpgradeTo(uint32_t version, const ApiSettings& settings) {
  if (settings.agreed_version() >= version) return Upgrade::kComplete;
  if (!settings.ready()) return Upgrade::kUnknown;
  // The node may have caught up just now.
  return settings.agreed_version() >= version ? Upgrade::kComplete : Upgrade::kIncomplete;
}

}  // namespace

Refusal CheckQueue(const std::string& queue) {
  if (queue.empty() || IsQueueName(queue)) return std::nullopt;
  return BadField("queue", "QUEUE_INVALID",
                  "must be empty (\"default\") or match [a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?: 1-80 lower-case letters, "
                  "digits, dots, underscores and dashes, the first and last a letter or digit");
}

Error BadOwnQueue(std::string field) { return BadField(std::move(field), "QUEUE_INVALID", kNameRule); }

const std::string& QueueOrDefault(const std::string& queue) {
  static const std::string kName(kDefaultQueue);
  return queue.empty() ? kName : queue;
}

Refusal CheckName(const std::string& name, const std::string& field, std::string_view reason) {
  if (IsQueueName(name)) return std::nullopt;
  return BadField(field, reason, kNameRule);
}

Refusal CheckSetName(const std::string& name, const std::string& field) {
  return CheckName(name, field, "SET_INVALID");
}

Refusal CheckScheduleName(const std::string& name, const std::string& field) {
  return CheckName(name, field, "SCHEDULE_INVALID");
}

Refusal CheckChannelName(const std::string& name) { return CheckName(name, "channel", "CHANNEL_INVALID"); }

Refusal CheckScopeName(const std::string& name) { return CheckName(name, "scope", "SCOPE_INVALID"); }

bool IsTaskId(std::string_view task_id) {
  return !task_id.empty() && task_id.size() <= kTaskIdBytesMax && IsPrintable(task_id);
}

Error BadTaskId(std::string field) {
  return BadField(std::move(field), "TASK_ID_INVALID", "must have 1-128 bytes and no control characters");
}

Refusal CheckName(std::string_view text, size_t bytes_max, std::string_view field, std::string_view reason) {
  if (text.size() <= bytes_max && IsPrintable(text)) return std::nullopt;
  return BadField(std::string(field), reason,
                  absl::StrCat("must have at most ", bytes_max, " bytes and no control characters"));
}

Refusal CheckRequestId(std::string_view request_id, std::string_view field) {
  return CheckName(request_id, kRequestIdBytesMax, field, "REQUEST_ID_INVALID");
}

Refusal Require(const Feature& feature, const ApiSettings& settings) {
  const OldestMember oldest = settings.oldest_member();
  if (oldest.level < feature.level) return MemberTooOld(feature, oldest.node);
  const Upgrade upgrade = UpgradeTo(feature.apply_version, settings);
  if (upgrade == Upgrade::kComplete) return std::nullopt;
  if (upgrade == Upgrade::kIncomplete) return VersionUnknown(feature);
  Error error = FromCallEnd(CallEnd::kNoLeader);
  error.message = "This node has not caught up with a leader yet; nothing was done. See `fila status`, then retry.";
  return error;
}

Refusal CheckRequestBytes(size_t bytes, const ApiSettings& settings) {
  if (bytes <= settings.max_request_bytes) return std::nullopt;
  return BadField("request", "REQUEST_TOO_LARGE",
                  absl::StrCat("must have at most ", settings.max_request_bytes, " bytes in all; split it"));
}

Error BadRequest(const connections::Unparsed& problem) {
  using Why = connections::Unparsed::Why;
  if (problem.why == Why::kMalformed)
    return BadField("request", "REQUEST_INVALID", "must be a message of this call's type");
  if (problem.why == Why::kTooManyValues) {
    return BadField("request", "REQUEST_TOO_LARGE",
                    absl::StrCat("has more than ", connections::kRequestValuesMax,
                                 " fields; send at most 1,000 tasks in a call, and 64 headers in a task"));
  }
  // These lists keep the reason that they have when they are only a little too long.
  const std::string& list = problem.list;
  const std::string rule = absl::StrCat("has more than ", connections::kListItemsMax,
                                        " items; no call takes more than 1,000, so split them");
  if (list == "tasks") return BadField(list, "TASKS_TOO_MANY", rule);
  if (list == "leases") return BadField(list, "LEASES_TOO_MANY", rule);
  if (list == "task_ids") return BadField(list, "TASK_IDS_TOO_MANY", rule);
  return BadField(list, "REQUEST_TOO_LARGE", rule);
}

std::optional<absl::Duration> ToDuration(const google::protobuf::Duration& duration) {
  const int64_t seconds = duration.seconds();
  const int32_t nanos = duration.nanos();
  if (seconds < -kDurationSecondsMax || seconds > kDurationSecondsMax) return std::nullopt;
  if (nanos <= -kNanosPerSecond || nanos >= kNanosPerSecond) return std::nullopt;
  if ((seconds > 0 && nanos < 0) || (seconds < 0 && nanos > 0)) return std::nullopt;
  return absl::Seconds(seconds) + absl::Nanoseconds(nanos);
}

int64_t ToMicrosUp(absl::Duration duration) {
  return absl::ToInt64Microseconds(absl::Ceil(duration, absl::Microseconds(1)));
}

std::optional<int64_t> ToDelay(const google::protobuf::Duration& duration) {
  const std::optional<absl::Duration> delay = ToDuration(duration);
  if (!delay || *delay < absl::ZeroDuration() || *delay > kDelayMax) return std::nullopt;
  return ToMicrosUp(*delay);
}

Error BadDelay(std::string field) {
  return BadField(std::move(field), "DELAY_OUT_OF_RANGE", "must be from 0 to 366 days (31622400s)");
}

Refusal CopyTimeLimit(const google::protobuf::Duration& limit, std::string_view field, int64_t* limit_us) {
  *limit_us = 0;
  if (IsZero(limit)) return std::nullopt;
  const std::optional<absl::Duration> span = ToDuration(limit);
  if (!span || *span < absl::Seconds(1) || *span > kTimeLimitMax) {
    return BadField(std::string(field), "TIME_LIMIT_OUT_OF_RANGE",
                    "must be from 1s to 366 days (31622400s); 0 means that it is not set");
  }
  *limit_us = ToMicrosUp(*span);
  return std::nullopt;
}

bool IsRate(double per_second) { return per_second == 0 || (per_second >= kRateMin && per_second <= kRateMax); }

Error BadRate(std::string field) {
  return BadField(std::move(field), "RATE_OUT_OF_RANGE", "must be from 0.001 to 1,000,000; 0 means no limit");
}

bool IsLamportNear(uint64_t lamport, uint64_t own) { return lamport <= own || lamport - own <= kLamportLeadMax; }

Refusal ParseLamport(std::string_view text, uint64_t own, uint64_t* lamport) {
  const char* const end = text.data() + text.size();
  const std::from_chars_result parsed = std::from_chars(text.data(), end, *lamport);
  const bool number = parsed.ec == std::errc() && parsed.ptr == end;
  if (number && IsLamportNear(*lamport, own)) return std::nullopt;
  return BadField("fila-lamport", "LAMPORT_INVALID", "must be a decimal Lamport time, taken from a response");
}

}  // namespace fila::api
