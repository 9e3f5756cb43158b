// An entry of the replicated log, as the journal stores it and peers exchange it.
#ifndef FILA_SERVER_COMMON_CONSENSUS_LOG_ENTRY_H_
#define FILA_SERVER_COMMON_CONSENSUS_LOG_ENTRY_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/cluster/ids.h"

namespace fila {

// The type of an entry's body.
enum class EntryKind : uint8_t {
  kBatch = 1,    // fila.storage.v1.Batch
  kBarrier = 2,  // fila.storage.v1.Barrier, the first entry of an epoch
  kConfig = 3,   // fila.storage.v1.Configuration, the members from here on (rule 14)
};

// Everything about an entry except its body. Two entries with the same index and Hash() have the same history.
struct EntryHeader {
  LogIndex index = 0;
  Epoch epoch;                 // of the leader that made it
  uint64_t previous_hash = 0;  // Hash() of the previous entry; at index 1, the formation's hash
  EntryKind kind = EntryKind::kBatch;
  int64_t cluster_time_us = 0;  // the leader's, in microseconds since 1970; never decreases along the log
  uint32_t crc = 0;             // CRC32C of the body
  uint32_t size = 0;            // bytes of the body

  // A hash of all entries up to and including this one. Never 0.
  uint64_t Hash() const;

  friend bool operator==(const EntryHeader&, const EntryHeader&) = default;
};

// An entry with its body. The journal, the peers and the state machine share the body; it never changes.
struct Entry {
  EntryHeader header;
  std::shared_ptr<const std::string> body;
};

// Fills in crc and size from the body.
Entry MakeEntry(EntryHeader header, std::string body);

// The hash of log index 0. `formation` has the cluster's id and members, as serialized in the metadata.
uint64_t FormationHash(std::string_view formation);

}  // namespace fila

#endif  // FILA_SERVER_COMMON_CONSENSUS_LOG_ENTRY_H_
