#include "client/cli/outbox/row_options.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "client/cli/outbox/outbox_table.h"
#include "client/cli/outbox/sql_times.h"
#include "common/text/names.h"
#include "server/frontend/http/api/json_fields.h"

namespace fila::cli {
namespace {

using OptionKind = rest::JsonValue::Kind;

absl::Status BadOptions(const auto&... why) { return absl::InvalidArgumentError(absl::StrCat(why...)); }

void DropNulls(rest::JsonValue& object) {
  std::erase_if(object.children, [](const rest::JsonValue& member) { return member.kind == OptionKind::kNull; });
}

void LiteralToText(rest::JsonValue& value) {
  if (value.kind == OptionKind::kLiteral) value.kind = OptionKind::kString;
}

// Rewrites the value as the HTTP API spells it.
absl::Status Respell(const google::protobuf::FieldDescriptor& field, rest::JsonValue& value) {
  if (field.is_map() && value.kind == OptionKind::kObject) {
    DropNulls(value);
    std::ranges::for_each(value.children, LiteralToText);
  }
  if (field.type() == google::protobuf::FieldDescriptor::TYPE_STRING) LiteralToText(value);
  if (field.message_type() == google::protobuf::Duration::descriptor()) {
    const std::optional<absl::Duration> duration = ParseSqlInterval(value.text);
    if (!duration.has_value()) {
      return BadOptions("in options, ", field.name(), R"( must be a duration: seconds, an interval, or text as "90s")");
    }
    const bool is_past = field.name() == "delay" && *duration < absl::ZeroDuration();
    value.text = absl::StrFormat("%.9fs", is_past ? 0 : absl::ToDoubleSeconds(*duration));
    LiteralToText(value);
  } else if (field.message_type() == google::protobuf::Timestamp::descriptor()) {
    const std::optional<absl::Time> time = ParseSqlTime(value.text);
    if (!time.has_value()) {
      return BadOptions("in options, ", field.name(),
                        " must be a finite time with its zone, as a timestamptz is, or a Unix time after 2001");
    }
    value.text = absl::FormatTime("%Y-%m-%dT%H:%M:%E9SZ", *time, absl::UTCTimeZone());
    LiteralToText(value);
  }
  return absl::OkStatus();
}

absl::Status FillFromOptions(rest::JsonValue fields, google::protobuf::Message& message) {
  if (fields.children.empty()) return absl::OkStatus();
  for (rest::JsonValue& member : fields.children) {
    const auto* const field = rest::FieldNamed(*message.GetDescriptor(), member.key);
    if (field == nullptr) continue;
    if (absl::Status spelled = Respell(*field, member); !spelled.ok()) return spelled;
  }
  const absl::Status read = rest::ReadFields(std::move(fields), "", &message);
  return read.ok() ? read : BadOptions("in options, ", absl::StripPrefix(read.message(), "In the request, "));
}

absl::Status FillTaskFromOptions(rest::JsonValue fields, v1::NewTask& task) {
  if (absl::Status read = FillFromOptions(std::move(fields), task); !read.ok()) return read;
  if (task.queue().empty() && task.payload().empty()) return absl::OkStatus();
  return BadOptions("the queue and the payload belong in their columns, not in options");
}

std::optional<rest::JsonValue> TakeOption(rest::JsonValue& fields, const char* key) {
  const auto found = std::ranges::find(fields.children, key, &rest::JsonValue::key);
  if (found == fields.children.end()) return std::nullopt;
  rest::JsonValue member = std::move(*found);
  fields.children.erase(found);
  return member;
}

absl::Status CheckNameOfSet(const rest::JsonValue& name) {
  if (IsQueueName(name.text)) return absl::OkStatus();
  return BadOptions("in options, ", name.key, " must be 1-80 lower-case letters, digits, dots, underscores and ",
                    "dashes, with a letter or digit at both ends");
}

absl::StatusOr<RowRequest> ReadOpenOptions(const rest::JsonValue& name, rest::JsonValue fields) {
  if (absl::Status valid = CheckNameOfSet(name); !valid.ok()) return valid;
  rest::JsonValue of_set{.kind = OptionKind::kObject};
  for (const char* key : {"abandon_after", "abandonAfter", "require_success", "requireSuccess"}) {
    if (std::optional<rest::JsonValue> member = TakeOption(fields, key)) of_set.children.push_back(*std::move(member));
  }
  v1::OpenSetRequest open;
  absl::Status read = FillFromOptions(std::move(of_set), open);
  if (read.ok()) read = FillTaskFromOptions(std::move(fields), *open.mutable_task());
  if (!read.ok()) return read;
  open.set_name(name.text);
  return RowRequest(std::move(open));
}

}  // namespace

absl::StatusOr<RowRequest> ReadRowOptions(const std::string& json) {
  if (json == "null") return RowRequest();
  if (json.empty() || json.size() >= kRowOptionsBytesMax) {
    return BadOptions("options is too large; headers can have 16 KiB");
  }
  absl::StatusOr<rest::JsonValue> fields = rest::ParseJson(json);
  if (!fields.ok()) return BadOptions("options ", fields.status().message());
  if (fields->kind != OptionKind::kObject) return BadOptions(R"(options must be an object, as {"priority":5})");
  // Such a row must not become a plain task.
  for (const rest::JsonValue& member : fields->children) {
    const bool is_null = member.kind == OptionKind::kNull;
    if (is_null && (member.key == "open_set" || member.key == "close_set")) return CheckNameOfSet(member);
  }
  DropNulls(*fields);
  if (const std::optional<rest::JsonValue> name = TakeOption(*fields, "close_set")) {
    if (absl::Status valid = CheckNameOfSet(*name); !valid.ok()) return valid;
    if (!fields->children.empty()) return BadOptions("a row with close_set can have no other options");
    v1::CloseSetRequest close;
    close.set_name(name->text);
    return RowRequest(std::move(close));
  }
  if (const auto name = TakeOption(*fields, "open_set")) return ReadOpenOptions(*name, *std::move(fields));
  v1::NewTask task;
  if (absl::Status read = FillTaskFromOptions(*std::move(fields), task); !read.ok()) return read;
  return RowRequest(std::move(task));
}

}  // namespace fila::cli
