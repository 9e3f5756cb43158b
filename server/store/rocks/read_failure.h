// A table that can't read a row throws, so that no code can take the row for a missing one.
#ifndef FILA_SERVER_STORE_ROCKS_READ_FAILURE_H_
#define FILA_SERVER_STORE_ROCKS_READ_FAILURE_H_

#include <functional>
#include <stdexcept>
#include <string>

#include "absl/status/status.h"

namespace fila::store {

class ReadFailure final : public std::runtime_error {
 public:
  explicit ReadFailure(const absl::Status& status)
      : std::runtime_error(std::string(status.message())), code_(status.code()) {}

  absl::Status status() const { return {code_, what()}; }

 private:
  absl::StatusCode code_;
};

// Runs code that reads tables on disk. The first failed read cuts it short, and is returned. DATA_LOSS names the
// damaged file.
inline absl::Status TryReading(const std::function<void()>& read) {
  try {
    read();
  } catch (const ReadFailure& failure) {
    return failure.status();
  }
  return absl::OkStatus();
}

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_ROCKS_READ_FAILURE_H_
