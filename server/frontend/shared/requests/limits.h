// Limits and defaults of the API. Those with a flag are in ApiSettings. The others are a fixed part of the API.
#ifndef FILA_SERVER_FRONTEND_SHARED_REQUESTS_LIMITS_H_
#define FILA_SERVER_FRONTEND_SHARED_REQUESTS_LIMITS_H_

#include <cstddef>
#include <cstdint>
#include <functional>

#include "absl/time/time.h"
#include "server/common/features.h"

namespace fila::api {

inline constexpr size_t kHeadersMax = 64;
inline constexpr size_t kHeaderBytesMax = 16 << 10;  // names and values of one task, in total
inline constexpr int kTasksPerRequestMax = 1000;
inline constexpr int kLeasesPerRequestMax = 1000;
inline constexpr uint32_t kDequeueTasksMax = 1000;
inline constexpr int kFollowUpsMax = 1000;
inline constexpr size_t kReasonBytesMax = 256;  // of a reason, a problem with a result, or a note; the rest is cut
inline constexpr size_t kResultBytesMax = 64 << 10;
inline constexpr size_t kCheckpointBytesMax = 4 << 10;
inline constexpr size_t kRequestIdBytesMax = 128;
inline constexpr uint32_t kRedriveTasksMax = 1000;
inline constexpr uint32_t kPageSizeMax = 1000;
inline constexpr uint32_t kPageSizeDefault = 100;
inline constexpr absl::Duration kDelayMax = absl::Hours(366 * 24);
inline constexpr absl::Duration kTtlMax = absl::Hours(366 * 24);
inline constexpr absl::Duration kTimeLimitMax = absl::Hours(366 * 24);
inline constexpr uint32_t kPriorityMax = 9;
inline constexpr size_t kGroupBytesMax = 128;
inline constexpr size_t kReplaceKeyBytesMax = 128;
inline constexpr absl::Duration kWaitMax = absl::Seconds(60);
inline constexpr absl::Duration kLeaseDurationMin = absl::Seconds(1);
inline constexpr absl::Duration kLeaseDurationMax = absl::Hours(12);
// How far a request's Lamport time can be ahead of this node's clock. A relative limit, so that no series of requests
// can push the clock near its maximum.
inline constexpr uint64_t kLamportLeadMax = uint64_t{1} << 40;

// What a gRPC client receives by default. Only an answer with a single task can be larger.
inline constexpr size_t kAnswerBytesMax = size_t{4} << 20;
// The most that a leased task adds to an answer besides its payload, checkpoint and headers: names, times, and the
// frames of 64 headers and of the three that a set adds.
inline constexpr size_t kLeasedTaskFrameBytes = 1171;

// The node answers this long before the caller's deadline...
inline constexpr absl::Duration kReplyMargin = absl::Milliseconds(20);
// ...and a waiting dequeue ends this long before it.
inline constexpr absl::Duration kWaitMargin = absl::Milliseconds(100);
// A call without a deadline gets at least this much more time than it asks to wait.
inline constexpr absl::Duration kAfterWait = absl::Seconds(3);

// An enqueue above this size is large: a request, a message of a stream, or a line. Large ones take turns, and a port
// runs only so many bytes of them at a time.
inline constexpr size_t kLargeEnqueueBytes = size_t{256} << 10;
inline constexpr size_t kRunningEnqueueBytesMax = size_t{4} << 20;

// For one EnqueueStream: messages that were read but not confirmed yet. The server stops reading at this limit.
inline constexpr size_t kStreamMessagesMax = 1024;
inline constexpr size_t kStreamBytesMax = size_t{8} << 20;
// A refused task counts this much towards kStreamBytesMax until its result is written: an error with its details.
inline constexpr size_t kRefusedTaskBytes = 1024;
// The same for every other task: the queue can still refuse it.
inline constexpr size_t kTaskAnswerBytes = 256;
// Requests to the health and reflection services. Anyone can send those, and keep them open.
inline constexpr size_t kStrangersRequestBytesMax = 4096;
// Once a response of a stream has this many results, no further message is added. So it stays below a client's limit of
// 4 MiB.
inline constexpr int kStreamResultsPerResponse = 4096;

// The servers for nodes and for clients have the same limit, and nodes send each other up to 16 MiB. So a client's
// message above max_request_bytes is read first and then refused.
inline constexpr int kMessageBytesMax = (16 << 20) + (64 << 10);

inline constexpr size_t kHealthWatchersMax = 10'000;
inline constexpr size_t kEventsPerResponse = 256;
inline constexpr size_t kBlockingReadsMax = 1'000;
// Calls that wait for a task or set at once. That leaves streams of one address, and HTTP connections, for workers.
inline constexpr size_t kTaskWaitsMax = 7'000;

// What a node's flags set for the calls that it receives.
struct ApiSettings {
  size_t max_payload_bytes = size_t{1} << 20;
  size_t max_request_bytes = size_t{4} << 20;
  absl::Duration request_timeout = absl::Seconds(30);  // for calls without a deadline
  absl::Duration lease_default = absl::Seconds(30);
  // For queues that these calls create:
  absl::Duration dedup_window = absl::Minutes(10);
  uint32_t max_attempts = 20;
  // Not flags: they decide which features calls can use at the moment. Any thread.
  std::function<OldestMember()> oldest_member = [] { return OldestMember{}; };
  std::function<uint32_t()> agreed_version = [] { return UINT32_MAX; };  // the apply version that all members know
  std::function<bool()> ready = [] { return true; };                     // if not, agreed_version may be too low
  // Why this node's settings rule out a peer on this host; empty if they don't.
  std::function<std::string(const std::string&)> why_no_peer = [](const std::string&) { return ""; };
  // How far this machine's clock is behind those of the majority; zero if it agrees with them. Any thread.
  std::function<absl::Duration()> own_clock_behind = [] { return absl::ZeroDuration(); };
  size_t task_waits_max = kTaskWaitsMax;  // lower in tests
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_REQUESTS_LIMITS_H_
