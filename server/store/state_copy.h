// Copies the whole task state row by row in bounded chunks. A node needs this when it is so far behind that no journal
// has its next entries (ADR 11). Memory use does not grow with the state, on either side.
//
// A chunk has rows in the order of their keys, each `key length:varint key value length:varint value`. At the end, the
// receiver gets the totals, with a CRC32C of all chunks.
#ifndef FILA_SERVER_STORE_STATE_COPY_H_
#define FILA_SERVER_STORE_STATE_COPY_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/common/consensus/configuration.h"
#include "server/queue/outcome.h"

namespace fila::store {

// A larger row gets its own chunk.
inline constexpr size_t kChunkBytesMax = size_t{256} << 10;

// Lets the receiver check that it got everything.
struct StateTotals {
  uint64_t rows = 0;
  uint32_t crc = 0;  // CRC32C of all chunks in order

  friend bool operator==(const StateTotals&, const StateTotals&) = default;
};

// Reads one consistent snapshot while the store continues. One thread; the store outlives this.
class StateReader {
 public:
  virtual ~StateReader() = default;

  // These describe the snapshot.
  virtual const queue::AppliedState& applied() const = 0;
  virtual const Configuration& configuration() const = 0;
  virtual uint64_t task_count() const = 0;  // tasks that have not ended

  // The next chunk; empty at the end. Blocks on the disk.
  virtual absl::StatusOr<std::string> Next() = 0;
  // Totals of the chunks returned so far.
  virtual const StateTotals& totals() const = 0;
};

// Builds a store from chunks, in a directory that must not exist yet. One thread. If it is not finished, the owner must
// remove the directory.
class StateWriter {
 public:
  static absl::StatusOr<std::unique_ptr<StateWriter>> Create(const std::string& directory);

  virtual ~StateWriter() = default;

  // DATA_LOSS: not a valid chunk, or not the next one.
  virtual absl::Status Add(std::string_view chunk) = 0;

  // After OK, the store is complete, synced, and can be opened. DATA_LOSS: the totals or the state's `applied` differ.
  virtual absl::Status Finish(const StateTotals& totals, const queue::AppliedState& applied) = 0;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_STATE_COPY_H_
