// The guard process of command_guard.h, and the messages on the socket between the program and it.
//
// For each command, the program sends a GuardOrder and its text. The guard answers with an int, which is the command's
// process id or a negative errno, and later with a GuardReport. When the program's side closes, the guard kills the
// running command, if any, and ends. It also ends after an errno.
#ifndef FILA_CLIENT_CLI_EXEC_GUARD_PROCESS_H_
#define FILA_CLIENT_CLI_EXEC_GUARD_PROCESS_H_

#include <sys/socket.h>
#include <sys/types.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <span>

namespace fila::cli {

inline constexpr size_t kOrderFilesMax = 8;

// Comes with the command's files (SCM_RIGHTS). Its text has the arguments and then the variables, each ending in 0.
struct GuardOrder {
  size_t arguments = 0;
  size_t variables = 0;
  size_t text_bytes = 0;
  size_t files = 0;
  std::array<int, kOrderFilesMax> numbers = {};  // that the files have in the command
};

// Room for those files in a message.
struct alignas(cmsghdr) OrderFiles {
  std::array<char, CMSG_SPACE(kOrderFilesMax * sizeof(int))> bytes = {};
};

struct GuardReport {
  int status = 0;  // of the command, as from waitpid
  int stays = 0;   // 1: it waits for another order
};

// Returns false if the other side has closed. With MSG_PEEK as `flags`, the bytes must have been sent in one piece.
inline bool ReceiveAll(int socket, void* to, size_t bytes, int flags = 0) {
  for (size_t got = 0; got < bytes;) {
    const ssize_t size = recv(socket, static_cast<char*>(to) + got, bytes - got, flags);
    if (size == 0 || (size < 0 && errno != EINTR)) return false;
    if (size > 0) got += static_cast<size_t>(size);
  }
  return true;
}

// Call this in a new copy of `program`. It closes all files but those in `kept`, which is sorted and has `socket`.
[[noreturn]] void RunGuard(int socket, pid_t program, std::span<const int> kept);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_EXEC_GUARD_PROCESS_H_
