// Brings the data directory of an older release to today's formats (docs/internals/journal.md, "Migration").
#ifndef FILA_SERVER_MIGRATION_DIRECTORY_H_
#define FILA_SERVER_MIGRATION_DIRECTORY_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "server/common/consensus/record.h"
#include "server/journal/disk.h"

namespace fila::migration {

// Where the parts of a data directory are, in today's formats, before they replace the old ones.
struct Migrated {
  std::string directory;  // with the metadata and the journal
  std::string store_path;
};

// An error from a check ends the migration, and leaves the old data as it is.
struct DirectoryChecks {
  std::function<absl::Status(const Metadata& metadata)> before;  // whether this is the node's directory
  std::function<absl::Status(const Migrated& migrated)> after;   // whether the node can start with the result
};

// Call this before the directory is opened. Does nothing if it has no node's data, or today's formats. Finishes or
// discards a migration that was interrupted. Blocks on the disk, and logs its progress. An error says what state the
// directory is in, and what to do. FAILED_PRECONDITION: some part has a newer format; nothing was written.
absl::Status MigrateDirectory(const std::string& path, const DirectoryChecks& checks,
                              journal::Disk& disk = journal::Disk::Real());

}  // namespace fila::migration

#endif  // FILA_SERVER_MIGRATION_DIRECTORY_H_
