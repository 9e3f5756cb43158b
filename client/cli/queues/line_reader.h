// Splits the input of `fila enqueue` into lines.
#ifndef FILA_CLIENT_CLI_QUEUES_LINE_READER_H_
#define FILA_CLIENT_CLI_QUEUES_LINE_READER_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <streambuf>
#include <string>

#include "absl/status/statusor.h"
#include "common/text/text_file.h"

namespace fila::cli {

// Text loses byte-order marks and the carriage returns at the ends of lines, and UTF-16 becomes UTF-8. Raw input loses
// only its newlines. kDetect means text if the input starts with a byte-order mark, or if all lines that arrive with
// the first one end in CRLF.
enum class InputKind { kDetect, kText, kRaw };

// Never waits for more than the next line. Not thread-safe.
class LineReader {
 public:
  // `warn` is called at most once, if input that may be text keeps its bytes.
  LineReader(std::streambuf& in, InputKind kind, std::function<void(const std::string&)> warn);

  // Nothing at the end of the input. INVALID_ARGUMENT for a line to skip. Any other error ends the input.
  std::optional<absl::StatusOr<std::string>> Next();

 private:
  bool Fill();
  void Examine();
  void WarnOnce(const std::string& what);
  size_t FindNewline(size_t from) const;
  std::optional<absl::StatusOr<std::string>> Read();

  std::streambuf& in_;
  const InputKind kind_;
  std::function<void(const std::string&)> warn_;
  std::string buffer_;
  size_t begin_ = 0;  // of the next line in buffer_
  bool examined_ = false;
  bool ended_ = false;
  bool text_ = false;
  Encoding encoding_ = Encoding::kBytes;
  std::string newline_ = "\n";  // in that encoding
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_LINE_READER_H_
