// Decides whether a group has room for more unfinished tasks: its own max_tasks, or its queue's max_tasks_per_group.
//
// A command that does not make a group larger is never refused, even if the group is over its limit. That can follow a
// redrive or a lower limit. If the group's workers could then not replace a finished task with the next one, they
// would wait for each other forever.
#ifndef FILA_SERVER_QUEUE_MACHINE_OPERATIONS_GROUP_ROOM_H_
#define FILA_SERVER_QUEUE_MACHINE_OPERATIONS_GROUP_ROOM_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "server/queue/machine/state/applied_entry.h"
#include "server/queue/machine/state/key_index.h"
#include "server/queue/rows/enqueue_parser.h"
#include "server/queue/rows/queue_cache.h"
#include "server/queue/rules/delivery_rules.h"

namespace fila::queue {

// What one command would do to the groups of one queue. It has changed nothing yet.
struct GroupLoad {
  struct Group {
    int64_t tasks = 0;             // that it gains
    std::optional<uint64_t> room;  // before the command; read when it is first needed
  };
  std::map<std::string, Group, std::less<>> groups = {};
  // The group of the task that waits with each key, as far as the command has changed that. Nothing: none waits.
  std::map<std::string_view, std::optional<std::string>> waiting = {};
};

// Only reads, and reads nothing for a queue that has no such limit. Not thread-safe.
class GroupRoom {
 public:
  GroupRoom(const AppliedEntry& entry, LaneIndex& lane_index, DeliveryRules& rules, KeyIndex& keys)
      : entry_(entry), lane_index_(lane_index), rules_(rules), keys_(keys) {}

  // Each of these three counts a task in `load`, and returns whether it fits.
  bool Add(const CachedQueue& queue, const TaskToAddView& task, GroupLoad* load);
  // For a task that replaces the one that waits with its key, if there is one.
  bool Replace(const CachedQueue& queue, const TaskToAddView& task, GroupLoad* load);
  // For a task that brings back the dead letter `row`. That keeps its group.
  bool Revive(const CachedQueue& queue, const TaskToAddView& task, const TaskRow& row, GroupLoad* load);
  // Counts a task that the command finishes.
  void Finish(const CachedQueue& queue, const TaskRow& row, GroupLoad* load);

 private:
  bool MayLimit(const CachedQueue& queue) const;
  bool Grow(const CachedQueue& queue, std::string_view group, GroupLoad* load);
  // UINT64_MAX if the group has no limit.
  uint64_t RoomIn(const CachedQueue& queue, std::string_view group);
  std::string GroupOf(const TaskRow& row);
  std::optional<std::string> GroupOfWaiting(const CachedQueue& queue, std::string_view key);

  const AppliedEntry& entry_;
  LaneIndex& lane_index_;
  DeliveryRules& rules_;
  KeyIndex& keys_;
  std::string lane_bytes_;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_OPERATIONS_GROUP_ROOM_H_
