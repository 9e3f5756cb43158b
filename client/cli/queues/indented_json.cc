#include "client/cli/queues/indented_json.h"

#include "common/text/text_file.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

// Other text does not go on as valid JSON for this many lines.
constexpr int kDocumentLinesMin = 3;

enum class JsonExtent { kWhole, kBeginning, kNone };

JsonExtent JsonExtentOf(const std::string& text) {
  try {
    return nlohmann::json::parse(text).is_structured() ? JsonExtent::kWhole : JsonExtent::kNone;
  } catch (const nlohmann::json::parse_error& error) {
    return error.byte > text.size() ? JsonExtent::kBeginning : JsonExtent::kNone;
  } catch (const nlohmann::json::exception&) {
    return JsonExtent::kNone;
  }
}

}  // namespace

IndentedJson::Finding IndentedJson::Add(std::string_view line) {
  if (finding_ != Finding::kUnsure) return finding_;
  line = WithoutMark(line);
  const size_t first = line.find_first_not_of(" \t\r");
  if (first == std::string_view::npos) return finding_;
  if (!begun() && line[first] != '{' && line[first] != '[') return finding_ = Finding::kLines;
  text_.append(line).push_back('\n');
  ++lines_;
  const JsonExtent extent = JsonExtentOf(text_);
  if (extent == JsonExtent::kBeginning && lines_ < kDocumentLinesMin) return finding_;
  text_ = {};
  return finding_ = extent != JsonExtent::kNone && lines_ > 1 ? Finding::kDocument : Finding::kLines;
}

}  // namespace fila::cli
