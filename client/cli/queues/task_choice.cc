#include "client/cli/queues/task_choice.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/time/clock.h"
#include "client/failure.h"
#include "common/proto_time.h"
#include "common/time_text.h"
#include "common/values.h"

namespace fila::cli {
namespace {

bool IsEndedState(const std::string& state) { return state == "done" || state == "acked" || state == "cancelled"; }

std::string TakePastTime(const std::string& text, PastTime& to) {
  if (const absl::StatusOr<absl::Duration> ago = ParseDuration(text); ago.ok()) {
    return Store(text, DurationIn(text, absl::Milliseconds(1), 10 * kScheduleMax), to.ago);
  }
  // Without a date, this finds the next such time after the one that it is given.
  const absl::Time day_ago = absl::Now() - absl::Hours(24);
  absl::StatusOr<absl::Time> moment = ParseMoment(text, day_ago);
  if (!moment.ok()) moment = ParseMoment(text + " 00:00", day_ago);
  if (!moment.ok() || *moment <= absl::UnixEpoch()) {
    return Quoted(text) + " is neither a time, as 2026-12-24 18:30, nor how long ago, as 2h";
  }
  to.moment = *moment;
  return "";
}

}  // namespace

v1::TaskFilter FilterOf(const TasksSettings& settings) {
  v1::TaskFilter filter;
  for (const std::string& name : settings.states) {
    v1::TaskState state = v1::TASK_STATE_UNSPECIFIED;
    std::ignore = v1::TaskState_Parse("TASK_STATE_" + absl::AsciiStrToUpper(name == "done" ? "acked" : name), &state);
    filter.add_states(state);
  }
  for (const auto& [name, value] : settings.headers) (*filter.mutable_headers())[name] = value;
  filter.set_worker_id(settings.worker_id);
  if (settings.priority.has_value()) filter.set_priority(*settings.priority);
  filter.set_group(settings.group);
  const absl::Duration min_age = std::max(settings.min_age, settings.until.ago);
  if (min_age > absl::ZeroDuration()) *filter.mutable_min_age() = ToProto(min_age);
  if (settings.since.ago > absl::ZeroDuration()) *filter.mutable_max_age() = ToProto(settings.since.ago);
  if (settings.since.moment.has_value()) *filter.mutable_ended_from() = ToProto(*settings.since.moment);
  if (settings.until.moment.has_value()) *filter.mutable_ended_before() = ToProto(*settings.until.moment);
  filter.set_history_number(settings.history_number);
  if (settings.cause.empty()) return filter;
  filter.set_cause(settings.cause);
  filter.clear_states();
  filter.add_states(v1::TASK_STATE_DEAD_OF_CAUSE);
  return filter;
}

bool SaysWhichTasks(const TasksSettings& settings) {
  return settings.all || !settings.task_ids.empty() || FilterOf(settings).ByteSizeLong() > 0;
}

bool ChoosesEnded(const TasksSettings& settings) { return std::ranges::any_of(settings.states, IsEndedState); }

std::string ChoiceOfTasksProblem(const TasksSettings& settings, bool ended) {
  if (ended && !std::ranges::all_of(settings.states, IsEndedState)) {
    return "--state: done and cancelled tasks are in the history, so they can't be listed together with others";
  }
  if (!ended && (settings.since.given() || settings.until.given())) {
    return "--since: and --until are about when a task ended; add --state done or --state cancelled";
  }
  const bool others = std::ranges::any_of(settings.states, [](const std::string& state) { return state != "dead"; });
  return !settings.cause.empty() && others ? "--cause: only dead letters have one, so leave --state out" : "";
}

absl::Status WithUpgradeHint(const absl::Status& status) {
  const std::string reason = client::ReasonOf(status);
  if (!absl::IsUnimplemented(status) && reason != "STATE_NOT_LISTED" && reason != "STATES_NOT_ALLOWED") return status;
  return absl::FailedPreconditionError("causes and the history need version 0.4.0 on the node; nothing was done");
}

void DeclareFilter(Command command, TasksSettings& to) {
  command.Headers(to.headers, "only tasks with this header; can be repeated");
  command.Number("--priority", to.priority, "only tasks with this priority", 0, 9);
  command.Text("--group", to.group, "only tasks of this group", NameProblem);
  command.Duration("--older-than", to.min_age, "only tasks that have been in the queue for this long",
                   absl::ZeroDuration(), absl::InfiniteDuration());
}

void DeclareCause(Command command, TasksSettings& to) {
  command.Text("--cause", to.cause, "only the dead letters with this cause, from fila dlq causes", NameProblem);
}

void DeclareEndTimes(Command command, TasksSettings& to) {
  command.Value("--since", "only tasks that ended since then: 2h for two hours ago, or a time, as 2026-12-24 18:30",
                [&to](const std::string& text) { return TakePastTime(text, to.since); });
  command.Value("--until", "only tasks that ended before then; as --since",
                [&to](const std::string& text) { return TakePastTime(text, to.until); });
}

}  // namespace fila::cli
