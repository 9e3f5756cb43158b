// Tells whether lines of input are one JSON document, which `fila enqueue` must not cut into a task per line. Pure.
#ifndef FILA_CLIENT_CLI_QUEUES_INDENTED_JSON_H_
#define FILA_CLIENT_CLI_QUEUES_INDENTED_JSON_H_

#include <string>
#include <string_view>

namespace fila::cli {

// Looks only at the start of the input. Most input is settled by its first line, because that is whole JSON, or can't
// begin any. Not thread-safe.
class IndentedJson {
 public:
  enum class Finding { kUnsure, kLines, kDocument };

  // Takes the next line. Once it is sure, the answer stays.
  Finding Add(std::string_view line);
  // Whether it has seen more than blank lines.
  bool begun() const { return lines_ > 0; }

 private:
  std::string text_;
  int lines_ = 0;  // in text_
  Finding finding_ = Finding::kUnsure;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_INDENTED_JSON_H_
