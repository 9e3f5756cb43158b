#include "tests/unit/server/frontend/http/plain_conversion.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "common/base/invariant.h"
#include "common/text/names.h"
#include "common/text/quoted.h"
#include "google/protobuf/descriptor.h"
#include "google/protobuf/util/json_util.h"
#include "server/frontend/shared/connections/request_parser.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::plain {
namespace {

using rest::PayloadForm;

struct JsonValue {
  // A literal is written as its text is: a number, true or false.
  enum class Kind { kNull, kLiteral, kString, kList, kObject };

  Kind kind = Kind::kNull;
  std::string key = {};                  // of a member of an object
  std::string text = {};                 // of a literal or a string
  std::vector<JsonValue> children = {};  // of a list or an object

  friend bool operator==(const JsonValue&, const JsonValue&) = default;
};

// More than any useful request has.
constexpr size_t kJsonValuesMax = 200'000;
constexpr size_t kJsonDepthMax = 16;
// Levels in all, inside a member such as payload_json.
constexpr size_t kPayloadDepthMax = 100;

struct JsonLimits {
  size_t values = kJsonValuesMax;
  size_t depth = kJsonDepthMax;
};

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

absl::StatusOr<JsonValue> ParseJson(absl::string_view text, JsonLimits limits = {}) {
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

using google::protobuf::Descriptor;
using google::protobuf::EnumDescriptor;
using google::protobuf::FieldDescriptor;
using Shape = JsonValue::Kind;

constexpr size_t kNameBytesShown = 80;

const FieldDescriptor* FieldNamed(const Descriptor& type, const std::string& name) {
  const FieldDescriptor* const field = type.FindFieldByName(name);
  return field != nullptr ? field : type.FindFieldByCamelcaseName(name);
}

bool IsValue(const FieldDescriptor& field) {
  return field.message_type() == nullptr || absl::StartsWith(field.message_type()->full_name(), "google.protobuf.");
}

std::string FieldNames(const Descriptor& type) {
  std::string names;
  for (int i = 0; i < type.field_count(); ++i) absl::StrAppend(&names, i == 0 ? "" : ", ", type.field(i)->name());
  return names.empty() ? "none" : names;
}

// What a value must be, by the name of its type in protobuf.
std::string FormOfType(absl::string_view type) {
  if (type == "TYPE_BYTES") return "text in base64; for other text or JSON, add _text or _json to the field's name";
  if (type == "TYPE_STRING") return "text";
  if (type == "TYPE_BOOL") return "true or false";
  if (type == "TYPE_UINT32") return "a whole number from 0 to 4294967295";
  if (type == "TYPE_UINT64") return "a whole number from 0 to 18446744073709551615";
  if (absl::EndsWith(type, ".Duration")) return "a duration in seconds, such as \"90s\" or \"1.5s\"";
  if (absl::EndsWith(type, ".Timestamp")) return "a time such as \"2026-12-24T06:00:00Z\"";
  if (absl::EndsWith(type, ".FieldMask")) return "names of fields, such as \"rate,maxLeased\"";
  return absl::StartsWith(type, "TYPE_") ? "a number" : "an object";
}

// What one value of the field must be.
std::string FormOf(const FieldDescriptor& field) {
  if (field.message_type() != nullptr) return FormOfType(field.message_type()->full_name());
  const EnumDescriptor* const type = field.enum_type();
  if (type == nullptr) return FormOfType("TYPE_" + absl::AsciiStrToUpper(field.type_name()));
  std::string names = "one of";
  for (int i = 1; i < type->value_count(); ++i) absl::StrAppend(&names, i == 1 ? " " : ", ", type->value(i)->name());
  return names;
}

// Whether protobuf accepts a message of `type` that has only this member.
bool Parses(const Descriptor& type, const JsonValue& member) {
  const std::unique_ptr<google::protobuf::Message> message(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(&type)->New());
  const std::string json = absl::StrCat("{\"", member.key, "\":", WriteJson(member), "}");
  return google::protobuf::util::JsonStringToMessage(json, message.get()).ok();
}

// Halves a list that protobuf refuses until only its first wrong value is left. Returns that value's index.
size_t KeepFirstWrong(const Descriptor& type, JsonValue* list) {
  size_t index = 0;
  while (list->children.size() > 1) {
    const auto middle = list->children.begin() + std::ssize(list->children) / 2;
    std::vector<JsonValue> second(std::make_move_iterator(middle), std::make_move_iterator(list->children.end()));
    list->children.erase(middle, list->children.end());
    if (!Parses(type, *list)) continue;
    index += list->children.size();
    list->children = std::move(second);
  }
  return index;
}

// Names the value that protobuf has refused in a checked object. Its own errors quote the value, and their form changes
// from version to version.
// NOLINTNEXTLINE(misc-no-recursion): ParseJson bounds the depth
std::string Explain(const Descriptor& type, const std::string& prefix, JsonValue object) {
  for (JsonValue& member : object.children) {
    const FieldDescriptor& field = *type.FindFieldByName(member.key);
    if (field.is_map() || Parses(type, member)) continue;
    std::string place = prefix + member.key;
    if (field.is_repeated()) absl::StrAppend(&place, "[", KeepFirstWrong(type, &member), "]");
    JsonValue& value = field.is_repeated() ? member.children.front() : member;
    if (IsValue(field)) return absl::StrCat(place, " must be ", FormOf(field));
    return Explain(*field.message_type(), place + ".", std::move(value));
  }
  return "a value has the wrong form";
}

bool IsIn(const EnumDescriptor& type, const std::string& text) {
  int number = 0;
  return (absl::SimpleAtoi(text, &number) ? type.FindValueByNumber(number) : type.FindValueByName(text)) != nullptr;
}

// Rounds a computed duration, such as "0.30000000000000004s" or "1e-7s", to the nine decimals that protobuf reads. A
// positive one stays positive, because 0 often means "no limit".
void RoundDuration(std::string* text) {
  constexpr size_t kDecimalsMax = 9;
  constexpr double kLeast = 1e-9;
  constexpr double kMost = 1e11;  // protobuf refuses much more
  absl::string_view number = *text;
  if (!absl::ConsumeSuffix(&number, "s") || number.find_first_not_of("0123456789.eE+-") != number.npos) return;
  const size_t decimals = number.size() - std::min(number.find('.'), number.size() - 1) - 1;
  if (decimals <= kDecimalsMax && number.find_first_of("eE") == number.npos) return;
  double seconds = 0;
  if (!absl::SimpleAtod(number, &seconds)) return;
  if (seconds > -kLeast / 2) seconds = seconds > 0 ? std::max(seconds, kLeast) : 0;
  *text = absl::StrFormat("%.9fs", std::clamp(seconds, -kMost, kMost));
}

// The field of bytes that `key` names with one of these endings.
const FieldDescriptor* BytesField(const Descriptor& type, absl::string_view key, absl::string_view ending,
                                  absl::string_view camel_ending) {
  if (!absl::ConsumeSuffix(&key, ending) && !absl::ConsumeSuffix(&key, camel_ending)) return nullptr;
  const FieldDescriptor* const field = FieldNamed(type, std::string(key));
  return field != nullptr && field->type() == FieldDescriptor::TYPE_BYTES ? field : nullptr;
}

// Checks the shape of values, and rewrites them into protobuf's plain form. Each function returns false at a problem.
// NOLINTBEGIN(misc-no-recursion): ParseJson bounds the depth
class FieldChecker {
 public:
  bool Request(const Descriptor& type, JsonValue* fields) {
    only_lists_ = type.name() == "ListTasksRequest" || type.name() == "ListCausesRequest";
    if (!Object(type, "", fields)) return false;
    if (blank_criterion_.empty() || has_criterion_) return true;
    return Fail(blank_criterion_, ", which would select every task; give it a value, or leave it out");
  }

  const std::string& problem() const { return problem_; }

 private:
  bool Fail(absl::string_view place, absl::string_view what) {
    problem_ = absl::StrCat(place, what);
    return false;
  }

  // `prefix` is empty or ends with a dot.
  bool Object(const Descriptor& type, const std::string& prefix, JsonValue* object) {
    const bool alone = object->children.size() == 1;
    std::vector<JsonValue> kept;
    for (JsonValue& member : object->children) {
      const FieldDescriptor* const field = Resolve(type, prefix, &member);
      if (field == nullptr) return false;
      const std::string place = absl::StrCat(prefix, field->name());
      NoteCriterion(*field, place, member);
      if (alone && type.name() == "TaskFilter") NoteOnlyFilter(place, member);
      if (member.kind == Shape::kNull) continue;
      if (!Field(*field, place, &member)) return false;
      if (std::find(kept.begin(), kept.end(), member) != kept.end()) continue;
      for (const JsonValue& other : kept) {
        if (other.key == member.key) return Fail(place, " is given twice, with different values");
        if (field->containing_oneof() == nullptr) continue;
        if (field->containing_oneof() != type.FindFieldByName(other.key)->containing_oneof()) continue;
        return Fail(place, absl::StrCat(" and ", other.key, " can't be used together"));
      }
      kept.push_back(std::move(member));
    }
    object->children = std::move(kept);
    return true;
  }

  // Finds the member's field, and gives it that name. Text or JSON for a field of bytes becomes base64.
  const FieldDescriptor* Resolve(const Descriptor& type, const std::string& prefix, JsonValue* member) {
    const FieldDescriptor* field = FieldNamed(type, member->key);
    if (const FieldDescriptor* const as_json = BytesField(type, member->key, "_json", "Json")) {
      field = as_json;
      *member = {.kind = Shape::kString, .text = absl::Base64Escape(WriteJson(*member))};
    } else if (const FieldDescriptor* const as_text = BytesField(type, member->key, "_text", "Text")) {
      if (member->kind != Shape::kString && member->kind != Shape::kNull) {
        Fail(prefix + member->key, absl::StrCat(" must be text; ", as_text->name(), "_json takes any JSON"));
        return nullptr;
      }
      field = as_text;
      member->text = absl::Base64Escape(member->text);
    }
    if (field == nullptr) {
      Fail(prefix,
           absl::StrCat(Quoted(member->key.substr(0, kNameBytesShown)), " is no field; there are: ", FieldNames(type)));
      return nullptr;
    }
    member->key = field->name();
    return field;
  }

  // Null means that a field is absent, as usual. But a selection of nothing but nulls is more likely a mistake.
  void NoteCriterion(const FieldDescriptor& field, const std::string& place, const JsonValue& value) {
    const bool is_filter = field.name() == "filter";
    if (!is_filter && field.name() != "task_ids" && field.containing_type()->name() != "TaskFilter") return;
    if (value.kind == Shape::kNull) blank_criterion_ = place + " is null";
    if (!is_filter && (!value.text.empty() || !value.children.empty())) has_criterion_ = true;
  }

  // {"group":""} usually comes from a variable that was not set. Generated clients that send empty values send several.
  void NoteOnlyFilter(const std::string& place, const JsonValue& value) {
    if (only_lists_ || value.kind == Shape::kNull || !value.text.empty() || !value.children.empty()) return;
    blank_criterion_ = place + " is empty";
  }

  bool Field(const FieldDescriptor& field, const std::string& place, JsonValue* value) {
    if (field.is_map()) return Map(place, value);
    if (!field.is_repeated()) return One(field, place, value);
    // One value stands for a list of it.
    if (value->kind != Shape::kList) {
      JsonValue list = {.kind = Shape::kList, .key = std::exchange(value->key, "")};
      list.children.push_back(std::move(*value));
      *value = std::move(list);
    }
    // The call will be refused for its first items alone, so converting the others would only take time.
    if (!field.is_packable() && value->children.size() > connections::kListItemsMax) {
      value->children.resize(connections::kListItemsMax + 1);
    }
    for (size_t i = 0; i < value->children.size(); ++i) {
      if (!One(field, absl::StrCat(place, "[", i, "]"), &value->children[i])) return false;
    }
    return true;
  }

  // The API's maps are headers. Errors don't show them, not even their names.
  bool Map(const std::string& place, JsonValue* map) {
    if (map->kind != Shape::kObject) return Fail(place, R"( must be an object such as {"name":"text"})");
    std::map<std::string, std::string> entries;
    std::vector<JsonValue> kept;
    for (JsonValue& entry : map->children) {
      if (entry.kind == Shape::kNull) return Fail(place, " must have text for each name, not null");
      if (entry.kind != Shape::kString) return Fail(place, " must have text for each name");
      const auto [first, is_new] = entries.emplace(entry.key, entry.text);
      if (first->second != entry.text) return Fail(place, " has a name twice, with different values");
      if (is_new) kept.push_back(std::move(entry));
      if (kept.size() > api::kHeadersMax) break;  // these are enough for the refusal
    }
    map->children = std::move(kept);
    return true;
  }

  bool One(const FieldDescriptor& field, const std::string& place, JsonValue* value) {
    if (value->kind == Shape::kObject && field.message_type() != nullptr) {
      return Object(*field.message_type(), place + ".", value);
    }
    if (field.message_type() != nullptr && field.message_type()->full_name() == "google.protobuf.Duration") {
      RoundDuration(&value->text);
    }
    const bool is_text = field.message_type() != nullptr || field.cpp_type() == FieldDescriptor::CPPTYPE_STRING;
    const bool fits = IsValue(field) && (value->kind == Shape::kString || (value->kind == Shape::kLiteral && !is_text));
    if (fits && (field.enum_type() == nullptr || IsIn(*field.enum_type(), value->text))) return true;
    return Fail(place, absl::StrCat(" must be ", FormOf(field), value->kind == Shape::kNull ? ", not null" : ""));
  }

  bool only_lists_ = false;
  std::string blank_criterion_;  // which one, and how
  bool has_criterion_ = false;
  std::string problem_;
};
// NOLINTEND(misc-no-recursion)

absl::Status ReadFields(JsonValue fields, google::protobuf::Message* message) {
  FieldChecker checker;
  std::string problem;
  if (checker.Request(*message->GetDescriptor(), &fields)) {
    const auto status = google::protobuf::util::JsonStringToMessage(WriteJson(fields), message);
    if (status.ok()) return absl::OkStatus();
    problem = Explain(*message->GetDescriptor(), "", std::move(fields));
  } else {
    problem = checker.problem();
  }
  return absl::InvalidArgumentError(absl::StrCat("In the request, ", problem));
}

void RewriteBytes(PayloadForm form, JsonValue* member) {
  std::string bytes;
  if (!absl::Base64Unescape(member->text, &bytes) || !IsUtf8(bytes)) return;
  // JSON goes into the answer byte for byte, and a byte-order mark is not allowed there.
  const bool is_json = form == PayloadForm::kJson && !absl::StartsWith(bytes, "\xef\xbb\xbf") &&
                       ParseJson(bytes, {.depth = kPayloadDepthMax}).ok();
  member->kind = is_json ? JsonValue::Kind::kLiteral : JsonValue::Kind::kString;
  member->key += is_json ? "_json" : "_text";
  member->text = std::move(bytes);
}

// `value` is a `type`, or a list of them.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the protos
void RewritePayloads(PayloadForm form, const google::protobuf::Descriptor& type, JsonValue* value) {
  for (JsonValue& child : value->children) {
    if (value->kind == JsonValue::Kind::kList) RewritePayloads(form, type, &child);
    const google::protobuf::FieldDescriptor* const field = type.FindFieldByName(child.key);
    if (field == nullptr || field->is_map()) continue;
    if (field->type() == google::protobuf::FieldDescriptor::TYPE_BYTES) RewriteBytes(form, &child);
    if (field->message_type() != nullptr && field->message_type()->full_name() != "google.protobuf.Any") {
      RewritePayloads(form, *field->message_type(), &child);
    }
  }
}

std::string WithPayloadsAs(PayloadForm form, const google::protobuf::Descriptor& type, std::string json) {
  if (form == PayloadForm::kBase64) return json;
  absl::StatusOr<JsonValue> answer = ParseJson(json, {.values = SIZE_MAX});
  // Base64 is the form of last resort.
  if (!answer.ok()) return json;
  RewritePayloads(form, type, &*answer);
  return WriteJson(*answer);
}

}  // namespace

absl::Status Read(absl::string_view json, google::protobuf::Message* message) {
  absl::StatusOr<JsonValue> fields = ParseJson(json);
  return fields.ok() ? ReadFields(*std::move(fields), message) : fields.status();
}

std::string Print(const google::protobuf::Message& message, PayloadForm form) {
  google::protobuf::util::JsonPrintOptions options;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  options.always_print_fields_with_no_presence = true;
#else
  options.always_print_primitive_fields = true;
#endif
  options.preserve_proto_field_names = true;
  std::string text;
  const auto status = google::protobuf::util::MessageToJsonString(message, &text, options);
  FILA_INVARIANT(status.ok(), "a message that was parsed can be printed");
  return WithPayloadsAs(form, *message.GetDescriptor(), std::move(text));
}

}  // namespace fila::plain
