// Finds the tasks that others wait for, with bounded work. Pure.
//
// Leases are indexed in memory (lease_index.h), so those are always found. Suspects and retries have no index by group:
// it looks at the first kWaitersSeenMax of each, once. The counts are exact in any case.
#ifndef FILA_SERVER_QUEUE_VIEWS_BLOCKERS_H_
#define FILA_SERVER_QUEUE_VIEWS_BLOCKERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "fila/storage/v1/task.pb.h"
#include "server/queue/views/delivery_view.h"

namespace fila::queue {

inline constexpr size_t kWaitersSeenMax = 1000;

// Which tasks of a group count. Each value includes those before it.
enum class Blocking : uint8_t { kLeases, kSuspects, kRetries };

// The functions that take a hold add to its holders and their count. Not thread-safe.
class Blockers {
 public:
  // `named_max`: how many holders a hold names.
  Blockers(DeliveryView* view, int named_max) : view_(view), named_max_(named_max) {}

  void AddLeasesOfQueue(storage::v1::Hold* hold);
  void AddGroup(uint32_t number, const LaneRow& lane, Blocking blocking, storage::v1::Hold* hold);
  void AddTask(uint64_t sequence, storage::v1::Hold* hold);

  // The places of tasks; kNoSequence if none was found.
  uint64_t FirstReady(uint32_t number, const LaneRow& lane) const;
  uint64_t OldestDelayed();

 private:
  using Places = std::map<uint32_t, std::vector<uint64_t>>;  // by lane
  struct Delayed {
    Places retries;
    uint64_t oldest = kNoSequence;
  };

  bool IsFull(const storage::v1::Hold& hold) const { return hold.holders_size() >= named_max_; }
  // Empty if the task at this place has ended.
  std::optional<storage::v1::Hold::Holder> Describe(uint64_t sequence) const;
  void Name(const std::vector<uint64_t>& places, storage::v1::Hold* hold) const;
  void NameLeases(uint32_t first_lane, uint32_t last_lane, storage::v1::Hold* hold) const;
  void NameRetries(uint32_t number, const LaneRow& lane, uint64_t retries, storage::v1::Hold* hold);
  Places& Suspects();
  Delayed& DueFirst();

  DeliveryView* view_;
  int named_max_;
  std::optional<Places> suspects_;
  std::optional<Delayed> due_first_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_BLOCKERS_H_
