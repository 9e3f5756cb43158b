// Where a command saves its bytes: stdout for "-", a pipe or device as it is, and otherwise a file that appears under
// its name only when it is complete and on disk. An error or a signal leaves no part of such a file behind.
#ifndef FILA_CLIENT_CLI_CLUSTER_SAVED_FILE_H_
#define FILA_CLIENT_CLI_CLUSTER_SAVED_FILE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace fila::cli {

// Whether `path` is "-", or another name for stdout.
bool IsStdout(const std::string& path);

// One thread, and one of them at a time.
class SavedFile {
 public:
  // Opening a named pipe waits for its reader.
  explicit SavedFile(const std::string& path);
  ~SavedFile();
  SavedFile(const SavedFile&) = delete;
  SavedFile& operator=(const SavedFile&) = delete;

  const absl::Status& opened() const { return opened_; }
  absl::Status Add(std::string_view bytes);
  // Takes back what was added. False if a pipe already has some of it.
  bool Rewind();
  // Gives the file that Finish would replace another name, and returns that.
  absl::StatusOr<std::string> KeepOld();
  absl::Status Finish();
  // Of the file that Finish replaces. Empty for a pipe.
  const std::string& path() const { return path_; }
  uint64_t bytes() const { return bytes_; }

 private:
  int OpenBeside();
  absl::Status Failed() const;

  const std::string name_;  // for people
  std::string path_;        // that the file gets in the end; empty for a pipe
  std::string part_;        // its name just before that
  bool part_exists_ = false;
  int fd_ = -1;
  absl::Status opened_;
  uint64_t bytes_ = 0;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_SAVED_FILE_H_
