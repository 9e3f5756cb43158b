// A file that exists only in this process's memory, for a library that wants a path.
#ifndef FILA_COMMON_TLS_MEMORY_FILE_H_
#define FILA_COMMON_TLS_MEMORY_FILE_H_

#include <ctime>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace fila {

// One thread writes; any can open the path. The file stays until the process ends: gRPC doesn't say when it has stopped
// reading, and after a close, the path would name whichever file is opened next.
class MemoryFile {
 public:
  MemoryFile() = default;
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;

  // Replaces the content in one step, as a rename does. Each content has another modification time, in whole seconds.
  // After an error, the old content stays.
  absl::Status Replace(absl::string_view text);
  // Empty before the first successful Replace, and the same from then on.
  std::string path() const;

 private:
  int descriptor_ = -1;
  std::time_t versions_ = 0;
};

}  // namespace fila

#endif  // FILA_COMMON_TLS_MEMORY_FILE_H_
