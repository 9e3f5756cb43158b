#include "server/health/queue_rules.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/health/words.h"

namespace fila::health {
namespace {

constexpr uint64_t kFailuresMin = 3;
// Fewer may just have bad input, even if a quiet queue has no other tasks.
constexpr uint64_t kOutageTasksMin = 3;
// Without a count of retries, we assume that none waits for longer.
constexpr absl::Duration kBackoffAssumedMax = absl::Hours(2);
constexpr absl::Duration kRefusalShownMin = absl::Minutes(1);
constexpr absl::Duration kLossShown = absl::Hours(24);
constexpr uint64_t kManyDead = 1'000;
constexpr uint64_t kFinishedPerDeadMin = 10;
// Nodes don't count the successes of a group, so it takes many failed tasks to rule out bad luck.
constexpr uint64_t kGroupFailuresMin = 100;
constexpr absl::Duration kIdleWait = absl::Seconds(30);
constexpr absl::Duration kLongWait = absl::Minutes(1);
constexpr absl::Duration kVeryLongWait = absl::Minutes(10);
// Workers hang if they take this many times longer than ever. It takes some runs to know what is usual.
constexpr int kHangFactor = 3;
constexpr uint64_t kRunsKnownMin = 20;
constexpr absl::Duration kPrefetchedWait = absl::Hours(1);

uint64_t Less(uint64_t a, uint64_t b) { return a - std::min(a, b); }
uint64_t OpenTasks(const api::QueueStats& stats) { return stats.ready + stats.leased + stats.delayed; }
// Unlike the acks in an Activity, this survives a restart.
uint64_t FinishedTasks(const api::QueueStats& stats) { return Less(stats.added, OpenTasks(stats) + stats.dead); }
uint64_t DeliverableTasks(const api::QueueStats& stats) { return Less(stats.demand_now, stats.leased); }
absl::Duration WaitOf(const QueueFacts& queue) { return queue.stats.longest_wait.value_or(absl::ZeroDuration()); }
absl::Duration StillFor(const QueueFacts& queue) {
  return std::min(queue.now - queue.activity.moved_at, queue.watched);
}

// Until the retries in an older release's data are counted, this is an estimate.
uint64_t RetriesOf(const QueueFacts& queue) {
  if (queue.stats.retrying.has_value()) return *queue.stats.retrying;
  const Activity& seen = queue.activity;
  if (queue.now - seen.attempts.bad_at() > kBackoffAssumedMax) return 0;
  return std::min(OpenTasks(queue.stats), (seen.totals.acked == 0 ? seen.attempts : seen.tasks).recent_bad());
}

bool IsFailing(const QueueFacts& queue, uint64_t retries) {
  const Activity& seen = queue.activity;
  const bool repeatedly = seen.attempts.streak() >= kFailuresMin;
  if (seen.tasks.IsOftenBad(queue.now) || (repeatedly && seen.tasks.IsBad(queue.now))) return true;
  // The node may not have seen the successes, because it has started since.
  const uint64_t stored =
      queue.stats.retrying.has_value() ? queue.stats.acked_while_retrying : FinishedTasks(queue.stats);
  if (!IsLargeShare(static_cast<double>(retries), std::max(seen.acks_of_hour, static_cast<double>(stored))))
    return false;
  // It has seen no success at all, so it goes by the stored counts.
  if (seen.acked_at == absl::InfinitePast()) {
    return IsLongStreak(retries, static_cast<double>(FinishedTasks(queue.stats))) &&
           (repeatedly || retries >= kFailuresMin || queue.failures_of_a_retry() >= kFailuresMin);
  }
  // New tasks succeed, but many older ones keep failing.
  return retries >= kBadOutcomesMin && seen.repair.IsOftenBad(queue.now);
}

// A deploy fails the long tasks that it interrupts. That is no outage, unless they fail again.
bool AreOnSecondTry(const QueueFacts& queue) {
  const api::QueueStats& stats = queue.stats;
  const Activity& seen = queue.activity;
  return stats.retrying.has_value() && stats.retrying_delayed == 0 && *stats.retrying <= stats.leased &&
         seen.failed_again_at <= std::min(seen.acked_at, queue.now - kNewsSpan);
}

std::optional<Finding> JudgeFailures(const QueueFacts& queue) {
  const Activity& seen = queue.activity;
  const uint64_t retries = RetriesOf(queue);
  const bool failed_lately = queue.now - seen.attempts.bad_at() < kNewsSpan;
  const uint64_t died = failed_lately ? std::min(queue.stats.dead, seen.deaths.At(queue.now)) : 0;
  if (retries + died == 0) return std::nullopt;
  const bool counted = queue.stats.retrying.has_value();
  std::string text = absl::StrCat(Counted(retries, "task"), retries == 1 ? " is" : " are", " being retried.");
  if (queue.stats.settings.deliveries_paused() || (died == 0 && AreOnSecondTry(queue)) || !IsFailing(queue, retries)) {
    if (retries == 0 || !counted) return std::nullopt;
    return Finding{Trouble::kRetrying, retries, text};
  }
  if (retries == 0 || !counted) text = absl::StrCat(Counted(seen.attempts.recent_bad(), "attempt"), " failed lately.");
  if (died > 0) absl::StrAppend(&text, " ", Counted(died, "task"), " failed for good.");
  if (seen.attempts.HasStopped(queue.now) && seen.acked_at != absl::InfinitePast()) {
    absl::StrAppend(&text, " None has succeeded for ", Lasting(queue.now - seen.acked_at), ".");
  }
  if (retries + died >= kOutageTasksMin) return Finding{Trouble::kFailing, retries + died, text};
  if (retries == 0) return std::nullopt;  // JudgeDead reports them
  return Finding{Trouble::kFewFailing, retries + died, text};
}

Finding Lately(Trouble trouble, uint64_t tasks, const char* verb, absl::Duration since) {
  const std::string when = since < absl::Seconds(1) ? "just now" : Lasting(since) + " ago";
  return {trouble, tasks, absl::StrCat("At least ", Counted(tasks, "task"), " ", verb, ", the last ", when, ".")};
}

// Batches and large tasks are refused before the limit is reached.
bool IsNearLimit(uint64_t used, uint64_t limit) { return limit > 0 && used >= limit - limit / 10; }

std::optional<Finding> JudgeRefusals(const QueueFacts& queue) {
  const api::QueueStats& stats = queue.stats;
  if (stats.settings.enqueues_paused()) {
    const uint64_t refused = queue.activity.refused_by_pause.At(queue.now);
    if (refused == 0) return std::nullopt;
    return Finding{Trouble::kPausedRefusing, refused, absl::StrCat(Counted(refused, "task"), " refused.")};
  }
  const Trend& intake = queue.activity.intake;
  const absl::Duration since = queue.now - intake.bad_at();
  const bool full =
      IsNearLimit(OpenTasks(stats), stats.settings.max_tasks()) || IsNearLimit(stats.bytes, stats.settings.max_bytes());
  if (since >= (full ? kNewsSpan : kRefusalShownMin)) return std::nullopt;
  if (!intake.IsBad(queue.now) && !(full && intake.HasStopped(queue.now))) return std::nullopt;
  // While workers make room, the limit may just slow down producers, as it is meant to.
  const bool drains = queue.now - queue.activity.acked_at < kRefusalShownMin;
  return Lately(drains ? Trouble::kPartlyRefusing : Trouble::kRefusing, intake.recent_bad(), "refused", since);
}

// Nodes don't count what a group refuses, so this goes by its size.
std::optional<Finding> JudgeFullGroup(const QueueFacts& queue) {
  if (OpenTasks(queue.stats) == 0) return std::nullopt;
  const FullGroup group = queue.full_group();
  if (group.name.empty()) return std::nullopt;
  return Finding{Trouble::kGroupFull, group.tasks,
                 absl::StrCat("The ", GroupNamed(group.name), " has ", Counted(group.tasks, "task"),
                              ", and a limit of ", Counted(group.limit, "task"), "."),
                 group.name};
}

std::optional<Finding> JudgeExpiries(const QueueFacts& queue) {
  const Trend& expiries = queue.activity.expiries;
  const absl::Duration since = queue.now - expiries.bad_at();
  if (since >= kNewsSpan || !expiries.IsBad(queue.now)) return std::nullopt;
  return Lately(Trouble::kExpiring, expiries.recent_bad(), "expired", since);
}

bool WorkersHang(const QueueFacts& queue) {
  const api::QueueStats& stats = queue.stats;
  const absl::Duration allowed = absl::Microseconds(stats.settings.time_limit_us());
  const absl::Duration patience = std::max({kVeryLongWait, allowed, kHangFactor * queue.activity.longest_run});
  if (stats.leased == 0 || StillFor(queue) <= patience) return false;
  const bool in_the_way =
      DeliverableTasks(stats) > 0 || stats.leased == stats.settings.max_leased() || stats.settings.ordered_groups();
  if (in_the_way && WaitOf(queue) > kLongWait) return true;
  // Workers can also have prefetched all that waits. But they may just have long tasks, which hold up nothing.
  return stats.leased > 1 && queue.activity.totals.acked >= kRunsKnownMin && StillFor(queue) > kPrefetchedWait;
}

// Whether workers are too slow for so many tasks, which have waited so long. A batch that will soon be done is no
// problem.
bool IsFallingBehind(const QueueFacts& queue, uint64_t tasks, absl::Duration wait) {
  if (wait > kVeryLongWait) return true;
  const double drained_soon = queue.activity.drain.PerSecond(queue.now) * absl::ToDoubleSeconds(kVeryLongWait);
  return std::min(wait, queue.watched) > kLongWait && drained_soon < static_cast<double>(tasks);
}

// Whether the group would deliver nothing, however many workers there were.
bool StopsGroup(const storage::v1::Hold& hold) {
  if (hold.kind() == storage::v1::Hold::KIND_GROUP_ORDER) {
    return !hold.holders().empty() && hold.holders(0).state() == storage::v1::TASK_STATE_DELAYED;
  }
  return hold.kind() == storage::v1::Hold::KIND_GROUP_PAUSE || hold.kind() == storage::v1::Hold::KIND_GROUP_SNOOZE;
}

bool WaitsForItsGroup(const storage::v1::Hold& hold) {
  return StopsGroup(hold) || hold.kind() == storage::v1::Hold::KIND_GROUP_ORDER;
}

Finding Waiting(const QueueFacts& queue, Trouble trouble) {
  const uint64_t ready = queue.stats.ready;
  return {trouble, ready, absl::StrCat(Counted(ready, "task"), " ready, the oldest for ", Lasting(WaitOf(queue)), ".")};
}

// For a queue that can't deliver all its ready tasks at once. Its limits are to blame only while the workers take all
// that they let out. Otherwise a higher limit would change nothing, and more workers would.
std::vector<Finding> JudgeHeldTasks(const QueueFacts& queue) {
  const api::QueueStats& stats = queue.stats;
  const std::optional<storage::v1::TaskDetails> oldest = queue.oldest_task();
  const absl::Duration behind = std::min({queue.behind_for, queue.watched, WaitOf(queue)});
  if (behind <= kIdleWait) {
    if (!oldest.has_value()) return {Waiting(queue, stats.demand == 0 ? Trouble::kHeldBack : Trouble::kLimited)};
    // The next task of an ordered group has no hold in the moment before its delivery.
    const bool by_group = oldest->holds().empty() ? stats.settings.ordered_groups()
                                                  : std::ranges::any_of(oldest->holds(), WaitsForItsGroup);
    return {Waiting(queue, by_group ? Trouble::kHeldBack : Trouble::kLimited)};
  }
  if (!oldest.has_value() || std::ranges::none_of(oldest->holds(), StopsGroup)) {
    if (!IsFallingBehind(queue, stats.ready, behind)) return {};
    return {Waiting(queue, Trouble::kSlow)};
  }
  // The queue's backlog and wait are those of a stopped group, so they say nothing about the workers.
  std::vector<Finding> found = {Waiting(queue, Trouble::kHeldBack)};
  if (const uint64_t free = Less(stats.demand, stats.leased); IsFallingBehind(queue, free, behind)) {
    found.push_back(
        {Trouble::kSlow, free,
         absl::StrCat(Counted(free, "task"), " could run, and workers have been behind for ", Lasting(behind), ".")});
  }
  return found;
}

std::vector<Finding> JudgeWaits(const QueueFacts& queue) {
  const api::QueueStats& stats = queue.stats;
  if (stats.settings.deliveries_paused()) return {};
  if (queue.workers == 0U && stats.demand > stats.leased) return {Waiting(queue, Trouble::kNoWorker)};
  if (WorkersHang(queue)) {
    return {{Trouble::kStalled, stats.ready + stats.leased,
             absl::StrCat("Workers hold ", Counted(stats.leased, "task"), ", and have finished none for ",
                          Lasting(StillFor(queue)), ".")}};
  }
  if (WaitOf(queue) <= kIdleWait) return {};
  const uint64_t deliverable = DeliverableTasks(stats);
  if (deliverable > 0 && stats.leased == 0 && StillFor(queue) > kIdleWait) return {Waiting(queue, Trouble::kStalled)};
  if (deliverable < stats.ready) return JudgeHeldTasks(queue);
  if (IsFallingBehind(queue, stats.ready, WaitOf(queue))) return {Waiting(queue, Trouble::kSlow)};
  return {};
}

std::optional<Finding> JudgeDead(const QueueFacts& queue) {
  const uint64_t dead = queue.stats.dead;
  if (dead == 0) return std::nullopt;
  const Activity& seen = queue.activity;
  const bool of_outage = dead >= kBadOutcomesMin && queue.now - seen.lost_at < kLossShown;
  const bool unrepaired =
      seen.died_at > seen.acked_at && queue.now - seen.died_at < kLossShown && seen.LosesTasks(queue.now);
  const bool many = dead >= kManyDead || dead * kFinishedPerDeadMin > FinishedTasks(queue.stats);
  return Finding{many || of_outage || unrepaired ? Trouble::kDead : Trouble::kFewDead, dead,
                 absl::StrCat(Counted(dead, "task"), " failed for good.")};
}

std::optional<Finding> JudgePause(const QueueFacts& queue) {
  const api::QueueStats& stats = queue.stats;
  if (stats.settings.deliveries_paused()) {
    return Finding{Trouble::kPaused, stats.ready, absl::StrCat(Counted(stats.ready, "task"), " ready.")};
  }
  if (stats.settings.enqueues_paused()) return Finding{Trouble::kPaused, 0, "It takes no new tasks."};
  return std::nullopt;
}

std::string FailuresOfGroup(const FailingGroup& group) {
  const std::string retries = group.retrying == 0 ? "" : Counted(group.retrying, "task") + " to retry";
  const std::string dead = group.dead == 0 ? "" : Counted(group.dead, "dead letter");
  return absl::StrCat("The ", GroupNamed(group.name), " has ", retries, retries.empty() || dead.empty() ? "" : " and ",
                      dead, ".");
}

// Whether the finding is about failed tasks, and the group has most of them.
bool HasMostOf(const Finding& finding, const FailingGroup& group, const QueueFacts& queue) {
  const uint64_t retries = RetriesOf(queue);
  switch (finding.trouble) {
    case Trouble::kFailing:
    case Trouble::kFewFailing:
      // Of the dead letters, these count only the newest. The other groups' may be those.
      return 2 * (group.retrying + Less(Less(finding.tasks, retries), Less(queue.stats.dead, group.dead))) >
             finding.tasks;
    case Trouble::kRetrying:
      return 2 * group.retrying > finding.tasks;
    case Trouble::kDead:
    case Trouble::kFewDead:
      return 2 * group.dead > finding.tasks;
    default:
      return false;
  }
}

// Names the group in the findings that are mostly about it. The successes of the others can hide that one group fails,
// so that is a finding of its own.
void JudgeFailingGroup(const QueueFacts& queue, std::vector<Finding>* found) {
  const uint64_t failed = queue.stats.retrying.value_or(0) + queue.stats.dead;
  if (failed == 0) return;
  const FailingGroup group = queue.failing_group();
  if (group.name.empty()) return;
  bool warned = false;
  for (Finding& finding : *found) {
    if (HasMostOf(finding, group, queue)) {
      finding.group = group.name;
      absl::StrAppend(&finding.text, " ", FailuresOfGroup(group));
    }
    warned |= finding.trouble == Trouble::kFailing || (finding.trouble == Trouble::kDead && !finding.group.empty());
  }
  const bool retries_count = !queue.stats.settings.deliveries_paused() && !AreOnSecondTry(queue);
  const uint64_t tasks = retries_count ? group.tasks() : group.dead;
  if (warned || tasks < kGroupFailuresMin) return;
  if (!IsLargeShare(static_cast<double>(tasks), static_cast<double>(Less(failed, tasks)))) return;
  found->push_back({Trouble::kGroupFailing, group.tasks(), FailuresOfGroup(group), group.name});
}

}  // namespace

std::vector<Finding> JudgeQueue(const QueueFacts& queue) {
  if (queue.stats.settings.temporary()) return {};
  std::vector<Finding> found = JudgeWaits(queue);
  for (const auto rule : {JudgeFailures, JudgeRefusals, JudgeFullGroup, JudgeExpiries, JudgeDead, JudgePause}) {
    if (std::optional<Finding> finding = rule(queue)) found.push_back(*std::move(finding));
  }
  JudgeFailingGroup(queue, &found);
  std::ranges::sort(found, {}, &Finding::trouble);
  return found;
}

}  // namespace fila::health
