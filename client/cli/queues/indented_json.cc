#include "client/cli/queues/indented_json.h"

#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/text/text_file.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

// Other text does not go on as valid JSON for this many lines.
constexpr int kDocumentLinesMin = 3;

enum class JsonExtent { kWhole, kBeginning, kNone };

JsonExtent JsonExtentOf(const std::string& text) {
  try {
    std::ignore = nlohmann::json::parse(text);
    return JsonExtent::kWhole;
  } catch (const nlohmann::json::parse_error& error) {
    return error.byte > text.size() ? JsonExtent::kBeginning : JsonExtent::kNone;
  } catch (const nlohmann::json::exception&) {
    return JsonExtent::kNone;
  }
}

}  // namespace

IndentedJson::Finding IndentedJson::Add(std::string_view line) {
  if (seen_ == Seen::kOtherText) return Finding::kLines;
  line = WithoutMark(line);
  const size_t last = line.find_last_not_of(" \t\r");
  if (last == std::string_view::npos) return seen_ == Seen::kNothing || begun() ? Finding::kUnsure : Finding::kLines;
  // Parsing every line would slow down large inputs.
  if (seen_ == Seen::kJson && !begun() && (line[last] == '}' || line[last] == ']')) return Finding::kLines;
  // A bracket alone and then an indented line were meant as a document, even if that has a mistake.
  if (lines_ == 1 && absl::StripAsciiWhitespace(text_).size() == 1 && absl::ascii_isblank(line.front())) {
    return Finding::kDocument;
  }
  text_.append(line).push_back('\n');
  ++lines_;
  const JsonExtent extent = JsonExtentOf(text_);
  if (extent == JsonExtent::kBeginning && lines_ < kDocumentLinesMin) return Finding::kUnsure;
  text_ = {};
  seen_ = extent == JsonExtent::kNone ? Seen::kOtherText : Seen::kJson;
  return std::exchange(lines_, 0) > 1 && extent != JsonExtent::kNone ? Finding::kDocument : Finding::kLines;
}

}  // namespace fila::cli
