// The journal's recovery; an input is a script (journal_script.h). Recovery either refuses the journal, or finds a log
// that was written. It loses nothing to one flipped bit, and a second start finds the same log as the first.
#include <algorithm>
#include <optional>

#include "common/base/invariant.h"
#include "server/common/consensus/crc32c.h"
#include "server/journal/format.h"
#include "server/journal/journal.h"
#include "tests/fuzz/journal_script.h"
#include "tests/fuzz/target.h"

namespace fila::fuzz {
namespace {

class DiskWithoutSyncs final : public journal::Disk {
 public:
  absl::Status SyncDirectory(const std::string& /*path*/) override { return {}; }
  absl::Status Sync(const journal::File& /*file*/) override { return {}; }
};

void CheckEntries(journal::Journal& journal, const RecoveredLog& log) {
  FILA_INVARIANT(log.commit <= log.last_index, "only entries of the log are committed");
  FILA_INVARIANT(log.first_index >= 1 && log.first_index - 1 + log.entries.size() == log.last_index,
                 "the log has no gap");
  LogIndex index = log.first_index;
  for (const RecoveredEntry& entry : log.entries) {
    FILA_INVARIANT(entry.header.index == index++, "the entries are in order");
    const auto read = journal.Read(entry.header.index, log.last_index, 2000);
    FILA_INVARIANT(read.ok() && read->empty() == entry.faulty, "exactly the intact entries can be read");
    if (entry.faulty) continue;
    FILA_INVARIANT(read->front().header == entry.header && Crc32c(*read->front().body) == entry.header.crc,
                   "an entry is read as it was recovered");
  }
}

// Starts as a node does, which cuts off a torn end. Empty if the journal is refused.
std::optional<RecoveredLog> Start(journal::Disk& disk, const std::string& directory) {
  RecoveredLog log;
  const auto journal = journal::Journal::Open({.directory = directory,
                                               .segment_bytes = journal::kSegmentBytesMin,
                                               .state_index = UINT64_MAX - 1,
                                               .disk = &disk},
                                              &log);
  if (!journal.ok()) {
    FILA_INVARIANT(absl::IsDataLoss(journal.status()), "damage is reported as such: " + journal.status().ToString());
    FILA_INVARIANT(journal.status().message().find(directory) != std::string::npos, "the error names the file");
    return std::nullopt;
  }
  CheckEntries(**journal, log);
  return log;
}

LogEnd EndOf(const RecoveredLog& log) { return {.index = log.last_index, .hash = log.last_hash}; }

void Check(std::string_view input) {
  DiskWithoutSyncs disk;
  const std::string directory = ScratchPath("node");
  const WrittenJournal written = RunJournalScript(input, disk, directory);
  const std::optional<RecoveredLog> log = Start(disk, directory);
  if (!written.forged && !written.lost_bytes && written.flipped_bits <= 1) {
    FILA_INVARIANT(log && EndOf(*log) == written.ends.back() && log->entries.size() == written.entries,
                   "the whole log is recovered");
    FILA_INVARIANT(std::ranges::count(log->entries, true, &RecoveredEntry::faulty) <= written.flipped_bits,
                   "only damaged entries are faulty");
  }
  if (!log) return;
  FILA_INVARIANT(written.forged || std::count(written.ends.begin(), written.ends.end(), EndOf(*log)) > 0,
                 "the log is as it was after some frame");
  const std::optional<RecoveredLog> again = Start(disk, directory);
  FILA_INVARIANT(again.has_value(), "the next start works too");
  // A last frame with a sector of zeros counts as torn. Once it is cut off, the same can hold for the frame before.
  FILA_INVARIANT(written.forged || written.lost_bytes || EndOf(*again) == EndOf(*log), "it finds the same log");
}

}  // namespace

Target JournalTarget() {
  return {
      .name = "Journal",
      .check = Check,
      .seeds = {"a01a02...a03", "a01a02a03...s01s02...o..a04r01", "a01c05a02...s00o..", "a01...a02...a03x0A",
                "a0Xa0Y...a0Za0[...a0Xa0Y...a0Zz2.", "a01a02f0Aa03t0A", "a0Xa0Ya0Z...a0Xa0Ya0Z...m00a01", "a01f\2\x4f"},
      .words = {"a01", "r01", "s01", "o..", "c01", "f01", "m01", "x01", "z01", "t01", "..."}};
}

}  // namespace fila::fuzz
