// The only way into the loop. Everything that happens to the node waits here until the loop takes it.
//
// Threads: Take only from the loop's, everything else from any. Only Take blocks.
// Invariant: one thread at a time has the turn: the loop's between two Takes, or one between Borrow and GiveBack.
// Bounds: calls, updates and peers' messages have separate limits, so a flood of one never blocks the others. The
// node's own events (synced, applied, connected, …) are never refused, because it gets only as many as it asked for. In
// addition, Take can hold up to the same amount of calls that it has taken out but not returned yet.
#ifndef FILA_SERVER_NODE_LOOP_INBOX_H_
#define FILA_SERVER_NODE_LOOP_INBOX_H_

#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "server/frontend/shared/requests/backend.h"
#include "server/node/base/alarm_clock.h"
#include "server/replica/event.h"

namespace fila::node {

inline constexpr uint64_t kInboxCallsMax = 100'000;
inline constexpr uint64_t kInboxCallBytesMax = uint64_t{64} << 20;
// The node never refuses acks, nacks and extensions for load while their leases are live, so it has room for many more.
inline constexpr uint64_t kInboxUpdatesMax = 400'000;
inline constexpr uint64_t kInboxUpdateBytesMax = uint64_t{128} << 20;
// Peers' messages beyond this are dropped, as a network might drop them; the protocol asks again.
inline constexpr uint64_t kInboxPeerEventsMax = 400'000;
inline constexpr uint64_t kInboxPeerBytesMax = uint64_t{256} << 20;
// Calls taken at once. A heartbeat waits at most for this many.
inline constexpr size_t kCallsPerRoundMax = 4096;

// One item for the loop.
struct Arrival {
  std::optional<replica::Event> event;     // empty: the call is refused
  api::Done done;                          // of a submitted call
  CallEnd refusal = CallEnd::kOverloaded;  // why, if so
};

enum class Lane : uint8_t {
  kCalls,    // enqueues, dequeues, reads
  kUpdates,  // acks, nacks, extensions
  kPeers,    // peers' messages
};

class Inbox {
 public:
  Inbox() = default;
  Inbox(const Inbox&) = delete;
  Inbox& operator=(const Inbox&) = delete;

  // Returns false and leaves `arrival` untouched if the lane is full. `bytes` is the approximate size of the arrival.
  bool Push(Lane lane, uint64_t bytes, Arrival&& arrival);
  // Adds an event of the node itself, ahead of every call. Never refused.
  void PushOwn(replica::Event event);
  // Adds a cancellation, or the answer to a refused call, in the order of the calls. Never refused.
  void PushBehindCalls(Arrival arrival);

  // Waits for an arrival or until `wake_at` (monotonic). Then moves to `arrivals` all events of the node and its peers,
  // and up to kCallsPerRoundMax calls, oldest first. Returns false once closed.
  bool Take(std::optional<absl::Time> wake_at, std::vector<Arrival>* arrivals);

  // Takes the turn, if the loop's thread is in Take and nothing waits. Then the caller can run a round in its place,
  // and overtakes nothing. Take does not return until the caller has called GiveBack.
  bool Borrow();
  // `wake_at` replaces the time that Take was given.
  void GiveBack(absl::Time wake_at);

  // Ends Take for good.
  void Close();

 private:
  enum class Turn : uint8_t { kLoop, kFree, kBorrowed };
  struct Load {
    uint64_t events = 0;
    uint64_t bytes = 0;
  };
  bool HasSomething() const;
  // While the turn is borrowed, this is left to GiveBack.
  void Wake(std::unique_lock<std::mutex> lock);
  void SetAlarm(absl::Time at);

  std::mutex mutex_;
  AlarmClock alarm_;
  std::optional<absl::Time> alarm_at_;  // empty: it must be set again
  bool asleep_ = false;                 // nobody has rung since Take began to sleep
  bool closed_ = false;
  Turn turn_ = Turn::kLoop;
  absl::Time wake_at_;          // when Take must return
  std::vector<Arrival> front_;  // events of the node and its peers
  std::vector<Arrival> calls_;
  Load loads_[3];  // by Lane, of what waits above

  // Only the loop uses these: calls taken out of `calls_`. Those before `next_call_` are handled.
  std::vector<Arrival> taken_calls_;
  size_t next_call_ = 0;
};

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_LOOP_INBOX_H_
