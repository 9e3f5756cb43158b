#include "server/health/findings.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "server/health/words.h"

namespace fila::health {
namespace {

struct Wording {
  Trouble trouble;
  const char* kind;
  v1::HealthLevel level;
  const char* title;  // @: the queues; #: the tasks of all of them, counted as `noun`
  const char* advice;
  const char* command;  // @: the worst queue. If that names a group, --group follows
  const char* noun = "task";
};

constexpr Wording kWordings[] = {
    {Trouble::kFailing, "failing", v1::HEALTH_LEVEL_CRITICAL, "Tasks are failing in @", "", "failure list"},
    {Trouble::kRefusing, "refusing", v1::HEALTH_LEVEL_CRITICAL, "New tasks are refused by @",
     "The queue was full. Add workers, remove its dead letters, or raise its limit.", "queue stats @"},
    {Trouble::kPartlyRefusing, "partly_refusing", v1::HEALTH_LEVEL_WARNING, "Some new tasks are refused by @",
     "They arrive faster than workers make room. Add workers, or raise the queue's limit.", "queue stats @"},
    {Trouble::kPausedRefusing, "paused_refusing", v1::HEALTH_LEVEL_WARNING, "A pause refuses new tasks in @",
     "Resume the queue, or stop its producers.", "queue resume @ --enqueues"},
    {Trouble::kExpiring, "expiring", v1::HEALTH_LEVEL_WARNING, "Tasks expire in @", "Add workers, or raise the ttl.",
     "queue stats @"},
    {Trouble::kNoWorker, "no_worker", v1::HEALTH_LEVEL_WARNING, "No worker takes tasks from @", "", "worker list"},
    {Trouble::kStalled, "stalled", v1::HEALTH_LEVEL_WARNING, "Nobody works on @", "Check whether its workers hang.",
     "worker list"},
    {Trouble::kSlow, "slow", v1::HEALTH_LEVEL_WARNING, "Workers can't keep up with @", "Add workers.", "queue stats @"},
    {Trouble::kScheduleStuck, "schedule_stuck", v1::HEALTH_LEVEL_WARNING, "A schedule adds no tasks to @", "",
     "schedule list"},
    {Trouble::kGroupFailing, "group_failing", v1::HEALTH_LEVEL_WARNING, "Many tasks of one group have failed in @", "",
     "failure list"},
    {Trouble::kFewFailing, "few_failing", v1::HEALTH_LEVEL_WARNING, "A task keeps failing in @", "", "failure list"},
    {Trouble::kDead, "dead", v1::HEALTH_LEVEL_WARNING, "# in @", "Fix the cause, then redrive.", "failure list",
     "dead letter"},
    {Trouble::kFewDead, "few_dead", v1::HEALTH_LEVEL_NOTE, "# in @", "", "failure list", "dead letter"},
    {Trouble::kRetrying, "retrying", v1::HEALTH_LEVEL_NOTE, "# to retry in @",
     "If the cause is fixed, you can run the retries now.", "task run --queue @ --retrying"},
    {Trouble::kGroupFull, "group_full", v1::HEALTH_LEVEL_NOTE, "A group is full, or nearly, in @",
     "At its limit, it refuses new tasks. Other groups go on.", "group list @"},
    {Trouble::kLimited, "limited", v1::HEALTH_LEVEL_NOTE, "A limit or pause holds back tasks in @", "", ""},
    {Trouble::kHeldBack, "held_back", v1::HEALTH_LEVEL_NOTE, "Held back: @", "", ""},
    {Trouble::kPaused, "paused", v1::HEALTH_LEVEL_NOTE, "Paused: @", "", ""},
};

v1::AffectedQueue AsShown(v1::AffectedQueue queue, const ShowsGroups& shows_groups) {
  if (queue.group().empty() || shows_groups == nullptr || shows_groups(queue.queue())) return queue;
  queue.set_text(absl::StrReplaceAll(queue.text(), {{"The " + GroupNamed(queue.group()), "One group"}}));
  queue.clear_group();
  return queue;
}

v1::HealthProblem Summarize(const Wording& wording, const std::vector<v1::AffectedQueue>& queues, size_t queues_max,
                            const ShowsGroups& shows_groups) {
  std::vector<const v1::AffectedQueue*> ranked;
  uint64_t tasks = 0;
  for (const v1::AffectedQueue& queue : queues) {
    ranked.push_back(&queue);
    tasks += queue.tasks();
  }
  std::ranges::stable_sort(ranked, std::greater(), &v1::AffectedQueue::tasks);
  const v1::AffectedQueue first = AsShown(*ranked.front(), shows_groups);
  const std::string& worst = first.queue();
  const size_t others = queues.size() - 1;
  const std::string& group = first.group();
  const char* const part = absl::StrContains(wording.title, '#') ? "mostly " : "";  // the number is not the group's
  std::string where = group.empty() ? worst : absl::StrCat(worst, " (", part, GroupNamed(group), ")");
  if (others > 0) absl::StrAppend(&where, " and ", Counted(others, "more queue"));

  v1::HealthProblem problem;
  problem.set_kind(wording.kind);
  problem.set_level(wording.level);
  problem.set_title(absl::StrReplaceAll(wording.title, {{"@", where}, {"#", Counted(tasks, wording.noun)}}));
  problem.set_text(absl::StrCat(others == 0 ? "" : absl::StrCat("In ", worst, ": "), first.text(),
                                *wording.advice == '\0' ? "" : " ", wording.advice));
  const std::string argument = worst.starts_with('-') ? "--queue=" + worst : worst;
  for (const absl::string_view word : absl::StrSplit(wording.command, ' ', absl::SkipEmpty())) {
    if (word == "--queue" && argument != worst) continue;
    problem.add_command(word == "@" ? argument : std::string(word));
  }
  if (group.starts_with('-')) {
    problem.add_command("--group=" + group);
  } else if (!group.empty()) {
    problem.add_command("--group");
    problem.add_command(group);
  }
  problem.set_total_queues(static_cast<uint32_t>(queues.size()));
  for (size_t i = 0; i < std::min(queues_max, ranked.size()); ++i)
    *problem.add_queues() = AsShown(*ranked[i], shows_groups);
  return problem;
}

}  // namespace

std::vector<std::string> QueueProblemKinds() {
  std::vector<std::string> kinds;
  for (const Wording& wording : kWordings) kinds.emplace_back(wording.kind);
  return kinds;
}

void Findings::Judge(const QueueFacts& queue) {
  ++queues;
  if (!queue.stats.retrying.has_value() && queue.stats.delayed > 0) uncounted = true;
  for (Finding& finding : JudgeQueue(queue)) Add(queue.stats.queue, std::move(finding));
}

void Findings::Add(const std::string& queue, Finding finding) {
  v1::AffectedQueue& affected = found_[finding.trouble].emplace_back();
  affected.set_queue(queue);
  affected.set_tasks(finding.tasks);
  affected.set_text(std::move(finding.text));
  affected.set_group(std::move(finding.group));
}

std::vector<v1::HealthProblem> Findings::Problems(size_t queues_max, const ShowsGroups& shows_groups) const {
  std::vector<v1::HealthProblem> problems;
  for (const Wording& wording : kWordings) {
    const auto affected = found_.find(wording.trouble);
    if (affected != found_.end()) problems.push_back(Summarize(wording, affected->second, queues_max, shows_groups));
  }
  return problems;
}

}  // namespace fila::health
