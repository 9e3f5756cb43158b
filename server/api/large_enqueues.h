// The limits by which large enqueues enter the node a few at a time.
//
// Uploads that share a connection all end at about the same time. Parsing them at once would hold up gRPC's few
// threads, which also carry the heartbeats, and small calls would wait behind them all the way to the leader's disk. So
// they wait as bytes in the line of a quota, and are parsed on its thread.
#ifndef FILA_SERVER_API_LARGE_ENQUEUES_H_
#define FILA_SERVER_API_LARGE_ENQUEUES_H_

#include <cstddef>

#include "absl/time/time.h"

namespace fila::api {

// A request or a message of a stream above this size is large.
inline constexpr size_t kLargeEnqueueBytes = size_t{256} << 10;
// Of those between parsing and their answer.
inline constexpr size_t kRunningEnqueueBytesMax = size_t{4} << 20;
inline constexpr size_t kWaitingEnqueueBytesMax = size_t{32} << 20;
inline constexpr absl::Duration kTurnPatience = absl::Seconds(5);

}  // namespace fila::api

#endif  // FILA_SERVER_API_LARGE_ENQUEUES_H_
