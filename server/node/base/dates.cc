#include "server/node/base/dates.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "server/queue/rows/cluster_span.h"

namespace fila::node {
namespace {

int64_t DateIn(const storage::v1::StoredClock& clock, int spans, int64_t cluster_us) {
  const auto next = std::partition_point(clock.spans().begin() + 1, clock.spans().begin() + spans,
                                         [cluster_us](const auto& span) { return span.from_us() <= cluster_us; });
  return std::max<int64_t>(cluster_us + (next - 1)->lag_us(), 1);
}

}  // namespace

// At least as much time has passed since a moment as the leaders have counted. If its date says otherwise, the clocks
// were ahead then, and were set back since. So such a span gets the lag that follows from today's clocks.
Dates::Dates(storage::v1::StoredClock stored) : stored_(std::move(stored)) {
  if (stored_.spans().empty()) stored_.add_spans();
  recorded_ = stored_;
  int64_t most_us = newest().lag_us();
  for (auto span = stored_.mutable_spans()->rbegin(); span != stored_.mutable_spans()->rend(); ++span) {
    if (span->lag_us() > most_us + kClockToleranceUs) span->set_lag_us(most_us);
    most_us += span->skipped_us();
  }
  for (int i = 0; i < stored_.spans_size(); ++i) {
    if (stored_.spans(i).skipped_us() != 0) caught_up_spans_ = i + 1;
  }
}

int64_t Dates::lag_us() const { return std::abs(newest().lag_us()) > kClockToleranceUs ? newest().lag_us() : 0; }

int64_t Dates::BehindSinceUs() const {
  auto span = stored_.spans().rbegin();
  while (span + 1 != stored_.spans().rend() && (span + 1)->lag_us() > kClockToleranceUs) ++span;
  const bool unknown = span + 1 != stored_.spans().rend() && span + 2 != stored_.spans().rend() &&
                       (span + 1)->from_us() == stored_.spans(0).from_us();
  return unknown ? 0 : span->from_us();
}

int64_t Dates::ToWall(int64_t cluster_us) const {
  if (cluster_us == 0 || cluster_us >= queue::kClusterTimeMaxUs) return cluster_us;
  return DateOf(cluster_us, stored_.spans_size());
}

int64_t Dates::AgeUs(int64_t since_us, int64_t now_us) const {
  return std::max<int64_t>(DateOf(now_us, caught_up_spans_) - DateOf(since_us, caught_up_spans_), 0);
}

int64_t Dates::DateOf(int64_t cluster_us, int spans) const { return DateIn(stored_, spans, cluster_us); }

int64_t Dates::LatestDateBy(int64_t cluster_us) const {
  if (cluster_us == 0) return 0;
  int64_t latest_us = DateIn(recorded_, recorded_.spans_size(), cluster_us);
  for (int i = 1; i < recorded_.spans_size() && recorded_.spans(i).from_us() <= cluster_us; ++i) {
    const storage::v1::ClockSpan& next = recorded_.spans(i);
    latest_us = std::max(latest_us, next.from_us() - next.skipped_us() + recorded_.spans(i - 1).lag_us());
  }
  return latest_us;
}

int64_t Dates::FirstAt(int64_t wall_us, int spans) const {
  wall_us = std::min(wall_us, queue::kClusterTimeMaxUs);
  int64_t from_us = 1;
  for (int i = 1; i < spans; ++i) {
    const storage::v1::ClockSpan& next = stored_.spans(i);
    const int64_t cluster_us = std::max(from_us, wall_us - stored_.spans(i - 1).lag_us());
    if (cluster_us < next.from_us() - next.skipped_us()) return cluster_us;
    from_us = next.from_us();
  }
  return std::max(from_us, wall_us - stored_.spans(spans - 1).lag_us());
}

void Dates::Show(storage::v1::CommandResult* result) const {
  if (result->has_lease()) {
    for (storage::v1::LeasedTaskOutcome& task : *result->mutable_lease()->mutable_tasks()) {
      task.set_deadline_us(ToWall(task.deadline_us()));
      // Workers derive idempotency keys from this, so it must not move when the clocks are set back.
      task.set_enqueued_us(DateIn(recorded_, recorded_.spans_size(), task.enqueued_us()));
    }
  } else if (result->has_update()) {
    for (storage::v1::LeaseUpdate& update : *result->mutable_update()->mutable_updates()) {
      update.set_deadline_us(ToWall(update.deadline_us()));
    }
  }
}

void Dates::Show(storage::v1::TaskDetails* task) const {
  task->set_stored_due_us(task->due_us());
  task->set_due_us(ToWall(task->due_us()));
  task->set_enqueued_us(ToWall(task->enqueued_us()));
  task->set_expires_us(ToWall(task->expires_us()));
  task->set_failing_since_us(ToWall(task->failing_since_us()));
  for (storage::v1::AttemptDetails& attempt : *task->mutable_attempts()) {
    attempt.set_leased_us(ToWall(attempt.leased_us()));
    attempt.set_ended_us(ToWall(attempt.ended_us()));
  }
  for (storage::v1::Hold& hold : *task->mutable_holds()) hold.set_until_us(ToWall(hold.until_us()));
  if (!task->has_kept()) return;
  task->mutable_kept()->set_leased_us(ToWall(task->kept().leased_us()));
  task->mutable_kept()->set_ended_us(ToWall(task->kept().ended_us()));
}

void Dates::Show(storage::v1::TaskPage* page) const {
  for (storage::v1::TaskDetails& task : *page->mutable_tasks()) {
    task.set_age_us(AgeUs(task.enqueued_us(), page->cluster_time_us()));
    Show(&task);
  }
  page->set_cluster_time_us(ToWall(page->cluster_time_us()));
  page->set_applied_us(ToWall(page->applied_us()));
}

// Workers compare these with a delivery's enqueue time, so a revocation must not seem older than an earlier task.
void Dates::Show(storage::v1::RevocationPage* page) const {
  for (int64_t& revoked_us : *page->mutable_revoked_us()) revoked_us = LatestDateBy(revoked_us);
}

// Users see only how long each lease has lasted.
void Dates::Show(LeasePage* page) const {
  const int64_t now_us = std::exchange(page->cluster_time_us, ToWall(page->cluster_time_us));
  for (HeldLease& lease : page->leases) {
    if (lease.leased_us != 0) lease.leased_us = page->cluster_time_us - AgeUs(lease.leased_us, now_us);
  }
}

void Dates::Take(int64_t cluster_now_us, storage::v1::TaskQuery* query) const {
  const int64_t now_us = query->now_us() == 0 ? cluster_now_us : ToCluster(query->now_us());
  query->set_now_us(now_us);
  // A history shows no ages. There, "two hours ago" is just another way to give a date.
  const int spans = query->has_history() ? stored_.spans_size() : caught_up_spans_;
  // How far back in cluster time tasks have at most this age. Not 0, which would mean that there is no limit.
  const auto reach_of = [&](int64_t age_us) {
    return std::max<int64_t>(now_us - FirstAt(DateOf(now_us, spans) - age_us, spans), 1);
  };
  if (query->min_age_us() != 0) query->set_min_age_us(reach_of(query->min_age_us() - 1) + 1);
  if (query->max_age_us() != 0) query->set_max_age_us(reach_of(query->max_age_us()));
  if (query->has_cause())
    query->mutable_cause()->set_until_us(ToCluster(queue::Later(query->cause().until_us(), 1)) - 1);
  if (query->failed_from_us() != 0) query->set_failed_from_us(ToCluster(query->failed_from_us()));
  if (query->failed_before_us() != 0) query->set_failed_before_us(ToCluster(query->failed_before_us()));
  if (!query->has_history()) return;
  storage::v1::HistoryFilter& history = *query->mutable_history();
  if (history.from_us() != 0) history.set_from_us(ToCluster(history.from_us()));
  if (history.before_us() != 0) history.set_before_us(ToCluster(history.before_us()));
}

}  // namespace fila::node
