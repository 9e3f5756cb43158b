// Owns the rows that say where ready tasks wait: returned tasks, those in lanes, rotations and suspects, and the head
// of the line. TaskStates writes through it, and TaskPicker reads these rows.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_READY_INDEX_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_READY_INDEX_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/lanes.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"
#include "server/queue/rules/lane_heads.h"

namespace fila::queue {

// A task that could be leased now.
struct Candidate {
  uint64_t sequence = 0;
  bool from_line = false;
  std::string task_id;
  std::string task_bytes;               // its row
  std::string content;                  // from the line, if results are wanted
  bool out_of_turn = false;             // older tasks may still be ready
  std::optional<uint32_t> passes = {};  // for QueueRow::passes, if it is delivered
};

// Not thread-safe.
class ReadyIndex {
 public:
  ReadyIndex(const AppliedEntry& entry, Ledger& ledger, MetaRow& meta, LaneHeads& lane_heads, DeliveryRules& rules,
             Lanes& lanes)
      : entry_(entry), ledger_(ledger), meta_(meta), lane_heads_(lane_heads), rules_(rules), lanes_(lanes) {}

  // For a task that becomes ready; 0 if it keeps its place.
  uint64_t PositionInRotation(const CachedQueue& queue, const TaskRow& row);
  // For a task that has become ready, unless it starts in the line.
  void Add(CachedQueue* queue, std::string_view task_id, const TaskRow& row);
  // Takes out a task that will not be leased. One in the line keeps its row there.
  void Remove(CachedQueue* queue, TaskRow* row);
  // Takes out a task that is being leased, and ends its turn.
  void Deliver(CachedQueue* queue, const Candidate& candidate, TaskRow* row);
  // Moves a task's content from the line to a row of kind kLater.
  void LeaveLine(const CachedQueue& queue, std::string_view task_id, TaskRow* row);
  // Call this when a task in a lane changes before its first lease. Its row there has a copy of the old state.
  void DropCopy(std::string_view task_id, const TaskRow& row);

 private:
  // Puts a ready task that is no suspect into its lane.
  void EnterLane(CachedQueue* queue, std::string_view task_id, const TaskRow& row);
  void Take(CachedQueue* queue, const Candidate& candidate, TaskRow* row);
  void AddSuspect(CachedQueue* queue, std::string_view task_id, const TaskRow& row);
  // `leases`: 1 if it is being leased.
  void RemoveSuspect(CachedQueue* queue, TaskRow* row, int leases);
  // A suspect is being leased.
  void BeginTrial(CachedQueue* queue, TaskRow* row);

  const AppliedEntry& entry_;
  Ledger& ledger_;
  MetaRow& meta_;
  LaneHeads& lane_heads_;
  DeliveryRules& rules_;
  Lanes& lanes_;
  std::string key_;
  std::string value_;
  std::string task_value_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_READY_INDEX_H_
