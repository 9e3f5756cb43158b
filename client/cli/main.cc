// The `fila` program.
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <iostream>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/cli/base/command.h"
#include "client/cli/base/interruptible_input.h"
#include "client/cli/base/output.h"
#include "client/cli/base/secrets.h"
#include "common/base/library_log.h"
#include "common/time/bundled_zones.h"

namespace {

// If a standard stream is closed (`>&-`), the first connection would get its number. So open /dev/null in its place, in
// the wrong direction: using the stream then fails, as with a closed one.
void OccupyClosedStreams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(stream, F_GETFD) == -1 && errno == EBADF) open("/dev/null", stream == STDIN_FILENO ? O_WRONLY : O_RDONLY);
  }
}

// Whether the stream is a pipe, a file or a socket. Excludes terminals and /dev/null, the stdin of commands without
// input.
bool HasData(int stream) {
  struct stat kind;
  return fstat(stream, &kind) == 0 && (S_ISFIFO(kind.st_mode) || S_ISREG(kind.st_mode) || S_ISSOCK(kind.st_mode));
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words = fila::cli::TakeArguments({argv, argv + argc});
  std::vector<const char*> arguments;
  for (const std::string& word : words) arguments.push_back(word.c_str());
  OccupyClosedStreams();
  fila::FallBackOnBundledZones();
  std::ios::sync_with_stdio(false);
  // The log messages of protobuf and gRPC are for their developers. What users need to know is in the status of a call.
  fila::DivertLibraryLogs([](fila::Library, std::string_view) {});
  // Debian's Abseil, which gRPC uses, checks every lock for deadlocks. That is slow.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  fila::cli::InterruptibleInput input(STDIN_FILENO);
  std::istream in(&input);
  fila::cli::ErrorBuffer errors;
  std::ostream err(&errors);
  fila::cli::Console console{.in = in,
                             .out = std::cout,
                             .err = err,
                             .in_buffer = &input,
                             .in_has_data = HasData(STDIN_FILENO),
                             .err_is_terminal = isatty(STDERR_FILENO) == 1,
                             .out_is_terminal = isatty(STDOUT_FILENO) == 1};
  const int code = fila::cli::Run(argc, arguments.data(), console);
  std::cout.flush();
  err.flush();
  _exit(code);  // see grpc_lifetime.h
}
