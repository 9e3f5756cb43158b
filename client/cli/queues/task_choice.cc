#include "client/cli/queues/task_choice.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "common/proto/proto_time.h"
#include "common/text/values.h"
#include "common/time/time_text.h"

namespace fila::cli {
namespace {

bool IsEndedState(const std::string& state) { return state == "done" || state == "acked" || state == "cancelled"; }

bool ChoosesOnly(const TasksSettings& settings, const std::string& state) {
  return !settings.states.empty() && std::ranges::count(settings.states, state) == std::ssize(settings.states);
}

bool HasSpanOfFailures(const TasksSettings& settings) {
  return !ChoosesEnded(settings) && (settings.since.given() || settings.until.given());
}

std::string TakePastTime(const std::string& text, PastTime& to) {
  to.text = text;
  if (const absl::StatusOr<absl::Duration> ago = ParseDuration(text); ago.ok()) {
    to.moment = absl::Now() - *ago;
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

uint64_t ListLimit(std::optional<uint64_t> given, Format format, uint64_t of_json) {
  constexpr uint64_t kOfTable = 100;
  return given.value_or(format == Format::kJson ? of_json : kOfTable);
}

int ExitOfCutList(std::optional<uint64_t> given, Format format) {
  return format == Format::kJson && !given.has_value() ? kExitFailed : kExitDone;
}

v1::TaskFilter FilterOf(const TasksSettings& settings) {
  v1::TaskFilter filter;
  for (const std::string& name : settings.states) {
    v1::TaskState state = v1::TASK_STATE_UNSPECIFIED;
    std::ignore = v1::TaskState_Parse("TASK_STATE_" + absl::AsciiStrToUpper(name == "done" ? "acked" : name), &state);
    if (std::ranges::count(filter.states(), state) == 0) filter.add_states(state);
  }
  for (const auto& [name, value] : settings.headers) (*filter.mutable_headers())[name] = value;
  filter.set_worker_id(settings.worker_id);
  if (settings.priority.has_value()) filter.set_priority(*settings.priority);
  filter.set_group(settings.group);
  // Only in the history do ages count from a task's end. They are better there, as they need no right clock here.
  const auto is_age = [&](const PastTime& time) { return ChoosesEnded(settings) && time.ago > absl::ZeroDuration(); };
  const absl::Duration min_age =
      is_age(settings.until) ? std::max(settings.min_age, settings.until.ago) : settings.min_age;
  if (min_age > absl::ZeroDuration()) *filter.mutable_min_age() = ToProto(min_age);
  if (is_age(settings.since)) *filter.mutable_max_age() = ToProto(settings.since.ago);
  if (settings.since.moment && !is_age(settings.since)) *filter.mutable_ended_from() = ToProto(*settings.since.moment);
  if (settings.until.moment && !is_age(settings.until))
    *filter.mutable_ended_before() = ToProto(*settings.until.moment);
  filter.set_history_number(settings.history_number);
  filter.set_cause(settings.cause);
  if (settings.cause.empty() || ChoosesOnly(settings, "retrying")) return filter;
  filter.clear_states();
  filter.add_states(v1::TASK_STATE_DEAD);
  return filter;
}

bool SaysWhichTasks(const TasksSettings& settings) {
  return settings.all || !settings.task_ids.empty() || FilterOf(settings).ByteSizeLong() > 0;
}

bool ChoosesEnded(const TasksSettings& settings) {
  return settings.in_history || std::ranges::any_of(settings.states, IsEndedState);
}

std::string SpanProblem(const TasksSettings& settings) {
  const bool backwards = settings.until.given() && settings.until.moment < settings.since.moment;
  return backwards && HasSpanOfFailures(settings) ? "--until: is before --since" : "";
}

std::string ChoiceOfTasksProblem(const TasksSettings& settings) {
  if (std::string problem = SpanProblem(settings); !problem.empty()) return problem;
  if (ChoosesEnded(settings) && !std::ranges::all_of(settings.states, IsEndedState)) {
    return "--state: done and cancelled tasks are in the history, so they can't be listed together with others";
  }
  if (ChoosesOnly(settings, "retrying") || ChoosesOnly(settings, "dead")) return "";
  if (std::ranges::count(settings.states, "retrying") > 0) return "--retrying: can't be combined with another --state";
  if (!settings.cause.empty()) return settings.states.empty() ? "" : "--cause: only dead letters and retries have one";
  if (!HasSpanOfFailures(settings)) return "";
  return "--since: and --until are about when a task failed or ended; add --retrying, or --state dead, done or "
         "cancelled";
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

void DeclareRetries(Command command, TasksSettings& to) {
  command.OnFlag("--retrying", "only tasks that have failed and are being retried",
                 [&to] { to.states.emplace_back("retrying"); });
  command.Text("--cause", to.cause,
               "only tasks with this cause, from fila failure list: retries with --retrying or in task run, otherwise "
               "dead letters",
               NameProblem);
}

void DeclareSpan(Command command, TasksSettings& to, const std::string& verb) {
  command.Check([&to](const Console&) { return SpanProblem(to); });
  command.Value("--since",
                "only tasks that " + verb + " since then: 2h for two hours ago, or a time, as 2026-12-24 18:30",
                [&to](const std::string& text) { return TakePastTime(text, to.since); });
  command.Value("--until", "only tasks that " + verb + " before then; as --since",
                [&to](const std::string& text) { return TakePastTime(text, to.until); });
}

}  // namespace fila::cli
