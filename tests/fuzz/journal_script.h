// Makes a data directory from a script, with the journal's own writer. So checksums and the chain of hashes are right,
// unless the script asks for something else. A script has steps of three bytes: a letter and a number of 16 bits.
//
//   a  appends an entry               r  repairs an entry            .  ends the frame
//   s  stages an entry of a new log   o  adopts that log             c  adopts a copied state
//
// These make a journal that no node would write, but with valid checksums:
//
//   f  changes a field of the last frame      m  changes where the metadata says that the journal begins
//
// These damage the last frame's segment, as a disk would:
//
//   x  flips a bit                    z  zeroes a sector             t  cuts the file short
#ifndef FILA_TESTS_FUZZ_JOURNAL_SCRIPT_H_
#define FILA_TESTS_FUZZ_JOURNAL_SCRIPT_H_

#include <string>
#include <string_view>
#include <vector>

#include "server/common/consensus/log_entry.h"
#include "server/journal/disk.h"

namespace fila::fuzz {

// The state of the log after a frame.
struct LogEnd {
  LogIndex index = 0;
  uint64_t hash = 0;

  friend bool operator==(const LogEnd&, const LogEnd&) = default;
};

struct WrittenJournal {
  std::vector<LogEnd> ends;  // at the start, and after each frame
  size_t entries = 0;        // in the last log, without those that are only in a copied state
  bool forged = false;
  int flipped_bits = 0;
  bool lost_bytes = false;
};

// Replaces `directory`.
WrittenJournal RunJournalScript(std::string_view script, journal::Disk& disk, const std::string& directory);

}  // namespace fila::fuzz

#endif  // FILA_TESTS_FUZZ_JOURNAL_SCRIPT_H_
