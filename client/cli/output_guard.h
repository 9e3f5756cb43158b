// Holds text that must reach stdout even if this program is killed with kill -9 before it has written it.
#ifndef FILA_CLIENT_CLI_OUTPUT_GUARD_H_
#define FILA_CLIENT_CLI_OUTPUT_GUARD_H_

#include <sys/types.h>

#include <cstddef>
#include <string_view>

namespace fila::cli {

// Starts a guard process. It notices through a pipe when this program ends, and then prints what is still held. Not
// thread-safe.
class OutputGuard {
 public:
  OutputGuard();
  ~OutputGuard();
  OutputGuard(const OutputGuard&) = delete;
  OutputGuard& operator=(const OutputGuard&) = delete;

  // Appends to the held text. Returns false if that is impossible, for example because the guard could not be started.
  bool Hold(std::string_view text);
  // Drops the first `bytes` of the held text.
  void Release(size_t bytes);

  size_t held_bytes() const { return end_ - begin_; }

 private:
  int pipe_ = -1;  // the kernel closes this end when the program ends, for any reason
  int text_ = -1;  // a file in memory; the guard shares its position, which is begin_
  pid_t guard_ = -1;
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTPUT_GUARD_H_
