// Splits the input of `fila enqueue` into lines.
#ifndef FILA_CLIENT_CLI_QUEUES_LINE_READER_H_
#define FILA_CLIENT_CLI_QUEUES_LINE_READER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <streambuf>
#include <string>

#include "absl/status/statusor.h"

namespace fila::cli {

// Text must be UTF-8, and loses byte-order marks and the CR of a CRLF. Raw input loses only its newlines.
enum class InputKind { kText, kRaw };

// Never waits for more than the next line. Not thread-safe.
class LineReader {
 public:
  LineReader(std::streambuf& in, InputKind kind) : in_(in), kind_(kind) {}

  // Nothing at the end of the input. INVALID_ARGUMENT for a line to skip. Any other error ends the input, and has words
  // that can follow its name.
  std::optional<absl::StatusOr<std::string>> Next();
  // Reads ahead until Next would not wait. Gives up if `await_more`, which is called before each read, returns false.
  bool AwaitLine(const std::function<bool()>& await_more);
  // The number of the last line, from 1.
  uint64_t line() const { return line_; }

 private:
  bool Fill();
  std::optional<absl::StatusOr<std::string>> Read();

  std::streambuf& in_;
  const InputKind kind_;
  std::string buffer_;
  size_t begin_ = 0;  // of the next line in buffer_
  uint64_t line_ = 0;
  bool ended_ = false;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_LINE_READER_H_
