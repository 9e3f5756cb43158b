#include "server/frontend/http/api/json_value.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace fila::rest {
namespace {

std::string NoJsonAt(size_t byte) { return absl::StrCat("is not valid JSON in UTF-8: at byte ", byte); }

class JsonBuilder final : public nlohmann::json_sax<nlohmann::json> {
 public:
  using Kind = JsonValue::Kind;

  explicit JsonBuilder(JsonLimits limits) : limits_(limits) {}

  bool null() override { return Add(Kind::kNull, ""); }
  bool boolean(bool value) override { return Add(Kind::kLiteral, value ? "true" : "false"); }
  // The parser reports only numbers with a minus sign here, so 0 was written as -0.
  bool number_integer(number_integer_t value) override {
    return Add(Kind::kLiteral, value == 0 ? "-0" : absl::StrCat(value));
  }
  bool number_unsigned(number_unsigned_t value) override { return Add(Kind::kLiteral, absl::StrCat(value)); }
  bool number_float(number_float_t /*value*/, const string_t& text) override { return Add(Kind::kLiteral, text); }
  bool string(string_t& value) override { return Add(Kind::kString, std::move(value)); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(size_t /*elements*/) override { return Enter(Kind::kObject); }
  bool start_array(size_t /*elements*/) override { return Enter(Kind::kList); }
  bool end_object() override { return Leave(); }
  bool end_array() override { return Leave(); }
  bool key(string_t& name) override {
    key_ = std::move(name);
    return true;
  }
  bool parse_error(size_t position, const std::string& /*token*/, const nlohmann::detail::exception& /*e*/) override {
    problem_ = NoJsonAt(position);
    return false;
  }

  absl::StatusOr<JsonValue> Take() {
    if (!problem_.empty()) return absl::InvalidArgumentError(problem_);
    return std::move(top_.children.front());
  }

 private:
  bool Add(Kind kind, std::string text) {
    open_.back()->children.push_back({.kind = kind, .key = std::exchange(key_, ""), .text = std::move(text)});
    if (++values_ > limits_.values) problem_ = absl::StrCat("has more than ", limits_.values, " values");
    return problem_.empty();
  }

  bool Enter(Kind kind) {
    if (!Add(kind, "")) return false;
    open_.push_back(&open_.back()->children.back());
    const bool in_payload = std::any_of(open_.begin(), open_.end(), [](const JsonValue* value) {
      return absl::EndsWith(value->key, "_json") || absl::EndsWith(value->key, "Json");
    });
    const size_t depth_max = in_payload ? std::max(kPayloadDepthMax, limits_.depth) : limits_.depth;
    if (open_.size() - 1 > depth_max) problem_ = absl::StrCat("is nested more than ", depth_max, " levels deep");
    return problem_.empty();
  }

  bool Leave() {
    open_.pop_back();
    return true;
  }

  const JsonLimits limits_;
  JsonValue top_;
  std::vector<JsonValue*> open_ = {&top_};  // only the last one gets children, so the others stay where they are
  std::string key_;
  size_t values_ = 0;
  std::string problem_;
};

// NOLINTNEXTLINE(misc-no-recursion): ParseJson bounds the depth
void AppendJson(const JsonValue& value, std::string* out) {
  using Kind = JsonValue::Kind;
  if (value.kind == Kind::kNull) *out += "null";
  if (value.kind == Kind::kLiteral) *out += value.text;
  if (value.kind == Kind::kString) *out += nlohmann::json(value.text).dump();
  if (value.kind != Kind::kList && value.kind != Kind::kObject) return;
  const bool is_object = value.kind == Kind::kObject;
  *out += is_object ? '{' : '[';
  for (const JsonValue& child : value.children) {
    if (&child != value.children.data()) *out += ',';
    if (is_object) absl::StrAppend(out, nlohmann::json(child.key).dump(), ":");
    AppendJson(child, out);
  }
  *out += is_object ? '}' : ']';
}

}  // namespace

absl::StatusOr<JsonValue> ParseJson(absl::string_view text, JsonLimits limits) {
  // The parser would take a zero byte for the end of the text.
  if (const size_t zero = text.find('\0'); zero != absl::string_view::npos) {
    return absl::InvalidArgumentError(absl::StrCat(NoJsonAt(zero + 1), ", which is zero, as in UTF-16 and UTF-32"));
  }
  JsonBuilder builder(limits);
  nlohmann::json::sax_parse(text.begin(), text.end(), &builder);
  return builder.Take();
}

std::string WriteJson(const JsonValue& value) {
  std::string text;
  AppendJson(value, &text);
  return text;
}

}  // namespace fila::rest
