// The steps of a start (docs/internals/journal.md, "Start"), in order: ReadLog, MakeDurable, OpenWriter.
// All block on the disk.
#ifndef FILA_SERVER_JOURNAL_STARTUP_H_
#define FILA_SERVER_JOURNAL_STARTUP_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/journal/disk.h"
#include "server/journal/frame_writer.h"
#include "server/journal/journal.h"
#include "server/journal/metadata_file.h"
#include "server/journal/recovery.h"

namespace fila::journal {

// Tells the next start that everything was written and synced. Without that, the kernel's cache may show data that
// never reached the disk: a sync may have failed as the process ended, and the kernel reports that only once.
void MarkStopped(const std::string& directory);

// Reads the whole log. Bypasses the kernel's cache unless the journal was stopped. Writes nothing. Errors are those of
// Journal::Open.
absl::StatusOr<Recovery> ReadLog(Disk& disk, const JournalOptions& options, MetadataFile& metadata);

// Zeroes torn ends, removes leftovers of earlier processes, and syncs everything that was read. The node must not tell
// others about its log until this returns OK.
absl::Status MakeDurable(Disk& disk, const std::string& directory, const Recovery& recovery, MetadataFile& metadata);

// Returns a writer that continues at the end of the log. Creates the first segment if there is none.
absl::StatusOr<std::unique_ptr<FrameWriter>> OpenWriter(Disk& disk, const JournalOptions& options,
                                                        Incarnation incarnation, const Recovery& recovery);

}  // namespace fila::journal

#endif  // FILA_SERVER_JOURNAL_STARTUP_H_
