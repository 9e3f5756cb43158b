// Finds a JSON document of several lines in the input, which `fila enqueue` must not cut into a task per line. Pure.
#ifndef FILA_CLIENT_CLI_QUEUES_INDENTED_JSON_H_
#define FILA_CLIENT_CLI_QUEUES_INDENTED_JSON_H_

#include <string>
#include <string_view>

namespace fila::cli {

// Looks only as long as the lines are JSON, so other text, such as a log, can contain anything. Not thread-safe.
class IndentedJson {
 public:
  enum class Finding { kUnsure, kLines, kDocument };

  // Takes the next line. The answer is also about the lines before it of which it was unsure.
  Finding Add(std::string_view line);
  // Whether it has seen what may be the start of a document.
  bool begun() const { return lines_ > 0; }

 private:
  enum class Seen { kNothing, kJson, kOtherText };

  std::string text_;
  int lines_ = 0;               // in text_
  Seen seen_ = Seen::kNothing;  // before text_
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_INDENTED_JSON_H_
