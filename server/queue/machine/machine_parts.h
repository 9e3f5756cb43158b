// What TaskMachine lends to the classes that each apply one feature: its state, and the basic moves of a task.
#ifndef FILA_SERVER_QUEUE_MACHINE_MACHINE_PARTS_H_
#define FILA_SERVER_QUEUE_MACHINE_MACHINE_PARTS_H_

#include <cstdint>
#include <functional>
#include <string_view>

#include "common/planted_bug.h"
#include "server/queue/rules/delivery_rules.h"

namespace fila::queue {

// Implemented and described in task_machine.h.
class TaskMoves {
 public:
  virtual void LeaveState(CachedQueue* queue, TaskRow* row) = 0;
  virtual void ReturnToQueue(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t due_us) = 0;
  virtual void EndTask(CachedQueue* queue, std::string_view task_id, TaskRow* row, LeaseEnd end) = 0;
  virtual void ChangeExpiry(CachedQueue* queue, std::string_view task_id, TaskRow* row, int64_t expires_us) = 0;
  virtual void EditLane(CachedQueue* queue, uint32_t number, const std::function<void(LaneRow*)>& change) = 0;

 protected:
  ~TaskMoves() = default;
};

// All of these outlive the classes that use them.
struct MachineParts {
  bool Planted(PlantedBug which) const { return IsPlanted(which, bug); }

  TaskMoves* moves = nullptr;
  Ledger* ledger = nullptr;
  MetaRow* meta = nullptr;
  QueueCache* queues = nullptr;
  LaneIndex* lanes = nullptr;
  DeliveryRules* rules = nullptr;
  TaskCounts* counts = nullptr;
  // Of the entry that is being applied.
  const int64_t* now_us = nullptr;
  const uint32_t* apply_version = nullptr;
  PlantedBug bug = PlantedBug::kNone;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_MACHINE_PARTS_H_
