#include "server/node/reads/queue_survey.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/cord.h"
#include "server/common/logged_view.h"
#include "server/health/schedule_rules.h"
#include "server/metrics/queue_choice.h"
#include "server/node/base/clock.h"

namespace fila::node {
namespace {

// A read blocks the apply thread, so it returns only this many queues or schedules.
constexpr uint32_t kItemsPerReadMax = 100;
constexpr int kSchedulePagesMax = 100;
constexpr int kLookupsMax = 100;  // of each kind, in one survey
// Queues with fewer failed tasks have their own lookups, so that they can't use up those of the others.
constexpr uint64_t kManyFailedMin = 100;
constexpr absl::Duration kFindingsShared = absl::Seconds(2);

// The further reads that a few queues and schedules need. Beyond kLookupsMax, the rules do without.
class SurveyLookups {
 public:
  explicit SurveyLookups(StoreReads* reads) : reads_(*reads) {}

  uint32_t FailuresOfARetry(const std::string& queue) {
    if (++retries_ > kLookupsMax) return 0;
    storage::v1::TaskQuery query;
    query.set_retrying(true);
    const std::optional<storage::v1::TaskDetails> task = First(queue, std::move(query));
    return task.has_value() ? task->attempt() - (task->state() == storage::v1::TASK_STATE_LEASED ? 1 : 0) : 0;
  }

  std::optional<storage::v1::TaskDetails> OldestTask(const std::string& queue) {
    if (++oldest_ > kLookupsMax) return std::nullopt;
    absl::StatusOr<api::QueueStatsPage> page = reads_.GetQueue(queue);
    if (!page.ok()) return std::nullopt;
    return std::move(page->oldest);
  }

  FailingGroup FailingGroupOf(const api::QueueStats& queue) {
    int& searches = queue.retrying.value_or(0) + queue.dead >= kManyFailedMin ? of_many_failed_ : of_few_failed_;
    return SearchGroups(&StoreReads::FindFailingGroup, queue.queue, &searches);
  }

  FullGroup FullGroupOf(const std::string& queue) { return SearchGroups(&StoreReads::FindFullGroup, queue, &of_full_); }

  // In a paused queue, that is on purpose and does not count.
  bool IsOpen(const std::string& queue, const std::string& task_id) {
    if (++runs_ > kLookupsMax) return false;
    const absl::StatusOr<api::QueueStatsPage> page = reads_.GetQueue(queue);
    if (!page.ok() || page->queues.front().settings.deliveries_paused()) return false;
    storage::v1::TaskQuery query;
    query.add_task_ids(task_id);
    const std::optional<storage::v1::TaskDetails> task = First(queue, std::move(query));
    return task.has_value() && task->state() != storage::v1::TASK_STATE_DEAD;
  }

 private:
  // A queue without groups takes no search, so it does not count.
  template <typename Group>
  Group SearchGroups(absl::StatusOr<std::optional<Group>> (StoreReads::*search)(const std::string&),
                     const std::string& queue, int* searches) {
    if (*searches == kLookupsMax) return {};
    std::optional<Group> group = (reads_.*search)(queue).value_or(Group());
    if (group.has_value()) ++*searches;
    return std::move(group).value_or(Group());
  }

  std::optional<storage::v1::TaskDetails> First(const std::string& queue, storage::v1::TaskQuery query) {
    query.set_queue(queue);
    query.set_max_tasks(1);
    const absl::StatusOr<storage::v1::TaskPage> page = reads_.ListTasks(std::move(query));
    if (!page.ok() || page->tasks().empty()) return std::nullopt;
    return page->tasks(0);
  }

  StoreReads& reads_;
  int retries_ = 0;
  int oldest_ = 0;
  int runs_ = 0;
  int of_many_failed_ = 0;
  int of_few_failed_ = 0;
  int of_full_ = 0;
};

void JudgeSchedules(StoreReads& reads, SurveyLookups& lookups, absl::Time wall_time, health::Findings* findings) {
  std::map<std::string, health::Finding> stuck;  // by queue
  std::string from;
  int pages = 0;
  do {
    const absl::StatusOr<storage::v1::SchedulePage> page = reads.ListSchedules(from, kItemsPerReadMax);
    if (!page.ok()) {
      findings->unreadable = true;
      break;
    }
    for (const storage::v1::ScheduleState& state : page->schedules()) {
      ++findings->schedules;
      const std::string& queue = state.schedule().enqueue().queue();
      const std::string why =
          health::WhyStuck(state, wall_time, [&] { return lookups.IsOpen(queue, state.last_task_id()); });
      if (why.empty()) continue;
      ++stuck.try_emplace(queue, health::Finding{health::Trouble::kScheduleStuck, 0, why}).first->second.tasks;
    }
    from = page->next();
  } while (!from.empty() && ++pages < kSchedulePagesMax);
  if (!from.empty()) findings->cut_short = true;
  for (auto& [queue, finding] : stuck) findings->Add(queue, std::move(finding));
}

metrics::QueueReading ToQueueReading(const api::QueueStats& queue, std::optional<uint32_t> workers,
                                     const TaskTotals& totals) {
  return {.queue = queue.queue,
          .ready = queue.ready,
          .leased = queue.leased,
          .delayed = queue.delayed,
          .dead = queue.dead,
          .demand = queue.demand,
          .oldest_age = queue.longest_wait,
          .temporary = queue.settings.temporary(),
          .workers = workers,
          .number = queue.number,
          .bytes = queue.bytes,
          .kept_bytes = queue.kept_bytes,
          .retrying = queue.retrying,
          .totals = totals};
}

}  // namespace

QueueSurvey::QueueSurvey(StoreReads* reads, std::function<absl::Time()> cluster_time, std::function<bool()> ready)
    : reads_(*reads), cluster_time_(std::move(cluster_time)), ready_(std::move(ready)), started_at_(MonotonicNow()) {}

void QueueSurvey::Count(const queue::Hints& hints, absl::Time time) {
  times_.Add(hints.times);
  activities_.Add(hints.events, hints.times, time);
  for (const queue::ReadyCount& count : hints.ready) {
    const absl::Time next = count.next_us == 0 ? absl::InfiniteFuture() : absl::FromUnixMicros(count.next_us);
    uptakes_.Add(count.queue, {.tasks = count.ready, .backlog = count.backlog, .next = next}, time);
  }
}

void QueueSurvey::OnStateReplaced() {
  activities_.ForgetTrends();
  uptakes_.Forget();
}

metrics::QueuesReading QueueSurvey::Read(const metrics::WorkersOf& workers_of) {
  health::Findings findings;
  metrics::QueuesReading reading = Walk(workers_of, workers_of && ready_() ? &findings : nullptr);
  reading.judged_in_part = findings.cut_short || findings.unreadable;
  for (const std::string& kind : health::QueueProblemKinds()) reading.problems[kind] = {};
  for (const v1::HealthProblem& problem : findings.Problems(metrics::kTroubledShownMax)) {
    metrics::ProblemReading& shown = reading.problems[problem.kind()];
    shown.queues = problem.total_queues();
    for (const v1::AffectedQueue& queue : problem.queues()) shown.worst.emplace_back(queue.queue(), queue.tasks());
  }
  return reading;
}

std::shared_ptr<const health::Findings> QueueSurvey::Judge(const metrics::WorkersOf& workers_of) {
  if (!ready_()) return nullptr;
  const std::lock_guard lock(judging_);
  if (MonotonicNow() < shared_until_) return findings_;
  auto findings = std::make_shared<health::Findings>();
  Walk(workers_of, findings.get());
  if (findings->queues + findings->schedules > kItemsPerReadMax) shared_until_ = MonotonicNow() + kFindingsShared;
  findings_ = std::move(findings);
  return findings_;
}

// A queue that can't be read counts as hidden, and any other failure ends the list. The store logs both.
metrics::QueuesReading QueueSurvey::Walk(const metrics::WorkersOf& workers_of, health::Findings* findings) {
  metrics::QueueChoice choice;
  SurveyLookups lookups(&reads_);
  const uint64_t times_reading = times_.BeginReading();
  const uint64_t activities_reading = activities_.BeginReading();
  const WithDemand demand = workers_of ? WithDemand::kRead : WithDemand::kLeftOut;
  const absl::Time now = cluster_time_();
  const absl::Duration watched = MonotonicNow() - started_at_;
  absl::Time wall_time;
  bool unreadable = false;
  std::string from;
  do {
    absl::StatusOr<api::QueueStatsPage> page = reads_.ReadQueuePage(from, kItemsPerReadMax, demand);
    if (!page.ok()) {
      unreadable = true;
      if (page.status().GetPayload(kUnreadableQueue).has_value()) choice.AddUnreadable();
      from = std::string(page.status().GetPayload(kQueueAfterUnreadable).value_or(absl::Cord()));
      continue;
    }
    for (const api::QueueStats& queue : page->queues) {
      const health::Activity activity = activities_.Read(queue.number);
      const std::optional<uint32_t> workers = workers_of ? workers_of(queue.queue) : std::nullopt;
      choice.Add(ToQueueReading(queue, workers, activity.totals));
      if (findings == nullptr) continue;
      findings->Judge({.stats = queue,
                       .activity = activity,
                       .workers = workers,
                       .now = now,
                       .watched = watched,
                       .behind_for = uptakes_.Look(queue, now),
                       .failures_of_a_retry = [&] { return lookups.FailuresOfARetry(queue.queue); },
                       .oldest_task = [&] { return lookups.OldestTask(queue.queue); },
                       .failing_group = [&] { return lookups.FailingGroupOf(queue); },
                       .full_group = [&] { return lookups.FullGroupOf(queue.queue); }});
    }
    wall_time = absl::FromUnixMicros(page->cluster_time_us);
    from = std::move(page->next);
  } while (!from.empty() && !choice.has_enough());
  times_.Read(times_reading, choice.first());
  if (!unreadable) activities_.EndReading(activities_reading);
  if (findings != nullptr) {
    findings->unreadable = unreadable;
    findings->cut_short = !from.empty();
    JudgeSchedules(reads_, lookups, wall_time, findings);
  }
  return std::move(choice).Finish();
}

}  // namespace fila::node
