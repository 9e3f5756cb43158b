// Reads and writes the rows of a task state without interpreting them, so they can have any format.
#ifndef FILA_SERVER_STORE_RAW_STORE_H_
#define FILA_SERVER_STORE_RAW_STORE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/queue/rows/table.h"

namespace fila::store {

// In every format, this row has the format's number as a varint.
inline constexpr std::string_view kFormatKey = "V";

// 0: no row was ever written.
uint64_t FormatOf(const queue::Table& rows);

// Changes nothing on disk. One thread.
class RawReader {
 public:
  // NOT_FOUND: there is no store in `directory`.
  static absl::StatusOr<std::unique_ptr<RawReader>> Open(const std::string& directory);

  virtual ~RawReader() = default;

  virtual uint64_t format() const = 0;
  virtual uint64_t rows_estimated() const = 0;
  // Read-only. A failed read throws ReadFailure.
  virtual const queue::Table& rows() const = 0;
};

// Builds a store from rows in any order, in bounded memory. One thread. If it is not finished, the owner must remove
// the directory.
class RawWriter {
 public:
  // `directory` must not exist yet. Everywhere, RESOURCE_EXHAUSTED means that the disk is full or almost full.
  static absl::StatusOr<std::unique_ptr<RawWriter>> Create(const std::string& directory);

  virtual ~RawWriter() = default;

  virtual absl::Status Put(std::string_view key, std::string_view value) = 0;
  // After OK, the store is synced and closed.
  virtual absl::Status Finish() = 0;
};

}  // namespace fila::store

#endif  // FILA_SERVER_STORE_RAW_STORE_H_
