#include "client/cli/work/task_json.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "client/cli/base/json.h"
#include "common/text/names.h"
#include "google/protobuf/util/time_util.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

// Appends `prefix` as it is, and `text` as a JSON string.
void AppendString(std::string& json, std::string_view prefix, std::string_view text) {
  json += prefix;
  if (std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; })) {
    json += '"';
    json += text;
    json += '"';
  } else {
    json += Print(nlohmann::ordered_json(text));
  }
}

// `start` ends with the field's name, without its closing quote.
void AppendBytes(std::string& json, std::string_view start, const std::string& bytes) {
  json += start;
  IsUtf8(bytes) ? AppendString(json, R"(":)", bytes) : AppendString(json, R"(_base64":)", absl::Base64Escape(bytes));
}

}  // namespace

std::string TaskJson(const v1::LeasedTask& task) {
  using google::protobuf::util::TimeUtil;
  constexpr size_t kUsualFieldsBytes = 448;
  std::string json;
  json.reserve(task.payload().size() + kUsualFieldsBytes);
  AppendString(json, R"({"queue":)", task.queue());
  AppendString(json, R"(,"task_id":)", task.task_id());
  AppendBytes(json, R"(,"payload)", task.payload());
  json += R"(,"headers":{)";
  for (const auto& [name, value] : task.headers()) {
    AppendString(json, json.ends_with('{') ? "" : ",", name);
    AppendString(json, ":", value);
  }
  absl::StrAppend(&json, R"(},"attempt":)", task.attempt(), R"(,"lease_token":)", task.lease_token());
  if (task.has_lease_deadline()) AppendString(json, R"(,"lease_deadline":)", TimeUtil::ToString(task.lease_deadline()));
  if (task.has_enqueue_time()) AppendString(json, R"(,"enqueue_time":)", TimeUtil::ToString(task.enqueue_time()));
  if (task.has_time_limit()) AppendString(json, R"(,"time_limit":)", TimeUtil::ToString(task.time_limit()));
  AppendString(json, R"(,"set":)", task.set());
  AppendString(json, R"(,"traceparent":)", task.traceparent());
  AppendString(json, R"(,"tracestate":)", task.tracestate());
  absl::StrAppend(&json, R"(,"deferred":)", task.deferred() ? "true" : "false", R"(,"snoozes":)", task.snoozes());
  AppendString(json, R"(,"group":)", task.group());
  if (task.has_priority()) absl::StrAppend(&json, R"(,"priority":)", task.priority());
  absl::StrAppend(&json, R"(,"no_reserve":)", task.no_reserve() ? "true" : "false");
  absl::StrAppend(&json, R"(,"last_attempt":)", task.last_attempt() ? "true" : "false");
  if (task.has_lease_duration()) AppendString(json, R"(,"lease_duration":)", TimeUtil::ToString(task.lease_duration()));
  if (task.has_checkpoint()) AppendBytes(json, R"(,"checkpoint)", task.checkpoint());
  AppendString(json, R"(,"webhook_id":)", task.webhook_id());
  absl::StrAppend(&json, R"(,"attempts_since_redrive":)", task.attempts_since_redrive());
  json += '}';
  return json;
}

}  // namespace fila::cli
