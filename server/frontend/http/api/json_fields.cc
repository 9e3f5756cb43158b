#include "server/frontend/http/api/json_fields.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "common/text/quoted.h"
#include "google/protobuf/descriptor.h"
#include "server/frontend/http/api/field_value.h"
#include "server/frontend/shared/connections/request_parser.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::rest {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::EnumDescriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using Shape = JsonValue::Kind;

constexpr size_t kNameBytesShown = 80;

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

// NOLINTBEGIN(misc-no-recursion): ParseJson bounds the depth
bool IsSame(const JsonValue& one, const JsonValue& other) {
  if (one.key != other.key) return false;
  if (one.kind == Shape::kBytes && other.kind == Shape::kString) return absl::Base64Escape(one.text) == other.text;
  if (one.kind == Shape::kString && other.kind == Shape::kBytes) return IsSame(other, one);
  return one.kind == other.kind && one.text == other.text && std::ranges::equal(one.children, other.children, IsSame);
}

// Checks the shape of values, and gives them the names and lists of their fields. Each function returns false at a
// problem.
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
    kept.reserve(std::min(object->children.size(), static_cast<size_t>(type.field_count())));
    for (JsonValue& member : object->children) {
      const FieldDescriptor* const field = Resolve(type, prefix, &member);
      if (field == nullptr) return false;
      const std::string place = absl::StrCat(prefix, field->name());
      NoteCriterion(*field, place, member);
      if (alone && type.name() == "TaskFilter") NoteOnlyFilter(place, member);
      if (member.kind == Shape::kNull) continue;
      if (!Field(*field, place, &member)) return false;
      if (std::ranges::any_of(kept, [&member](const JsonValue& other) { return IsSame(other, member); })) continue;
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

  // Finds the member's field, and gives it that name. Text or JSON for a field of bytes becomes kBytes.
  const FieldDescriptor* Resolve(const Descriptor& type, const std::string& prefix, JsonValue* member) {
    const FieldDescriptor* field = FieldNamed(type, member->key);
    if (const FieldDescriptor* const as_json = BytesField(type, member->key, "_json", "Json")) {
      field = as_json;
      if (member->kind != Shape::kWritten) *member = {.text = WriteJson(*member)};
      member->kind = Shape::kBytes;
    } else if (const FieldDescriptor* const as_text = BytesField(type, member->key, "_text", "Text")) {
      if (member->kind != Shape::kString && member->kind != Shape::kNull) {
        Fail(prefix + member->key, absl::StrCat(" must be text; ", as_text->name(), "_json takes any JSON"));
        return nullptr;
      }
      field = as_text;
      if (member->kind == Shape::kString) member->kind = Shape::kBytes;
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
    if (value->kind == Shape::kBytes) return true;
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

std::string FillObject(JsonValue* object, Message* message);

// The next two return nothing, or else the rest of a sentence that begins with the place of their value.
std::string FillOne(const FieldDescriptor& field, JsonValue* value, Message* message) {
  if (IsValue(field)) return PutValue(field, value, message) ? "" : " must be " + FormOf(field);
  const std::string problem = FillObject(value, PutMessage(field, message));
  return problem.empty() ? "" : "." + problem;
}

std::string FillList(const FieldDescriptor& field, JsonValue* list, Message* message) {
  for (size_t i = 0; i < list->children.size(); ++i) {
    JsonValue& item = list->children[i];
    if (field.is_map()) {
      PutEntry(field, std::move(item.key), std::move(item.text), message);
    } else if (const std::string problem = FillOne(field, &item, message); !problem.empty()) {
      return absl::StrCat("[", i, "]", problem);
    }
  }
  return "";
}

// Moves the values of a checked object into its message. Returns the first problem, or nothing.
std::string FillObject(JsonValue* object, Message* message) {
  for (JsonValue& member : object->children) {
    const FieldDescriptor& field = *message->GetDescriptor()->FindFieldByName(member.key);
    const std::string problem = (field.is_repeated() ? FillList : FillOne)(field, &member, message);
    if (!problem.empty()) return member.key + problem;
  }
  return "";
}
// NOLINTEND(misc-no-recursion)

}  // namespace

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

absl::Status ReadFields(JsonValue fields, absl::string_view inside, Message* message) {
  message->Clear();
  FieldChecker checker;
  const std::string problem =
      checker.Request(*message->GetDescriptor(), &fields) ? FillObject(&fields, message) : checker.problem();
  if (problem.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("In the request, ", absl::StripPrefix(problem, absl::StrCat(inside, "."))));
}

}  // namespace fila::rest
