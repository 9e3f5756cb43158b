// What the parts of TaskMachine know about the entry that is being applied. Only TaskMachine changes it.
#ifndef FILA_SERVER_QUEUE_MACHINE_STATE_APPLIED_ENTRY_H_
#define FILA_SERVER_QUEUE_MACHINE_STATE_APPLIED_ENTRY_H_

#include <cstdint>

#include "common/cluster/ids.h"
#include "server/common/planted_bug.h"
#include "server/queue/apply_version.h"
#include "server/queue/rows/rows.h"

namespace fila::queue {

// Whether Apply returns results, which include payloads. Only wanted if somebody waits for them.
enum class Results { kNone, kWanted };

struct AppliedEntry {
  bool Planted(PlantedBug which) const { return IsPlanted(which, bug); }
  bool disk_low() const { return disk != storage::v1::DISK_LEVEL_UNSPECIFIED; }
  bool disk_critical() const { return disk == storage::v1::DISK_LEVEL_CRITICAL; }
  bool IsTooLate(const TaskRow& row) const { return row.expires_us != 0 && row.expires_us <= now_us; }

  LogIndex index = 0;
  Epoch epoch = {};
  int64_t now_us = 0;    // cluster time
  uint32_t version = 0;  // of the rules (apply_version.h)
  Results results = Results::kNone;
  PlantedBug bug = PlantedBug::kNone;
  storage::v1::DiskLevel disk = storage::v1::DISK_LEVEL_UNSPECIFIED;
};

}  // namespace fila::queue

#endif  // FILA_SERVER_QUEUE_MACHINE_STATE_APPLIED_ENTRY_H_
