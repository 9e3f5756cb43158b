// The chain of steps that leads from the formats of every release to today's. A change of a format adds one step.
#ifndef FILA_SERVER_MIGRATION_STEPS_H_
#define FILA_SERVER_MIGRATION_STEPS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/common/consensus/record.h"
#include "server/journal/disk.h"
#include "server/queue/rows/table.h"

namespace fila::migration {

// Converts a task state, wherever it comes from: a data directory, a backup or another node.
//
// Nodes convert at different log indexes, and apply the entries after theirs with today's code. So converting and then
// applying an old entry must give the same rows as applying it with the old code and then converting.
struct StoreStep {
  uint64_t from = 0;
  uint64_t to = 0;
  // Passes all new rows except the format's to `put`, in any order, and gives up when that returns false. Must use
  // bounded memory.
  absl::Status (*convert)(const queue::Table& rows, const queue::Table::Visitor& put) = nullptr;
};

struct SegmentJob {
  std::string from;  // a directory with a journal
  std::string to;    // a directory with a journal folder
  uint32_t id = 0;
  Metadata metadata;
};

// Converts a journal. The entries themselves never change, because the log's hashes cover them.
struct JournalStep {
  uint64_t from = 0;
  uint64_t to = 0;
  // Writes and syncs one segment.
  absl::Status (*convert)(journal::Disk& disk, const SegmentJob& job) = nullptr;
};

// The steps from `format` to today's; none if it is today's. FAILED_PRECONDITION: the format is newer, or no release
// had it. The message starts with `name`.
absl::StatusOr<std::vector<StoreStep>> StoreSteps(uint64_t format, const std::string& name);
absl::StatusOr<std::vector<JournalStep>> JournalSteps(uint64_t format, const std::string& name);

// The steps, each in a file named after the format that it reads.
absl::Status ConvertStore1(const queue::Table& rows, const queue::Table::Visitor& put);
absl::Status ConvertSegment1(journal::Disk& disk, const SegmentJob& job);

}  // namespace fila::migration

#endif  // FILA_SERVER_MIGRATION_STEPS_H_
