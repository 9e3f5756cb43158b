#include "client/cli/queues/saved_task.h"

#include <algorithm>
#include <cmath>
#include <optional>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "client/cli/post/webhook.h"
#include "common/proto/proto_time.h"
#include "common/text/names.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr char kCutListKey[] = "incomplete";

// The fields of one object. A null counts as absent. `status` keeps the first mistake.
struct Fields {
  void Require(bool holds, const char* name, const char* what) const {
    if (!holds) status.Update(absl::InvalidArgumentError(absl::StrCat("\"", name, "\" must be ", what)));
  }

  const nlohmann::json* Find(const char* name) const {
    const auto found = object.find(name);
    return found == object.end() || found->is_null() ? nullptr : &*found;
  }

  std::string Text(const char* name) const {
    const nlohmann::json* value = Find(name);
    if (value != nullptr && value->is_string()) return value->get<std::string>();
    Require(value == nullptr, name, "a string");
    return "";
  }

  bool IsPositive(const char* name) const {
    const nlohmann::json* value = Find(name);
    Require(value == nullptr || value->is_number(), name, "a number");
    return value != nullptr && value->is_number() && *value > 0;
  }

  std::optional<absl::Time> Time(const char* name) const {
    if (Find(name) == nullptr) return std::nullopt;
    absl::Time time;
    const std::string text = absl::StrReplaceAll(Text(name), {{" ", "T"}});
    Require(absl::ParseTime(absl::RFC3339_full, text, &time, nullptr), name, "a time such as 2026-12-24T18:30:00Z");
    return time;
  }

  const nlohmann::json& object;
  absl::Status& status;
};

void ReadContent(const Fields& fields, v1::NewTask& task) {
  task.set_payload(fields.Text("payload"));
  if (fields.Find("payload_base64") != nullptr) {
    fields.Require(fields.Find("payload") == nullptr, "payload", "left out if there is a \"payload_base64\"");
    fields.Require(absl::Base64Unescape(fields.Text("payload_base64"), task.mutable_payload()), "payload_base64",
                   "base64");
  }
  task.set_traceparent(fields.Text("traceparent"));
  task.set_tracestate(fields.Text("tracestate"));
  const nlohmann::json* headers = fields.Find("headers");
  if (headers == nullptr) return;
  for (const auto& [name, value] : headers->items()) {
    fields.Require(headers->is_object() && value.is_string(), "headers", "an object whose values are strings");
    if (value.is_string()) (*task.mutable_headers())[name] = value.get<std::string>();
  }
}

void ReadWaits(const Fields& fields, SavedTask& saved) {
  bool has_delay = false;  // a slow redrive gives one to a task that has attempts
  bool has_pause = false;
  bool behind_key = false;
  if (const nlohmann::json* waits = fields.Find("waits_for"); waits != nullptr && waits->is_array()) {
    for (const nlohmann::json& object : *waits) {
      const Fields wait{.object = object, .status = fields.status};
      // A kind that was newer than the `fila` that saved it is a number.
      const auto is = [kind = wait.Find("kind")](v1::WaitKind wanted) {
        return kind != nullptr && *kind == v1::WaitKind_Name(wanted);
      };
      if (is(v1::WAIT_KIND_DELAY)) has_delay = true;
      if (is(v1::WAIT_KIND_RETRY) || is(v1::WAIT_KIND_SNOOZE)) has_pause = true;
      if (is(v1::WAIT_KIND_KEY)) behind_key = true;
      if (is(v1::WAIT_KIND_GROUP_ORDER)) saved.in_fifo_group = true;
      if (is(v1::WAIT_KIND_GROUP_SNOOZE)) saved.group_due = wait.Time("until").value_or(saved.group_due);
    }
  }
  // Its due time is then only the end of another task's lease.
  if (behind_key && !has_delay && !has_pause) saved.due = absl::InfinitePast();
  const bool snoozed = fields.IsPositive("snoozes");
  const nlohmann::json* retrying = fields.Find("retrying");  // older files lack it
  saved.begun = saved.state == v1::TASK_STATE_LEASED ||
                (saved.state == v1::TASK_STATE_DELAYED && !has_delay && (snoozed || fields.IsPositive("attempt"))) ||
                (saved.state == v1::TASK_STATE_READY && (snoozed || (retrying != nullptr && *retrying == true)));
}

void ReadTimes(const Fields& fields, SavedTask& saved) {
  saved.enqueued = fields.Time("enqueue_time").value_or(saved.enqueued);
  // For a leased task, this is the end of its lease.
  if (const auto due = fields.Time("due_time"); due.has_value() && saved.state != v1::TASK_STATE_LEASED) {
    saved.due = *due;
  }
  // For a dead letter, this is the end of its retention.
  if (const auto expires = fields.Time("expire_time"); expires.has_value() && saved.state != v1::TASK_STATE_DEAD) {
    saved.expires = *expires;
  }
  if (fields.Find("time_limit") == nullptr) return;
  absl::Duration limit;
  fields.Require(absl::ParseDuration(fields.Text("time_limit"), &limit), "time_limit", "a duration such as 90s");
  *saved.task.mutable_time_limit() = ToProto(limit);
}

void ReadDetails(const Fields& fields, SavedTask& saved) {
  saved.queue = fields.Text("queue");
  fields.Require(IsQueueName(saved.queue), "queue", "the name of a queue");
  saved.task.set_task_id(fields.Text("task_id"));
  fields.Require(!saved.task.task_id().empty(), "task_id", "given, or a repeat would add the task again");
  fields.Require(v1::TaskState_Parse(fields.Text("state"), &saved.state) && saved.state >= v1::TASK_STATE_READY &&
                     saved.state <= v1::TASK_STATE_CANCELLED,
                 "state", "a state such as TASK_STATE_READY");
  if (const nlohmann::json* priority = fields.Find("priority")) {
    const double number = priority->is_number() ? priority->get<double>() : -1;
    const bool valid = number >= 0 && number <= 9 && number == std::floor(number);
    fields.Require(valid, "priority", "a whole number from 0 to 9");
    if (valid) saved.task.set_priority(priority->get<uint32_t>());
  }
  saved.task.set_group(fields.Text("group"));
  saved.task.set_set(fields.Text("set"));
  saved.task.set_replace_key(fields.Text("replace_key"));
  ReadTimes(fields, saved);
  ReadWaits(fields, saved);
  saved.task.set_webhook_id(fields.Text("webhook_id"));
  // The import changes the enqueue time, and perhaps the queue, so the id that follows from them must be kept.
  if (saved.task.webhook_id().empty() && saved.enqueued != absl::InfinitePast()) {
    saved.task.set_webhook_id(DerivedWebhookId(saved.queue, saved.task.task_id(), ToProto(saved.enqueued)));
  }
}

absl::Status WrongListing(const char* why) {
  return absl::InvalidArgumentError(absl::StrCat(why, "; save tasks with fila task list --json --payload"));
}

}  // namespace

std::string CutListLine() { return nlohmann::json{{kCutListKey, "fila task list failed here"}}.dump(); }

absl::StatusOr<SavedTask> ReadSavedTask(const nlohmann::json& object) {
  absl::Status status;
  const Fields outer{.object = object, .status = status};
  if (outer.Find(kCutListKey) != nullptr) {
    return absl::InvalidArgumentError("the listing failed here, so the input lacks tasks; save them again");
  }
  if (outer.Find("payload") == nullptr && outer.Find("payload_base64") == nullptr) {
    return WrongListing("there is no \"payload\"");
  }
  const nlohmann::json* task = outer.Find("task");
  if (task == nullptr || !task->is_object()) return WrongListing("there is no object \"task\"");
  const Fields inner{.object = *task, .status = status};
  // The HTTP API has the same names, but its payloads are in base64, or empty if nobody asked for them.
  if (const nlohmann::json* number = inner.Find("history_number"); number != nullptr && number->is_string()) {
    return WrongListing("this has numbers in quotes, like an answer of the HTTP API");
  }
  SavedTask saved;
  ReadDetails(inner, saved);
  ReadContent(outer, saved.task);
  if (!status.ok()) return status;
  return saved;
}

bool IsFollowUp(const SavedTask& saved) {
  const auto set = saved.task.headers().find("fila-set");
  return set != saved.task.headers().end() && saved.task.task_id().starts_with(absl::StrCat("set:", set->second, ":"));
}

bool IsSameTask(const SavedTask& saved, const v1::GetTaskResponse& found) {
  const auto& headers = saved.task.headers();
  // Nothing will do the work of a cancelled one, unless it was replaced.
  if (found.task().state() == v1::TASK_STATE_CANCELLED && found.task().replaced_by().empty()) return false;
  // A task that has ended has lost its content. For a set's follow-up, the queue can't compare it either.
  if (found.task().state() == v1::TASK_STATE_ACKED || found.task().state() == v1::TASK_STATE_CANCELLED) {
    return IsFollowUp(saved) && saved.enqueued == FromProto(found.task().enqueue_time());
  }
  const auto is_saved = [&headers](const auto& header) {
    return headers.contains(header.first) && headers.at(header.first) == header.second;
  };
  return found.payload() == saved.task.payload() && found.headers().size() == headers.size() &&
         std::all_of(found.headers().begin(), found.headers().end(), is_saved);
}

}  // namespace fila::cli
