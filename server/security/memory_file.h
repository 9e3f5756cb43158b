// A file that exists only in this process's memory, for a library that wants a path.
#ifndef FILA_SERVER_SECURITY_MEMORY_FILE_H_
#define FILA_SERVER_SECURITY_MEMORY_FILE_H_

#include <ctime>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace fila::security {

// One thread writes; any can open the path.
class MemoryFile {
 public:
  MemoryFile() = default;
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  ~MemoryFile();

  // Replaces the content in one step, as a rename does. Each content has another modification time, in whole seconds.
  // After an error, the old content stays.
  absl::Status Replace(absl::string_view text);
  // The same from the first successful Replace on.
  std::string path() const;

 private:
  int descriptor_ = -1;
  std::time_t versions_ = 0;
};

}  // namespace fila::security

#endif  // FILA_SERVER_SECURITY_MEMORY_FILE_H_
