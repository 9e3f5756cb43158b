// Writes events to the log, on a thread of its own: the log can be a pipe that nobody reads, or a file on a disk that
// hangs.
#ifndef FILA_SERVER_NODE_EVENTS_EVENT_LOG_H_
#define FILA_SERVER_NODE_EVENTS_EVENT_LOG_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

#include "server/node/base/job_thread.h"

namespace fila::node {

// Lines that can wait. Later ones are dropped, and counted in the log once it works again.
inline constexpr size_t kLogLinesMax = 10'000;

// A follower reads the leader's clock every few seconds. Without GLOG_v=1, the log has only the readings that differ
// from the last one logged: those of another leader, or with an offset that has moved by this much.
inline constexpr double kOffsetNewsMs = 1'000;

// Thread-safe. The destructor waits until everything is written.
class EventLog {
 public:
  enum class Level : uint8_t { kInfo, kWarning };
  // Never blocks.
  void Write(Level level, std::string line);

 private:
  // Whether the line is a reading of the leader's clock that says nothing new. Only for the log's thread.
  bool IsRoutine(const std::string& line);

  int synced_leader_ = 0;  // of the last reading that was logged, as the next
  double synced_offset_ms_ = 0;
  std::atomic<size_t> waiting_{0};
  std::atomic<uint64_t> dropped_{0};
  JobThread thread_{"fila:log"};  // last: its thread uses the members above
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_EVENTS_EVENT_LOG_H_
