// The small files that a command inherits from its worker, and answers through.
#ifndef FILA_CLIENT_CLI_EXEC_COMMAND_FILES_H_
#define FILA_CLIENT_CLI_EXEC_COMMAND_FILES_H_

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>

namespace fila::cli {

// Shell scripts redirect the descriptors up to 9 as they like, so this replaces such a one. Negative if that fails.
inline int AboveScriptDescriptors(int file) {
  constexpr int kLeast = 10;
  if (file < 0 || file >= kLeast) return file;
  const int moved = fcntl(file, F_DUPFD_CLOEXEC, kLeast);
  close(file);
  return moved;
}

// Negative if it can't be made.
inline int NewCommandFile(const char* name) { return AboveScriptDescriptors(memfd_create(name, MFD_CLOEXEC)); }

// Leaves the file's offset alone, because the command shares it. Empty if the read fails.
template <size_t kBytesMax>
std::string StartOfFile(int file) {
  std::array<char, kBytesMax> bytes;
  return {bytes.data(), static_cast<size_t>(std::max<ssize_t>(pread(file, bytes.data(), bytes.size(), 0), 0))};
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_EXEC_COMMAND_FILES_H_
