// A progress bar on stderr, if that is a terminal.
#ifndef FILA_CLIENT_CLI_BASE_PROGRESS_H_
#define FILA_CLIENT_CLI_BASE_PROGRESS_H_

#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

#include "client/cli/base/command.h"

namespace fila::cli {

// Thread-safe. Redraws at most ten times a second.
class Progress {
 public:
  // `total` 0: unknown, so only the count is shown.
  Progress(Console& console, std::string what, uint64_t total);
  ~Progress();  // clears the line

  void Update(uint64_t done, uint64_t failed);
  // Shows `text` after the count, instead of the average rate and the failures.
  void Show(uint64_t done, std::string_view text);
  // Removes the bar until the next Update. Call this before you write to the terminal.
  void Clear();
  // Writes to stderr, even if it is not a terminal. Hides the bar while the last line of `text` is incomplete.
  void Write(std::string_view text);
  // Writes "fila: MESSAGE" as one line, escaped. Write is for the output of commands, which must stay as it is.
  void Say(std::string_view message);

 private:
  void ClearLocked();
  bool IsDue();
  void Draw(uint64_t done, std::string_view text);

  Console& console_;
  const std::string what_;
  const uint64_t total_;
  const std::chrono::steady_clock::time_point began_;
  std::mutex mutex_;
  std::chrono::steady_clock::time_point drawn_;
  bool visible_ = false;
  bool in_line_ = false;  // the line contains other text
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_PROGRESS_H_
