// Runs KeptLeases on a real node: gives it the time, the node's news and the pulses of connections, and submits its
// renewals.
#ifndef FILA_SERVER_FRONTEND_SHARED_LEASES_LEASE_KEEPER_H_
#define FILA_SERVER_FRONTEND_SHARED_LEASES_LEASE_KEEPER_H_

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "server/frontend/shared/leases/kept_leases.h"
#include "server/frontend/shared/requests/backend.h"

namespace fila::api {

// Thread-safe. A stream can hold its own lock when it calls the keeper.
class LeaseKeeper : public std::enable_shared_from_this<LeaseKeeper> {
 public:
  using StreamId = KeptLeases::StreamId;
  using LeaseRefs = google::protobuf::RepeatedPtrField<v1::LeaseRef>;

  // These are called on the keeper's thread.
  struct Watcher {
    // As KeptLeases::PulseOf. Must not call the keeper.
    std::function<Pulse()> pulse;
    // The stream has a free slot or an ended lease, or the node is stranded. Can come just after Close.
    std::function<void()> changed;
    // Some of its leases are being renewed. Can come just after Close, too.
    std::function<void()> renewed;
  };

  // Call Stop before `backend` is gone. Each renewal has `request_timeout` for its outcome.
  static std::shared_ptr<LeaseKeeper> Start(Backend* backend, absl::Duration request_timeout);
  LeaseKeeper(Backend* backend, absl::Duration request_timeout)
      : backend_(backend), request_timeout_(request_timeout) {}
  // Ends the renewals. Can be repeated.
  void Stop();

  // Call this whenever the node's leader may have changed, and every second. Does not block.
  void OnLeadershipChanged();
  // Whether the node has been without a leader for longer than an election takes. Its streams must then end, even if
  // the other nodes seem to be down: they may only be out of its reach, and would give its tasks to other workers.
  bool stranded() const { return stranded_; }

  // These are as in KeptLeases.
  StreamId Open(const storage::v1::LeaseCommand& terms, const LeaseRefs& held, Watcher watcher);
  void Close(StreamId stream);
  void Keep(StreamId stream, const storage::v1::LeaseOutcome& leased);
  void Settle(StreamId stream, const LeaseRefs& leases);
  size_t SlotsTaken(StreamId stream);
  std::vector<v1::EndedLease> TakeEnded(StreamId stream);

 private:
  void Run();
  // The watchers' callbacks that are due with these renewals. The caller holds the mutex.
  std::vector<std::function<void()>> TakeCallbacks(const std::vector<KeptLeases::Renewal>& renewals);
  void Submit(KeptLeases::Renewal renewal);
  // Wakes the thread if it has work sooner than it expected. The caller holds the mutex.
  void WakeIfNeeded();

  Backend* const backend_;
  const absl::Duration request_timeout_;

  std::atomic<bool> stranded_ = false;

  std::mutex mutex_;  // guards the rest
  std::condition_variable woken_;
  KeptLeases leases_;
  absl::flat_hash_map<StreamId, Watcher> watchers_;
  absl::Time sleeps_until_ = absl::InfinitePast();
  absl::Time next_read_ = absl::InfinitePast();
  absl::Time leaderless_since_ = absl::InfiniteFuture();
  bool tell_all_ = false;  // that the node is stranded
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_SHARED_LEASES_LEASE_KEEPER_H_
