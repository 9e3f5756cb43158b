// The file in FILA_CHECKPOINT. A command reads its task's checkpoint from it, and overwrites it with a new one.
#ifndef FILA_CLIENT_CLI_EXEC_CHECKPOINT_FILE_H_
#define FILA_CLIENT_CLI_EXEC_CHECKPOINT_FILE_H_

#include <functional>
#include <future>
#include <string>

#include "absl/status/status.h"

namespace fila::cli {

// For one thread at a time.
class CheckpointFile {
 public:
  using Save = std::function<absl::Status(std::string)>;

  CheckpointFile(std::string checkpoint, Save save);
  ~CheckpointFile();
  CheckpointFile(const CheckpointFile&) = delete;
  CheckpointFile& operator=(const CheckpointFile&) = delete;

  // Negative if the file could not be made.
  int descriptor() const { return file_; }

  // While the command runs: begins to save a new checkpoint, unless the last one is still on its way. Never blocks.
  void Look();
  // After the command's end: saves what it has left. Returns the outcome for its last checkpoint.
  absl::Status Finish();

 private:
  bool ReadNews();

  const Save save_;
  const int file_;
  std::string last_;
  absl::Status outcome_;  // for last_
  std::future<absl::Status> saving_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_EXEC_CHECKPOINT_FILE_H_
