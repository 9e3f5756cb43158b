// The file format of snapshots: a copy of the task state, with checksums. Another cluster can be started from it.
//
//   FILASNAP                     8 bytes
//   frames                       kind:u8 length:u32 crc:u32 content; little-endian, with a CRC32C of kind and content
//     H  a SnapshotHeader        first
//     R  rows                    as in a copy of the state (state_copy.h)
//     E  nothing                 last; without it, the file is incomplete
#ifndef FILA_SERVER_STORE_SNAPSHOT_FILE_H_
#define FILA_SERVER_STORE_SNAPSHOT_FILE_H_

#include <fstream>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "fila/storage/v1/task.pb.h"
#include "server/common/consensus/record.h"
#include "server/store/state_copy.h"

namespace fila::store {

// The header for a new snapshot of `state`.
storage::v1::SnapshotHeader NewHeader(const StateReader& state, ClockPair clocks);

// Makes the bytes of a file. One thread.
class SnapshotWriter {
 public:
  SnapshotWriter(std::unique_ptr<StateReader> state, storage::v1::SnapshotHeader header)
      : state_(std::move(state)), header_(std::move(header)) {}

  const storage::v1::SnapshotHeader& header() const { return header_; }
  // The next bytes; empty at the end. Blocks on the disk.
  absl::StatusOr<std::string> Next();

 private:
  enum class Step { kHeader, kRows, kDone };

  std::unique_ptr<StateReader> state_;
  const storage::v1::SnapshotHeader header_;
  Step step_ = Step::kHeader;
};

// Reads a file. One thread.
class SnapshotFile {
 public:
  // NOT_FOUND: there is no such file. DATA_LOSS: it is damaged or incomplete. FAILED_PRECONDITION: it is no snapshot,
  // or a newer version of Fila made it. Rows of an older format must be migrated.
  static absl::StatusOr<std::unique_ptr<SnapshotFile>> Open(const std::string& path);

  const storage::v1::SnapshotHeader& header() const { return header_; }
  // For a header without clocks: assumes that the wall clock was right at the last entry.
  void AssumeTime(int64_t last_entry_us) {
    header_.set_cluster_time_us(last_entry_us);
    header_.set_wall_time_us(last_entry_us);
  }
  // The next rows; empty at the end.
  absl::StatusOr<std::string> Next();

 private:
  explicit SnapshotFile(std::string path) : path_(std::move(path)), in_(path_, std::ios::binary) {}

  absl::StatusOr<std::string> ReadFrame(char* kind);
  absl::Status Damaged() const;

  const std::string path_;
  std::ifstream in_;
  storage::v1::SnapshotHeader header_;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_SNAPSHOT_FILE_H_
