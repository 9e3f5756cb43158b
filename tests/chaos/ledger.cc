#include "tests/chaos/ledger.h"

#include <algorithm>
#include <chrono>
#include <iostream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"

namespace fila::chaos {
namespace {

constexpr char kTaskPrefix[] = "t";
// One defect may break a promise thousands of times; only this many histories are printed.
constexpr uint64_t kShownMax = 5;

bool Finishes(const Call& call) {
  return call.kind == Kind::kAck && (call.answer == Answer::kDone || call.answer == Answer::kDoneBefore);
}

}  // namespace

absl::Time Now() { return absl::UnixEpoch() + absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch()); }

std::string TaskId(TaskNumber number) { return absl::StrCat(kTaskPrefix, number); }

std::optional<TaskNumber> NumberOf(const std::string& task_id) {
  absl::string_view digits = task_id;
  TaskNumber number = 0;
  if (absl::ConsumePrefix(&digits, kTaskPrefix) && absl::SimpleAtoi(digits, &number)) return number;
  return std::nullopt;
}

TaskNumber Ledger::NewTask() {
  const std::lock_guard lock(mutex_);
  forgotten_.push_back(false);
  return forgotten_.size() - 1;
}

void Ledger::Add(TaskNumber task, const Call& call) {
  const std::lock_guard lock(mutex_);
  Record(task, call);
}

void Ledger::Add(const std::string& task_id, const Call& call) {
  const std::lock_guard lock(mutex_);
  const std::optional<TaskNumber> task = NumberOf(task_id);
  if (task.has_value() && *task < forgotten_.size()) return Record(*task, call);
  Report({{"only enqueued tasks are delivered", "no client ever enqueued " + task_id}}, {call});
}

void Ledger::AddInOrder(const std::string& task_id) {
  const std::lock_guard lock(mutex_);
  const std::optional<TaskNumber> task = NumberOf(task_id);
  const std::optional<TaskNumber> last = std::exchange(last_in_order_, task);
  if (!task.has_value() || !last.has_value() || *task > *last) return;
  Report({{"tasks are delivered in the order of their enqueues", absl::StrCat(task_id, " came after ", TaskId(*last))}},
         {});
}

void Ledger::AddRestart(absl::Time time) {
  const std::lock_guard lock(mutex_);
  restarts_.push_back(time);
}

void Ledger::Report(const Violation& violation) {
  const std::lock_guard lock(mutex_);
  Report({violation}, {});
}

void Ledger::Record(TaskNumber task, const Call& call) {
  ++answers_[Gist(call)];
  if (forgotten_[task]) {
    if (call.kind != Kind::kDequeue) return;
    return Report({{"a finished task stays finished", TaskId(task) + " was delivered long after its ack"}}, {call});
  }
  stories_[task].push_back(call);
  if (Finishes(call)) finished_.emplace_back(call.end, task);
  ForgetFinished(call.end - kRemembered);
}

void Ledger::ForgetFinished(absl::Time before) {
  while (!finished_.empty() && finished_.front().first < before) {
    const TaskNumber task = finished_.front().second;
    finished_.pop_front();
    if (forgotten_[task]) continue;  // acknowledged more than once
    Check(task, Drain::kNotDone);
    stories_.erase(task);
    forgotten_[task] = true;
  }
}

void Ledger::Close(Drain drain) {
  const std::lock_guard lock(mutex_);
  for (const auto& [task, story] : stories_) Check(task, drain);
  stories_.clear();
}

void Ledger::Check(TaskNumber task, Drain drain) {
  std::vector<Call>& story = stories_.at(task);
  std::sort(story.begin(), story.end(), [](const Call& a, const Call& b) { return a.start < b.start; });
  std::vector<Violation> violations = FindViolations(story, restarts_, drain);
  for (Violation& violation : violations) violation.what = absl::StrCat(TaskId(task), ": ", violation.what);
  if (!violations.empty()) Report(violations, story);
}

void Ledger::Report(const std::vector<Violation>& violations, const std::vector<Call>& calls) {
  bool shown = false;
  for (const Violation& violation : violations) shown = ++broken_[violation.promise] <= kShownMax || shown;
  if (!shown) return;
  std::string text;
  for (const Violation& violation : violations) {
    absl::StrAppend(&text, "BROKEN: ", violation.promise, "\n  ", violation.what, "\n");
  }
  const absl::Duration to_wall_clock = absl::Now() - Now();
  for (Call call : calls) {
    call.start += to_wall_clock;
    call.end += to_wall_clock;
    absl::StrAppend(&text, "    ", Describe(call), "\n");
  }
  std::cout << text << std::endl;
}

std::map<std::string, uint64_t> Ledger::broken() const {
  const std::lock_guard lock(mutex_);
  return broken_;
}

std::string Ledger::Summary() const {
  const std::lock_guard lock(mutex_);
  std::string summary = absl::StrCat(forgotten_.size(), " tasks\n");
  for (const auto& [answer, times] : answers_) absl::StrAppendFormat(&summary, "  %-30s %8d\n", answer, times);
  return summary;
}

}  // namespace fila::chaos
