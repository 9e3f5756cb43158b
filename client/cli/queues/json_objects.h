// Reads JSON objects one by one, from input of any length.
#ifndef FILA_CLIENT_CLI_QUEUES_JSON_OBJECTS_H_
#define FILA_CLIENT_CLI_QUEUES_JSON_OBJECTS_H_

#include <cstdint>
#include <streambuf>
#include <string>

#include "absl/status/statusor.h"
#include "nlohmann/json_fwd.hpp"

namespace fila::cli {

// The objects can follow each other or stand in arrays, with any layout, in UTF-8. Keeps only one in memory,
// even if all are on one line. Not thread-safe.
class JsonObjects final : private std::streambuf {
 public:
  explicit JsonObjects(std::streambuf& in) : in_(in) {}

  // Returns false at the end of the input. Don't call it again after an error.
  absl::StatusOr<bool> Next(nlohmann::json& object);
  // The line, from 1, on which the last object or mistake begins.
  uint64_t line() const { return object_line_; }
  // Whether all input that has arrived is used up, so that Next may have to wait.
  bool Drained();

 private:
  int_type underflow() override;
  void ReadPiece();
  uint64_t CountLines();
  int_type SkipSeparators();

  std::streambuf& in_;
  std::string text_;    // the piece that the parser reads
  size_t counted_ = 0;  // line_ is the line of this position in text_
  uint64_t line_ = 1;
  uint64_t object_line_ = 1;
  size_t object_bytes_ = 0;
  bool in_array_ = false;
  bool ended_ = false;
  std::string problem_;  // why the input ended early
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_JSON_OBJECTS_H_
