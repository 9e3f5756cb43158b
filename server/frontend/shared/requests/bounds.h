// Checks for fields that several requests share.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_BOUNDS_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_BOUNDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "common/text/names.h"
#include "google/protobuf/duration.pb.h"
#include "server/frontend/shared/connections/request_parser.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

inline constexpr std::string_view kDefaultQueue = "default";

// Refuses a call that uses `feature` while a member lacks it, or before the cluster has agreed on its apply version.
// The refusal is UNAVAILABLE if this node must catch up before it can tell.
Refusal Require(const Feature& feature, const ApiSettings& settings);

// Checks the name of a queue. An empty name is allowed, and means kDefaultQueue.
Refusal CheckQueue(const std::string& queue);
// For the queue that a task names itself, which can't be empty.
Error BadOwnQueue(std::string field);
// Returns `queue`, or kDefaultQueue if it is empty. The result lives as long as `queue`.
const std::string& QueueOrDefault(const std::string& queue);

// Checks the name of a set, schedule, channel or scope. It follows the rules for queues, but can't be empty.
Refusal CheckName(const std::string& name, const std::string& field, std::string_view reason);
Refusal CheckSetName(const std::string& name, const std::string& field);
Refusal CheckScheduleName(const std::string& name, const std::string& field);
Refusal CheckChannelName(const std::string& name);
Refusal CheckScopeName(const std::string& name);

bool IsTaskId(std::string_view task_id);
Error BadTaskId(std::string field);

// An empty one is allowed.
Refusal CheckRequestId(std::string_view request_id, std::string_view field = "request_id");

// Checks text that is shown to people, such as a worker's name.
Refusal CheckName(std::string_view text, size_t bytes_max, std::string_view field, std::string_view reason);

// `bytes` is the size of the whole request.
Refusal CheckRequestBytes(size_t bytes, const ApiSettings& settings);
// The error for a request that could not be parsed, or was too long for that.
Error BadRequest(const connections::Unparsed& problem);

// Empty if `duration` breaks the rules of google.protobuf.Duration: nanos below a second and with the sign of the
// seconds, and seconds within ten thousand years.
std::optional<absl::Duration> ToDuration(const google::protobuf::Duration& duration);

// Whether a Duration or Timestamp is 0. Stubs and tools send that for what is not set.
template <typename Time>
bool IsZero(const Time& time) {
  return time.seconds() == 0 && time.nanos() == 0;
}

// Converts to whole microseconds. Rounds up, so that positive durations don't become 0.
int64_t ToMicrosUp(absl::Duration duration);

// Converts a task's delay to microseconds. Empty if it is out of range.
std::optional<int64_t> ToDelay(const google::protobuf::Duration& duration);
Error BadDelay(std::string field);

// Converts a time limit to microseconds; 0 means none.
Refusal CopyTimeLimit(const google::protobuf::Duration& limit, std::string_view field, int64_t* limit_us);

// Whether this is a number of tasks per second, or 0 for no limit.
bool IsRate(double per_second);
Error BadRate(std::string field);

// True if a caller's Lamport time is at most kLamportLeadMax above `own`, the time of this node.
bool IsLamportNear(uint64_t lamport, uint64_t own);

// Parses a decimal Lamport time and checks it with IsLamportNear.
Refusal ParseLamport(std::string_view text, uint64_t own, uint64_t* lamport);

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_BOUNDS_H_
