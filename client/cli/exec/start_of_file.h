// Reads the small files through which a command answers its worker.
#ifndef FILA_CLIENT_CLI_EXEC_START_OF_FILE_H_
#define FILA_CLIENT_CLI_EXEC_START_OF_FILE_H_

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>

namespace fila::cli {

// Leaves the file's offset alone, because the command shares it. Empty if the read fails.
template <size_t kBytesMax>
std::string StartOfFile(int file) {
  std::array<char, kBytesMax> bytes;
  return {bytes.data(), static_cast<size_t>(std::max<ssize_t>(pread(file, bytes.data(), bytes.size(), 0), 0))};
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_EXEC_START_OF_FILE_H_
