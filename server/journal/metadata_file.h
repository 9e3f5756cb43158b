// The file `metadata`: the node's identity, membership and promises (fila.storage.v1.NodeMetadata). It has two
// checksummed copies in different 4 KiB blocks. Not thread-safe.
//
// A store writes and syncs one copy, then the other, so one copy is always intact. It starts with the worse copy, so it
// never overwrites the only good one.
#ifndef FILA_SERVER_JOURNAL_METADATA_FILE_H_
#define FILA_SERVER_JOURNAL_METADATA_FILE_H_

#include <array>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/common/consensus/record.h"
#include "server/journal/disk.h"
#include "server/journal/log_map.h"

namespace fila::journal {

inline constexpr char kMetadataName[] = "metadata";
inline constexpr char kMetadataUnfinishedName[] = "metadata.new";

// Where the journal begins after old segments were removed.
struct JournalBase {
  uint32_t first_segment = 1;
  uint64_t sequence = 1;  // of the first frame in first_segment
  LogBase log;            // the log before first_segment

  friend bool operator==(const JournalBase&, const JournalBase&) = default;
};

// Also stores where the journal begins.
class MetadataFile {
 public:
  // kReadOlderToo is read-only, and for the migration. All formats so far have the same fields.
  enum class Access : uint8_t { kReadOnly, kReadWrite, kReadOlderToo };

  // Creates the file in `directory` and syncs it. There must be none yet.
  static absl::Status Create(Disk& disk, const std::string& directory, const Metadata& metadata);

  // Reads the newest valid copy. Writes nothing. NOT_FOUND: there is no file. DATA_LOSS: neither copy is valid; the
  // message names file and offset. FAILED_PRECONDITION: the file has another format, which the message names.
  static absl::StatusOr<MetadataFile> Open(Disk& disk, const std::string& directory, Access access);

  // The format of the journal that belongs to this file.
  uint32_t format() const { return format_; }
  const Metadata& metadata() const { return metadata_; }
  const JournalBase& base() const { return base_; }

  // These replace one of the two parts. When they return OK, both copies are on disk. `durable` is called as soon as
  // one is: the node can rely on it, and the second only protects it from damage.
  absl::Status Store(
      const Metadata& metadata, const std::function<void()>& durable = [] {}) {
    return StoreBoth(metadata, JournalBase(base_), durable);
  }
  absl::Status StoreBase(const JournalBase& base) {
    return StoreBoth(Metadata(metadata_), base, [] {});
  }

  // Makes sure that both copies of what was read are on disk, so that the node can rely on it.
  absl::Status Settle();

  // Drops the file from the page cache and reads it again. After a failed sync, the cache may not match the disk.
  absl::Status Reread();

 private:
  static constexpr size_t kCopies = 2;

  MetadataFile(Disk& disk, File file) : disk_(&disk), file_(std::move(file)) {}

  absl::Status Load();
  absl::Status StoreBoth(const Metadata& metadata, const JournalBase& base, const std::function<void()>& durable);
  absl::Status WriteCopy(size_t copy, const std::string& bytes);

  Disk* disk_;
  File file_;
  uint32_t format_ = 0;
  Metadata metadata_;
  JournalBase base_;
  std::array<uint64_t, kCopies> generation_{};  // of each copy on disk; 0: invalid
};

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_METADATA_FILE_H_
