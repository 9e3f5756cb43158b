#include "server/frontend/http/api/json_value.h"

#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <cmath>
#include <cstdint>
#include <limits>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "server/frontend/http/api/json_string.h"
#include "server/frontend/http/api/wrong_byte.h"

namespace fila::rest {
namespace {

using JsonKind = JsonValue::Kind;

std::string NoJsonAt(size_t byte) { return absl::StrCat("is not valid JSON in UTF-8: at byte ", byte); }

// Boost's own value is not exact enough for this.
bool FitsDouble(std::string_view number) {
  const bool has_exponent = std::ranges::any_of(number, [](char c) { return c == 'e' || c == 'E'; });
  if (!has_exponent && number.size() <= std::numeric_limits<double>::max_exponent10) return true;
  double value = 0;
  return absl::SimpleAtod({number.data(), number.size()}, &value) && std::isfinite(value);
}

// Keeps nothing. The other sinks have the same functions.
struct NoSink {
  static size_t DepthMax() { return kPayloadDepthMax; }
  static void Piece(std::string_view /*text*/) {}
  static void Key(std::string_view /*last_piece*/) {}
  static void String(std::string_view /*last_piece*/) {}
  static void Literal(JsonKind /*kind*/, std::string_view /*text*/) {}
  static void Enter(JsonKind /*kind*/) {}
  static void Leave(JsonKind /*kind*/) {}
};

// Builds a JsonValue.
class TreeSink {
 public:
  size_t DepthMax() const { return written_ != nullptr ? kPayloadDepthMax : kJsonDepthMax; }

  // Of a key or a string with escapes.
  void Piece(std::string_view text) { pieces_ += text; }

  void Key(std::string_view last_piece) {
    if (written_ == nullptr) return key_.swap(pieces_ += last_piece);
    WriteString(last_piece);
    written_->push_back(':');
  }

  void String(std::string_view last_piece) {
    if (written_ != nullptr) return WriteString(last_piece);
    Add(JsonKind::kString).text.swap(pieces_ += last_piece);
  }

  void Literal(JsonKind kind, std::string_view text) {
    if (written_ != nullptr) {
      Separate();
      *written_ += text;
    } else {
      Add(kind).text = kind == JsonKind::kNull ? "" : text;
    }
  }

  void Enter(JsonKind kind) {
    if (written_ != nullptr) {
      Separate();
    } else if (key_.ends_with("_json") || key_.ends_with("Json")) {
      written_ = &Add(JsonKind::kWritten).text;
    } else {
      return open_.push_back(&Add(kind));
    }
    written_->push_back(kind == JsonKind::kObject ? '{' : '[');
    ++written_depth_;
  }

  void Leave(JsonKind kind) {
    if (written_ == nullptr) return open_.pop_back();
    written_->push_back(kind == JsonKind::kObject ? '}' : ']');
    if (--written_depth_ == 0) written_ = nullptr;
  }

  JsonValue Take() { return std::move(top_.children.front()); }

 private:
  JsonValue& Add(JsonKind kind) {
    JsonValue& value = open_.back()->children.emplace_back();
    value.kind = kind;
    value.key.swap(key_);
    return value;
  }

  void Separate() {
    const char last = written_->back();
    if (last != '[' && last != '{' && last != ':') written_->push_back(',');
  }

  void WriteString(std::string_view last_piece) {
    Separate();
    AppendJsonString(pieces_.empty() ? last_piece : pieces_ += last_piece, written_);
    pieces_.clear();
  }

  JsonValue top_;
  std::vector<JsonValue*> open_ = {&top_};  // only the last one gets children, so the others stay where they are
  std::string key_;                         // of the next value
  std::string pieces_;
  std::string* written_ = nullptr;  // the text of the kWritten that is open
  size_t written_depth_ = 0;
};

// Passes what Boost's parser finds to a sink, and stops it at the limits. Boost dictates the public names.
template <typename Sink>
class JsonEvents {
 public:
  using Text = boost::json::string_view;
  using Stop = boost::system::error_code;

  static constexpr size_t max_object_size = SIZE_MAX;
  static constexpr size_t max_array_size = SIZE_MAX;
  static constexpr size_t max_key_size = SIZE_MAX;
  static constexpr size_t max_string_size = SIZE_MAX;

  bool on_document_begin(Stop& /*stop*/) { return true; }
  bool on_document_end(Stop& /*stop*/) { return true; }
  bool on_comment_part(Text /*text*/, Stop& /*stop*/) { return true; }
  bool on_comment(Text /*text*/, Stop& /*stop*/) { return true; }
  bool on_object_begin(Stop& stop) { return Enter(JsonKind::kObject, stop); }
  bool on_array_begin(Stop& stop) { return Enter(JsonKind::kList, stop); }
  bool on_object_end(size_t /*size*/, Stop& /*stop*/) { return Leave(JsonKind::kObject); }
  bool on_array_end(size_t /*size*/, Stop& /*stop*/) { return Leave(JsonKind::kList); }
  bool on_null(Stop& stop) { return Literal(JsonKind::kNull, "null", stop); }
  bool on_bool(bool value, Stop& stop) { return Literal(JsonKind::kLiteral, value ? "true" : "false", stop); }
  // Only a number at the end of the input comes in parts, and the input never ends before the text does.
  bool on_number_part(Text /*text*/, Stop& /*stop*/) { return true; }
  bool on_int64(int64_t /*value*/, Text text, Stop& stop) { return Literal(JsonKind::kLiteral, text, stop); }
  bool on_uint64(uint64_t /*value*/, Text text, Stop& stop) { return Literal(JsonKind::kLiteral, text, stop); }
  bool on_double(double /*value*/, Text text, Stop& stop) {
    return FitsDouble(text) ? Literal(JsonKind::kLiteral, text, stop) : Fail("", stop);
  }
  bool on_key_part(Text text, size_t size, Stop& stop) { return on_string_part(text, size, stop); }
  bool on_string_part(Text text, size_t /*size*/, Stop& /*stop*/) {
    sink_.Piece(text);
    return true;
  }
  bool on_key(Text text, size_t /*size*/, Stop& /*stop*/) {
    sink_.Key(text);
    return true;
  }
  bool on_string(Text text, size_t /*size*/, Stop& stop) {
    sink_.String(text);
    return Count(stop);
  }

  Sink& sink() { return sink_; }
  // Empty unless a limit was reached.
  const std::string& problem() const { return problem_; }

 private:
  bool Literal(JsonKind kind, std::string_view text, Stop& stop) {
    sink_.Literal(kind, text);
    return Count(stop);
  }

  bool Enter(JsonKind kind, Stop& stop) {
    sink_.Enter(kind);
    if (!Count(stop)) return false;
    const size_t depth_max = sink_.DepthMax();
    return ++depth_ <= depth_max || Fail(absl::StrCat("is nested more than ", depth_max, " levels deep"), stop);
  }

  bool Leave(JsonKind kind) {
    sink_.Leave(kind);
    --depth_;
    return true;
  }

  bool Count(Stop& stop) { return ++values_ <= kJsonValuesMax || FailForValues(stop); }
  bool FailForValues(Stop& stop) { return Fail(absl::StrCat("has more than ", kJsonValuesMax, " values"), stop); }

  bool Fail(std::string problem, Stop& stop) {
    problem_ = std::move(problem);
    stop = boost::json::error::syntax;
    return false;
  }

  Sink sink_;
  size_t values_ = 0;
  size_t depth_ = 0;
  std::string problem_;
};

template <typename Sink>
class JsonParser {
 public:
  // Whether all of the text is one value. Call it once.
  bool Parse(absl::string_view text) {
    boost::system::error_code error;
    parsed_ = parser_.write_some(false, text.data(), text.size(), error);
    return !error && parsed_ == text.size();
  }

  JsonEvents<Sink>& events() { return parser_.handler(); }
  size_t parsed() const { return parsed_; }

 private:
  static boost::json::parse_options Options() {
    boost::json::parse_options options;
    options.max_depth = kPayloadDepthMax + 1;  // the events stop it before that
    return options;
  }

  boost::json::basic_parser<JsonEvents<Sink>> parser_{Options()};
  size_t parsed_ = 0;
};

// NOLINTNEXTLINE(misc-no-recursion): ParseJson bounds the depth
void AppendJson(const JsonValue& value, std::string* out) {
  if (value.kind == JsonKind::kNull) *out += "null";
  if (value.kind == JsonKind::kLiteral || value.kind == JsonKind::kWritten) *out += value.text;
  if (value.kind == JsonKind::kString) AppendJsonString(value.text, out);
  if (value.kind == JsonKind::kBytes) AppendJsonString(absl::Base64Escape(value.text), out);
  if (value.kind != JsonKind::kList && value.kind != JsonKind::kObject) return;
  const bool is_object = value.kind == JsonKind::kObject;
  *out += is_object ? '{' : '[';
  for (const JsonValue& child : value.children) {
    if (&child != value.children.data()) *out += ',';
    if (is_object) {
      AppendJsonString(child.key, out);
      *out += ':';
    }
    AppendJson(child, out);
  }
  *out += is_object ? '}' : ']';
}

}  // namespace

absl::StatusOr<JsonValue> ParseJson(absl::string_view text) {
  JsonParser<TreeSink> parser;
  const absl::string_view unmarked = absl::StripPrefix(text, "\xef\xbb\xbf");
  if (parser.Parse(unmarked)) return parser.events().sink().Take();
  if (const size_t zero = text.find('\0'); zero != absl::string_view::npos) {
    return absl::InvalidArgumentError(absl::StrCat(NoJsonAt(zero + 1), ", which is zero, as in UTF-16 and UTF-32"));
  }
  if (!parser.events().problem().empty()) return absl::InvalidArgumentError(parser.events().problem());
  const size_t stopped_at = text.size() - unmarked.size() + parser.parsed() + 1;
  return absl::InvalidArgumentError(NoJsonAt(WrongByte(text).value_or(stopped_at)));
}

bool IsJsonPayload(absl::string_view text) { return JsonParser<NoSink>().Parse(text); }

std::string WriteJson(const JsonValue& value) {
  std::string text;
  AppendJson(value, &text);
  return text;
}

}  // namespace fila::rest
