// A limited number of bytes, and a line of callers who wait for their share. The line moves on a thread of its own, so
// it also keeps slow work off the threads that serve connections.
#ifndef FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_QUOTA_H_
#define FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_QUOTA_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <thread>

#include "absl/time/time.h"

namespace fila::connections {

struct QuotaLimits {
  size_t bytes = SIZE_MAX / 2;
  // Up to this size, TryTake passes the line and has extra room.
  size_t small_bytes = 0;
  size_t extra_bytes = 0;
  size_t waiters_max = SIZE_MAX;
  // While others wait, a share that is older than this is too slow.
  absl::Duration slow_after = absl::InfiniteDuration();
};

// Room in a quota, until it is destroyed. Thread-safe. It can outlive its quota.
class Room {
 public:
  virtual ~Room() = default;

  // `cut` ends the holder's call. It runs at most once, and never after this room is gone. It must not block or use the
  // quota.
  virtual void WhenTooSlow(std::function<void()> cut) = 0;
  // Instead of that, the room stops counting, and its holder goes on.
  virtual void LapseWhenTooSlow() = 0;
  virtual bool lapsed() const = 0;
};
using Share = std::shared_ptr<Room>;

// Thread-safe.
class Quota {
 public:
  // `name` is the thread's, at most 15 characters.
  explicit Quota(const char* name, QuotaLimits limits = {});
  Quota(const Quota&) = delete;
  Quota& operator=(const Quota&) = delete;
  ~Quota() { Stop(); }

  // Null if there is no room.
  Share TryTake(size_t bytes);
  // Even without room: for bytes that have had their turn, or can't be dropped.
  Share Take(size_t bytes);
  // Calls `go` on the quota's thread, in the order of arrival, as soon as the bytes fit or would be alone. Its share is
  // null if that takes longer than `patience`. Returns false, and drops `go`, if the line is full or stopped.
  bool Await(size_t bytes, std::function<void(Share)> go, absl::Duration patience = absl::InfiniteDuration());
  // The same for work that needs no room.
  bool Post(std::function<void()> work);
  // Calls those that wait with a null share, and ends the thread. Can be repeated.
  void Stop();

 private:
  struct State;
  class Held;

  const std::shared_ptr<State> state_;
  std::thread thread_;
};

}  // namespace fila::connections

#endif  // FILA_SERVER_FRONTEND_SHARED_CONNECTIONS_QUOTA_H_
