// The leases that a node keeps for its streams (rule "Kept leases"): when to renew each, which of them take up a slot,
// and what to tell the workers. A plain value without clock, lock or connection, so the simulator runs it too.
//
//   live ──── news of its end ─────────────────────────> ended ──── its worker settles it ────> (forgotten)
//     └────── a renewal fails ───> doubted ─── kDoubt ─────┘
//
// A worker can settle a task in any state. A lease that has ended keeps its slot until then: its handler may hang, and
// further tasks would only wait behind it until their time limits are over.
#ifndef FILA_SERVER_FRONTEND_SHARED_LEASES_KEPT_LEASES_H_
#define FILA_SERVER_FRONTEND_SHARED_LEASES_KEPT_LEASES_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "fila/storage/v1/command.pb.h"
#include "fila/v1/queue.pb.h"
#include "server/common/tasks/call.h"
#include "server/common/tasks/lease_news.h"
#include "server/frontend/shared/leases/pulse.h"

namespace fila::api {

// A renewal that is refused may only have crossed the worker's ack. The news of that has so long to arrive.
inline constexpr absl::Duration kDoubt = absl::Seconds(2);

// Not thread-safe. Times are monotonic. Calls that name a stream do nothing once it is closed.
class KeptLeases {
 public:
  using StreamId = uint64_t;  // never 0

  // Two streams can have the same lease, if a worker has left one that the node still takes for open.
  struct Key {
    uint64_t token = 0;
    StreamId stream = 0;

    friend auto operator<=>(const Key&, const Key&) = default;
  };
  // Submit the command as a follow-up, and pass its outcome to OnRenewed.
  struct Renewal {
    std::string command;
    std::vector<Key> leases;  // in the order of the command
    uint64_t gaps = 0;        // how many there had been when it was made
  };
  // Of a stream's connection.
  using PulseOf = absl::FunctionRef<Pulse(StreamId)>;

  // `terms` has the stream's queue and lease duration.
  StreamId Open(const storage::v1::LeaseCommand& terms);
  // Only stops the renewals.
  void Close(StreamId stream);

  // Adds a task that was just leased. Call this before the worker can have it.
  void Keep(StreamId stream, const storage::v1::LeasedTaskOutcome& task, absl::Time now);
  // Adds a task that the worker says it has. It is renewed at once.
  void TakeOver(StreamId stream, std::string_view task_id, uint64_t token, absl::Time now);
  // Forgets a task whose ack or nack has come on the stream. If that fails, the task returns when its lease ends.
  void Settle(StreamId stream, std::string_view task_id, uint64_t token);

  size_t SlotsTaken(StreamId stream) const;
  // What the worker has not been told yet.
  std::vector<v1::EndedLease> TakeEnded(StreamId stream);
  // The streams that have got a free slot or an ended lease, other than by Settle.
  std::vector<StreamId> TakeChanged();
  bool has_changed() const { return !changed_.empty(); }

  // In the order of the log.
  void OnNews(std::span<const LeaseNews> news, absl::Time now);
  // Handles up to 1,000 leases that are due. Call it again from next_due() on.
  std::vector<Renewal> Renew(absl::Time now, PulseOf pulse_of);
  void OnRenewed(const Renewal& renewal, const CallOutcome& outcome, absl::Time now);
  absl::Time next_due() const { return due_.empty() ? absl::InfiniteFuture() : due_.begin()->first; }

 private:
  enum class State : uint8_t { kLive, kDoubted, kEnded };
  struct Lease {
    std::string task_id;
    absl::Duration duration;                  // zero: the queue's, which the news of the first renewal will tell
    absl::Time due = absl::InfiniteFuture();  // of its renewal, or the end of its doubt
    State state = State::kLive;
    bool heard_all = false;  // if not, its worker may have settled it without this node hearing of that
  };
  struct Stream {
    std::string queue;
    absl::Duration duration;
    bool default_duration = false;  // the queue's own replaces `duration`
    absl::btree_set<uint64_t> tokens = {};
    std::vector<v1::EndedLease> ended = {};
  };

  // Null if the stream is closed, or has that token already.
  Lease* Add(Key key, std::string_view task_id);
  void Forget(Key key);
  void SetDue(Key key, absl::Time due);
  void End(Key key, v1::LeaseEnd reason);
  void Hear(Key key, const LeaseNews& news, absl::Time now);
  void OnGap(absl::Time now);

  absl::flat_hash_map<StreamId, Stream> streams_;
  absl::btree_map<Key, Lease> leases_;
  absl::btree_set<std::pair<absl::Time, Key>> due_;
  absl::btree_set<StreamId> changed_;
  StreamId last_stream_ = 0;
  uint64_t gaps_ = 0;  // in the news
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_LEASES_KEPT_LEASES_H_
