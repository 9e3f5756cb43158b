// Says what keeps a waiting task from being delivered, by the rules that decide deliveries (delivery_rules.h). Pure.
//
// If a dequeue gets nothing, every ready task of its queue has a hold. A dequeue of one task never gets one that has a
// hold for its worker. The simulator checks both (docs/internals/protocol.md, invariant 21).
#ifndef FILA_SERVER_QUEUE_VIEWS_WAIT_CAUSES_H_
#define FILA_SERVER_QUEUE_VIEWS_WAIT_CAUSES_H_

#include <cstdint>
#include <string_view>
#include <vector>

#include "fila/storage/v1/task.pb.h"
#include "server/common/planted_bug.h"
#include "server/queue/rows/table.h"
#include "server/queue/rules/lease_index.h"
#include "server/queue/views/delivery_view.h"

namespace fila::queue {

// How many holders a hold names: for one task, and in a list.
inline constexpr int kHoldersNamedMax = 10;
inline constexpr int kHoldersListedMax = 3;
// A page of tasks ends once its holds have taken this many rows.
inline constexpr uint64_t kHoldRowsMax = 16'000;

// What has closed a group: its pause, snooze and rate.
std::vector<storage::v1::Hold> HoldsOfGroup(DeliveryView* view, const GroupRow& group);

// In both functions, `lease_index` is that of the state machine that wrote `table`.

// Fills in the holds of a page that was just read from `table`, the most important first. It can end the page early,
// but not before its first task.
void AddHolds(const Table& table, const LeaseIndex& lease_index, std::string_view queue, int holders_max,
              storage::v1::TaskPage* page, PlantedBug bug = PlantedBug::kNone);

// The id, state and holds of the oldest ready task or, if none is ready, of the oldest delayed one. The search is
// bounded (ready_times.h, blockers.h): it can find a later task, or leave the id empty. No state: nothing waits.
storage::v1::TaskDetails ReadOldestWaiting(const Table& table, const LeaseIndex& lease_index, std::string_view queue);

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_VIEWS_WAIT_CAUSES_H_
