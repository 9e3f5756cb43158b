// Holds text that must reach stdout even if this program is killed with kill -9 before it has written it.
#ifndef FILA_CLIENT_CLI_WORK_OUTPUT_GUARD_H_
#define FILA_CLIENT_CLI_WORK_OUTPUT_GUARD_H_

#include <sys/types.h>

#include <cstddef>
#include <string_view>

namespace fila::cli {

// Starts a guard process. It notices through a pipe when this program ends, and then prints what is still held. Not
// thread-safe, except that Release can run at the same time as Hold.
class OutputGuard {
 public:
  // Only the part that has been used takes memory.
  static constexpr size_t kFileBytesMax = size_t{64} << 20;

  OutputGuard();
  ~OutputGuard();
  OutputGuard(const OutputGuard&) = delete;
  OutputGuard& operator=(const OutputGuard&) = delete;

  // Appends to the held text. Returns false if there is no room, or if the guard could not be started.
  bool Hold(std::string_view text);
  // Drops the first `bytes` of the held text.
  void Release(size_t bytes);
  // Drops all text. Only this makes room for more.
  void Clear();

  // Includes the released text.
  size_t used_bytes() const;

 private:
  struct File;

  int pipe_ = -1;         // the kernel closes this end when the program ends, for any reason
  File* file_ = nullptr;  // mapped, so that Hold and Release need no system call
  size_t file_bytes_ = 0;
  pid_t guard_ = -1;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_WORK_OUTPUT_GUARD_H_
