// The slots of a stream that has a concurrency. The node renews the leases in them for as long as this object lives.
#ifndef FILA_SERVER_FRONTEND_GRPC_QUEUE_WORKER_SLOTS_H_
#define FILA_SERVER_FRONTEND_GRPC_QUEUE_WORKER_SLOTS_H_

#include <cstdint>
#include <deque>
#include <functional>

#include "fila/v1/queue.pb.h"
#include "server/frontend/shared/leases/lease_keeper.h"
#include "server/frontend/shared/requests/errors.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {

// Checks `concurrency` and `held`, also if they are not set.
Refusal CheckSlots(const v1::ConsumeStart& start, const ApiSettings& settings);

// Not thread-safe.
class WorkerSlots {
 public:
  // `start` has passed CheckSlots, and `terms` is the dequeue that it asks for.
  WorkerSlots(LeaseKeeper* keeper, const v1::ConsumeStart& start, const storage::v1::LeaseCommand& terms,
              LeaseKeeper::Watcher watcher);
  ~WorkerSlots() { keeper_->Close(stream_); }
  WorkerSlots(const WorkerSlots&) = delete;
  WorkerSlots& operator=(const WorkerSlots&) = delete;

  // Only Fill lowers this.
  uint64_t free() const;
  // Whether the worker has settled all its tasks, and knows of all that have ended.
  bool empty() { return keeper_->SlotsTaken(stream_) == 0 && !HasEnded(); }

  Pulse pulse() const { return pulse_(); }
  bool stranded() const { return keeper_->stranded(); }

  void Fill(const storage::v1::LeaseOutcome& leased) { keeper_->Keep(stream_, leased); }
  void Free(const LeaseKeeper::LeaseRefs& settled) { keeper_->Settle(stream_, settled); }
  // Adds as many ended leases as the response has room for. Returns whether there were any.
  bool TellEnded(v1::ConsumeResponse* response);

 private:
  bool HasEnded();

  LeaseKeeper* const keeper_;
  const uint64_t concurrency_;
  const std::function<Pulse()> pulse_;
  const LeaseKeeper::StreamId stream_;
  std::deque<v1::EndedLease> ended_;  // not sent yet
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_QUEUE_WORKER_SLOTS_H_
