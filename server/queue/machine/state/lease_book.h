// Owns what leads to leased tasks: their deadlines, the requests that got them, and who holds them.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_LEASE_BOOK_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_LEASE_BOOK_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "fila/storage/v1/command.pb.h"
#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/clock_book.h"
#include "server/queue/machine/state/lanes.h"
#include "server/queue/outcome.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/lease_deadlines.h"
#include "server/queue/rules/lease_index.h"

namespace fila::queue {

// Not thread-safe.
class LeaseBook {
 public:
  LeaseBook(const AppliedEntry& entry, Ledger& ledger, LeaseIndex& lease_index, Lanes& lanes, const ClockBook& clock,
            Hints& hints)
      : entry_(entry), ledger_(ledger), lease_index_(lease_index), lanes_(lanes), clock_(clock), hints_(hints) {}

  // Reads all leases into memory. Call this once, at the start or after a restore.
  void Load();

  // Sets a lease's deadline to `duration_us` from now, or to the end of its time limit.
  void SetDeadline(const CachedQueue& queue, int64_t duration_us, TaskRow* row) const;
  // Whether the time limit has passed for an attempt of the task that began at `leased_us`.
  bool IsPastTimeLimit(const CachedQueue& queue, const TaskRow& row, int64_t leased_us) const;
  void Add(const CachedQueue& queue, std::string_view task_id, const TaskRow& row);
  // The lease has got a new deadline.
  void MoveDeadline(const CachedQueue& queue, std::string_view task_id, const TaskRow& row, int64_t before_us);
  // Moves the deadline by the time that catch-ups have skipped since it was set. Returns false if there was none.
  bool GiveBackSkippedTime(const CachedQueue& queue, std::string_view task_id, TaskRow* row);
  // A leased suspect becomes an ordinary task, so its worker can take the next one.
  void Acquit(const CachedQueue& queue, TaskRow* row);
  // Deletes the lease's deadline, and removes it from its request and from `row`.
  void Drop(const CachedQueue& queue, TaskRow* row);

  // Remembers what a dequeue got, while any of these leases is live.
  void AddRequest(const CachedQueue& queue, const storage::v1::LeaseCommand& command,
                  const std::vector<RequestLease>& leases);
  // Counts another delivery if the dequeue is a repeat. Then `leases` has its leases, for DecodeRequest.
  std::optional<RequestStateRow> RepeatRequest(const CachedQueue& queue, const storage::v1::LeaseCommand& command,
                                               std::string* leases);
  // Notes that `delivery` of the lease's request reached nobody, and returns whether that is true of all its
  // deliveries. A repeated request gets the same leases again, so until then somebody may have them.
  bool ReachedNobody(const CachedQueue& queue, const TaskRow& row, uint64_t delivery);
  LeaseDeadlines& deadlines() { return deadlines_; }

 private:
  void Report(std::string_view worker_id, std::string_view request_id, int64_t leases);
  void DropFromRequest(const CachedQueue& queue, const TaskRow& row);
  // The request that got the task's lease.
  RequestStateRow RequestOf(const CachedQueue& queue, const TaskRow& row);
  std::optional<RequestStateRow> FindRequestState(const CachedQueue& queue, std::string_view worker_id,
                                                  std::string_view request_id);
  void PutRequestState(const CachedQueue& queue, std::string_view worker_id, std::string_view request_id,
                       const RequestStateRow& row);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  LeaseIndex& lease_index_;
  Lanes& lanes_;
  const ClockBook& clock_;
  Hints& hints_;
  LeaseDeadlines deadlines_;
  std::string key_;
  std::string end_key_;
  std::string value_;
  std::string row_bytes_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_LEASE_BOOK_H_
