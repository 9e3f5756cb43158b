#include "client/cli/exec/checkpoint_file.h"

#include <unistd.h>

#include <chrono>
#include <system_error>
#include <utility>

#include "client/cli/exec/command_files.h"
#include "fila/types.h"

namespace fila::cli {
namespace {

int FileWith(const std::string& content) {
  const int file = NewCommandFile("checkpoint");
  if (file < 0 || content.empty() || pwrite(file, content.data(), content.size(), 0) == std::ssize(content))
    return file;
  close(file);
  return -1;
}

// One byte more than is allowed, so that a longer checkpoint is refused.
std::string CheckpointIn(int file) { return StartOfFile<client::kCheckpointBytesMax + 1>(file); }

}  // namespace

CheckpointFile::CheckpointFile(std::string checkpoint, Save save)
    : save_(std::move(save)), file_(FileWith(checkpoint)), last_(std::move(checkpoint)) {}

CheckpointFile::~CheckpointFile() {
  if (file_ >= 0) close(file_);
}

void CheckpointFile::Look() {
  if (saving_.valid()) {
    if (saving_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return;
    outcome_ = saving_.get();
  }
  if (!ReadNews()) return;
  try {
    saving_ = std::async(std::launch::async, save_, last_);
  } catch (const std::system_error&) {
    last_.clear();  // no thread now; the next look tries again
  }
}

absl::Status CheckpointFile::Finish() {
  if (saving_.valid()) outcome_ = saving_.get();
  return ReadNews() ? save_(last_) : outcome_;
}

// The shell's > empties the file before the command writes to it, so an empty one is no news. And the command may be
// writing right now, so a checkpoint counts only if two reads agree.
bool CheckpointFile::ReadNews() {
  constexpr int kReadsMax = 10;
  std::string found = CheckpointIn(file_);
  for (int read = 0; read < kReadsMax && found != last_; ++read) {
    const std::string before = std::exchange(found, CheckpointIn(file_));
    if (found != before) continue;
    if (!found.empty()) last_ = found;
    return !found.empty();
  }
  return false;
}

}  // namespace fila::cli
