// Declares each option of a task once. Its row names its field in each form that a task takes:
//
//   NewTask ──> TaskToAdd ──> ViewOptions ──> RowOptions ──> TaskDetails ──> Task
//   request     command       view            row            details         shown
//
// The frontend (requests/option_plan.h) and the queue (rows/enqueue_parser.h, rows/row_options.h) each walk the table
// for their steps. docs/internals/developing.md says how to add an option.
//
// An option that is 0 or empty is not set. A task's id, queue, payload, headers and request id are not options, and
// deliver_at is another way to give the delay.
#ifndef FILA_SERVER_COMMON_TASKS_TASK_OPTION_TABLE_H_
#define FILA_SERVER_COMMON_TASKS_TASK_OPTION_TABLE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "fila/storage/v1/enqueue.pb.h"
#include "fila/storage/v1/task.pb.h"
#include "fila/v1/admin.pb.h"
#include "fila/v1/queue.pb.h"
#include "server/common/features.h"
#include "server/common/tasks/message_field.h"
#include "server/common/tasks/task_options.h"

namespace fila::task_options {

using storage::v1::TaskDetails;
using storage::v1::TaskToAdd;
using v1::NewTask;
using v1::Task;

// Which values are allowed. The frontend has the limits and errors, because other requests share them.
enum class DurationCheck : uint8_t { kDelay, kTtl, kTimeLimit };
enum class NumberCheck : uint8_t { kPriority };
enum class TextCheck : uint8_t { kGroup, kSet, kReplaceKey, kTraceparent, kTracestate, kWebhookId };

// Another option that must be set too, and the reason of the error if it is not.
struct Needed {
  const char* name = nullptr;
  const std::string& (NewTask::*getter)() const = nullptr;
  std::string_view reason = {};
};

// `Public` is the type of its value in the API, `Stored` in commands and rows, and `Viewed` in a view.
template <typename Check, typename Public, typename Stored, typename Viewed>
struct Option {
  // Every option has these, except `needs` and `feature`.
  const char* name = nullptr;  // in the request, for errors
  MessageField<NewTask, Public> request;
  Check check = {};
  Needed needs = {};
  const Feature* feature = nullptr;  // if the last release lacks it
  MessageField<TaskToAdd, Stored> command;
  uint32_t command_number = 0;
  Viewed ViewOptions::*view = nullptr;

  // If the task's row keeps it as it was given, from this apply version on. Then it also reaches `details`, and stays
  // with a task that is redriven to another queue. Otherwise, the code that gives it its meaning stores what it needs.
  Stored RowOptions::*row = nullptr;
  uint32_t row_from_version = 0;

  // If reads show it. Only then can a rerun inherit it.
  MessageField<TaskDetails, Stored> details = {};
  MessageField<Task, Public> shown = {};
  bool in_rerun = false;
};

// A duration is stored in microseconds.
using DurationOption = Option<DurationCheck, google::protobuf::Duration, int64_t, int64_t>;
using NumberOption = Option<NumberCheck, uint32_t, uint32_t, uint32_t>;
using TextOption = Option<TextCheck, std::string, std::string, std::string_view>;

// In the order in which they are checked.
inline constexpr std::tuple kTable = {
    DurationOption{.name = "delay",
                   .request = {&NewTask::delay, &NewTask::mutable_delay},
                   .check = DurationCheck::kDelay,
                   .command = {&TaskToAdd::delay_us, &TaskToAdd::set_delay_us},
                   .command_number = TaskToAdd::kDelayUsFieldNumber,
                   .view = &ViewOptions::delay_us},
    NumberOption{.name = "priority",
                 .request = {&NewTask::priority, &NewTask::set_priority},
                 .check = NumberCheck::kPriority,
                 .command = {&TaskToAdd::priority, &TaskToAdd::set_priority},
                 .command_number = TaskToAdd::kPriorityFieldNumber,
                 .view = &ViewOptions::priority,
                 .details = {&TaskDetails::priority, &TaskDetails::set_priority},
                 .shown = {&Task::priority, &Task::set_priority},
                 .in_rerun = true},
    DurationOption{.name = "ttl",
                   .request = {&NewTask::ttl, &NewTask::mutable_ttl},
                   .check = DurationCheck::kTtl,
                   .command = {&TaskToAdd::ttl_us, &TaskToAdd::set_ttl_us},
                   .command_number = TaskToAdd::kTtlUsFieldNumber,
                   .view = &ViewOptions::ttl_us},
    TextOption{.name = "group",
               .request = {&NewTask::group, &NewTask::mutable_group},
               .check = TextCheck::kGroup,
               .command = {&TaskToAdd::group, &TaskToAdd::mutable_group},
               .command_number = TaskToAdd::kGroupFieldNumber,
               .view = &ViewOptions::group,
               .details = {&TaskDetails::group, &TaskDetails::mutable_group},
               .shown = {&Task::group, &Task::mutable_group},
               .in_rerun = true},
    DurationOption{.name = "time_limit",
                   .request = {&NewTask::time_limit, &NewTask::mutable_time_limit},
                   .check = DurationCheck::kTimeLimit,
                   .command = {&TaskToAdd::time_limit_us, &TaskToAdd::set_time_limit_us},
                   .command_number = TaskToAdd::kTimeLimitUsFieldNumber,
                   .view = &ViewOptions::time_limit_us,
                   .row = &RowOptions::time_limit_us,
                   .row_from_version = 5,
                   .details = {&TaskDetails::time_limit_us, &TaskDetails::set_time_limit_us},
                   .shown = {&Task::time_limit, &Task::mutable_time_limit},
                   .in_rerun = true},
    TextOption{.name = "set",
               .request = {&NewTask::set, &NewTask::mutable_set},
               .check = TextCheck::kSet,
               .command = {&TaskToAdd::set, &TaskToAdd::mutable_set},
               .command_number = TaskToAdd::kSetFieldNumber,
               .view = &ViewOptions::set,
               .details = {&TaskDetails::set, &TaskDetails::mutable_set},
               .shown = {&Task::set, &Task::mutable_set}},
    // A rerun has no key, or an old payload would replace a newer one.
    TextOption{.name = "replace_key",
               .request = {&NewTask::replace_key, &NewTask::mutable_replace_key},
               .check = TextCheck::kReplaceKey,
               .command = {&TaskToAdd::replace_key, &TaskToAdd::mutable_replace_key},
               .command_number = TaskToAdd::kReplaceKeyFieldNumber,
               .view = &ViewOptions::replace_key,
               .details = {&TaskDetails::replace_key, &TaskDetails::mutable_replace_key},
               .shown = {&Task::replace_key, &Task::mutable_replace_key}},
    DurationOption{.name = "max_delay",
                   .request = {&NewTask::max_delay, &NewTask::mutable_max_delay},
                   .check = DurationCheck::kDelay,
                   .needs = {"replace_key", &NewTask::replace_key, "MAX_DELAY_WITHOUT_REPLACE_KEY"},
                   .command = {&TaskToAdd::max_delay_us, &TaskToAdd::set_max_delay_us},
                   .command_number = TaskToAdd::kMaxDelayUsFieldNumber,
                   .view = &ViewOptions::max_delay_us},
    TextOption{.name = "traceparent",
               .request = {&NewTask::traceparent, &NewTask::mutable_traceparent},
               .check = TextCheck::kTraceparent,
               .command = {&TaskToAdd::traceparent, &TaskToAdd::mutable_traceparent},
               .command_number = TaskToAdd::kTraceparentFieldNumber,
               .view = &ViewOptions::traceparent},
    TextOption{.name = "tracestate",
               .request = {&NewTask::tracestate, &NewTask::mutable_tracestate},
               .check = TextCheck::kTracestate,
               .needs = {"traceparent", &NewTask::traceparent, "TRACESTATE_INVALID"},
               .command = {&TaskToAdd::tracestate, &TaskToAdd::mutable_tracestate},
               .command_number = TaskToAdd::kTracestateFieldNumber,
               .view = &ViewOptions::tracestate},
    TextOption{.name = "webhook_id",
               .request = {&NewTask::webhook_id, &NewTask::mutable_webhook_id},
               .check = TextCheck::kWebhookId,
               .feature = &kWebhookIds,
               .command = {&TaskToAdd::webhook_id, &TaskToAdd::mutable_webhook_id},
               .command_number = TaskToAdd::kWebhookIdFieldNumber,
               .view = &ViewOptions::webhook_id,
               .row = &RowOptions::webhook_id,
               .row_from_version = 10,
               .details = {&TaskDetails::webhook_id, &TaskDetails::mutable_webhook_id},
               .shown = {&Task::webhook_id, &Task::mutable_webhook_id}},
};

inline bool IsSet(int64_t number) { return number != 0; }
inline bool IsSet(std::string_view text) { return !text.empty(); }
inline bool IsSet(const google::protobuf::Duration& span) { return span.seconds() != 0 || span.nanos() != 0; }

// Calls `visit(option)` for each row, in order. All calls are inlined, so the compiler knows each row's accessors and
// reads the fields directly.
template <typename Visit>
[[gnu::flatten]] void ForEach(const Visit& visit) {
  std::apply([&visit](const auto&... option) { (visit(option), ...); }, kTable);
}

}  // namespace fila::task_options

#endif  // FILA_SERVER_COMMON_TASKS_TASK_OPTION_TABLE_H_
