// A node's data directory. Makes sure that it belongs to this node and that only one process uses it. Not thread-safe.
//
//   LOCK       held (flock) by the process that uses the directory
//   metadata   who the node is (metadata_file.h)
//   journal/   the replicated log
//   store/     the task state (server/store)
//   migration/ only while older data is migrated (server/migration)
#ifndef FILA_SERVER_JOURNAL_DATA_DIRECTORY_H_
#define FILA_SERVER_JOURNAL_DATA_DIRECTORY_H_

#include <string>

#include "absl/status/statusor.h"
#include "common/cluster/ids.h"
#include "server/common/consensus/record.h"
#include "server/journal/disk.h"

namespace fila::journal {

inline constexpr char kStoreFolder[] = "store";
inline constexpr char kMigrationFolder[] = "migration";

// Locks a directory until the file is closed. UNAVAILABLE: another process uses it.
absl::StatusOr<File> LockDirectory(const std::string& path);

// FAILED_PRECONDITION: the directory with this metadata belongs to another node than `id`.
absl::Status CheckOwner(const std::string& path, const Metadata& metadata, NodeId id);

class DataDirectory {
 public:
  struct Options {
    std::string path;
    NodeId id = kNoNode;
    Incarnation fresh_incarnation{0};  // random; used if the disk is new
  };

  // Locks the directory. If there is none yet, creates it with blank metadata. Otherwise changes nothing. Errors name
  // the file. UNAVAILABLE: another process uses the directory. FAILED_PRECONDITION: it belongs to another node, has
  // another format, or is not Fila's. DATA_LOSS: the metadata is unreadable, or missing next to a journal or store.
  static absl::StatusOr<DataDirectory> Open(const Options& options, Disk& disk = Disk::Real());

  // Locks an existing directory to inspect the data of a stopped node. Changes nothing. NOT_FOUND: it has no node's
  // data.
  static absl::StatusOr<DataDirectory> OpenForInspection(const std::string& path);

  const std::string& path() const { return path_; }
  std::string store_path() const { return path_ + "/" + kStoreFolder; }
  const Metadata& metadata() const { return metadata_; }  // as of Open

 private:
  DataDirectory(std::string path, File lock) : path_(std::move(path)), lock_(std::move(lock)) {}

  std::string path_;
  File lock_;
  Metadata metadata_;
};

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_DATA_DIRECTORY_H_
