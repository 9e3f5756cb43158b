#include "client/cpp/work/lease_keeper.h"

#include <algorithm>
#include <future>

#include "client/cpp/work/pending_calls.h"
#include "client/cpp/work/worker_info.h"
#include "common/proto/proto_time.h"

namespace fila::client {
namespace {

constexpr int kExtensionsOfCallMax = 1000;  // queue.proto
constexpr absl::Duration kUsualLease = absl::Seconds(30);
// The cluster's clock for a time limit starts earlier than ours, by the time that the task took to arrive.
constexpr absl::Duration kLimitHeadStart = absl::Milliseconds(250);
// Reports of progress bring an extension forward, but only to this long after the last one with reports.
constexpr auto kReportPause = std::chrono::seconds(1);

}  // namespace

SteadyTime ReportDue(SteadyTime pause_ends, SteadyTime limit_at, SteadyTime extended) {
  const SteadyTime last_chance = limit_at - absl::ToChronoNanoseconds(kLimitHeadStart);
  return extended < last_chance ? std::min(last_chance, pause_ends) : pause_ends;
}

LeaseKeeper::LeaseKeeper(Client& client, const WorkerOptions& options)
    : client_(client),
      options_(options),
      extension_(std::make_shared<PendingCalls>()),
      extender_([this] { Extend(); }),
      watcher_([this] { WatchDeadlines(); }) {}

LeaseKeeper::~LeaseKeeper() {
  {
    const Lock lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
  }
  extension_->GiveUp(absl::CancelledError("the worker has ended"));
  extender_.join();
  watcher_.join();
}

// If no node answers, the lease has expired by then, and another worker may have the task. The extra third allows for
// an extension whose answer is on its way.
SteadyTime LeaseKeeper::LostAt(SteadyTime confirmed, absl::Duration duration) {
  return Later(confirmed, duration * 4 / 3);
}

// Two thirds of the lease have passed by then, so an extension is overdue.
SteadyTime LeaseKeeper::AckLateAt(const Lease& lease) const {
  return lease.lost_at - absl::ToChronoNanoseconds(duration_ * 2 / 3);
}

void LeaseKeeper::CheckAt(SteadyTime when) {
  if (when >= next_check_) return;
  next_check_ = when;
  changed_.notify_all();
}

void LeaseKeeper::Lose(Lease& lease, SteadyTime now) {
  lease.lost_at = lease.given_up_at = std::min(lease.given_up_at, now);
  if (lease.ack_expected) no_late_ack_before_ = now;
  CheckAt(now);
}

void LeaseKeeper::Add(const v1::LeasedTask& task) {
  const SteadyTime now = std::chrono::steady_clock::now();
  const Lock lock(mutex_);
  duration_ =
      options_.lease_duration > absl::ZeroDuration() ? options_.lease_duration : FromProto(task.lease_duration());
  Lease lease{.extended = now, .due = Later(now, duration_ / 3), .lost_at = LostAt(now, duration_)};
  if (const absl::Duration limit = FromProto(task.time_limit()); limit > absl::ZeroDuration()) {
    lease.limit_at = Later(now, limit);
  }
  CheckAt(std::min(lease.lost_at, lease.limit_at));
  if (lease.due < next_extension_) {
    next_extension_ = lease.due;
    changed_.notify_all();
  }
  auto earlier = leases_.insert_or_assign(KeyOf(task), std::move(lease)).first;
  while (earlier != leases_.begin() && (--earlier)->first.first == task.task_id()) Lose(earlier->second, now);
}

bool LeaseKeeper::Overdue(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  const auto lease = leases_.find(KeyOf(task));
  if (lease == leases_.end()) return false;
  return lease->second.over != Interruption::kNone ||
         std::chrono::steady_clock::now() >= std::min(lease->second.limit_at, lease->second.lost_at);
}

bool LeaseKeeper::IsLive(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  const auto lease = leases_.find(KeyOf(task));
  return lease != leases_.end() && lease->second.over == Interruption::kNone;
}

std::stop_token LeaseKeeper::Begin(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  const auto found = leases_.find(KeyOf(task));
  if (found == leases_.end()) return {};
  Lease& lease = found->second;
  lease.stop = std::stop_source();
  if (lease.over != Interruption::kNone) {
    lease.stop.request_stop();
    lease.given_up_at = std::chrono::steady_clock::now();
  }
  return lease.stop.get_token();
}

void LeaseKeeper::Report(const v1::LeasedTask& task, v1::Progress progress) {
  const Lock lock(mutex_);
  const auto lease = leases_.find(KeyOf(task));
  if (lease == leases_.end()) return;
  lease->second.progress = std::move(progress);
  lease->second.unconfirmed = true;
  lease->second.reported = true;
  const SteadyTime due = ReportDue(next_report_, lease->second.limit_at, lease->second.extended);
  if (due >= reports_due_) return;
  reports_due_ = due;
  changed_.notify_all();
}

std::optional<v1::Progress> LeaseKeeper::LastProgress(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  const auto lease = leases_.find(KeyOf(task));
  return lease == leases_.end() ? std::nullopt : lease->second.progress;
}

void LeaseKeeper::StopHandlers() {
  std::vector<std::stop_source> to_stop;
  Lock lock(mutex_);
  to_stop.reserve(leases_.size());
  for (const auto& [key, lease] : leases_) to_stop.push_back(lease.stop);
  lock.unlock();  // the handlers' callbacks run here
  for (std::stop_source& stop : to_stop) stop.request_stop();
}

SteadyTime LeaseKeeper::OverAt(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  const auto lease = leases_.find(KeyOf(task));
  return lease == leases_.end() ? SteadyTime::max() : std::min(lease->second.limit_at, lease->second.given_up_at);
}

Interruption LeaseKeeper::WhyOver(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  const auto lease = leases_.find(KeyOf(task));
  return lease == leases_.end() ? Interruption::kNone : lease->second.over;
}

Interruption LeaseKeeper::End(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  const auto lease = leases_.find(KeyOf(task));
  if (lease == leases_.end()) return Interruption::kNone;
  lease->second.stop = std::stop_source(std::nostopstate);
  return lease->second.over;
}

void LeaseKeeper::ExpectAck(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  const auto lease = leases_.find(KeyOf(task));
  if (lease == leases_.end()) return;
  lease->second.ack_expected = true;
  no_late_ack_before_ = std::min(no_late_ack_before_, AckLateAt(lease->second));
}

void LeaseKeeper::ForgetAck(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  const auto lease = leases_.find(KeyOf(task));
  if (lease != leases_.end()) lease->second.ack_expected = false;
}

bool LeaseKeeper::HasLateAck() {
  const Lock lock(mutex_);
  const SteadyTime now = std::chrono::steady_clock::now();
  if (now < no_late_ack_before_) return false;
  no_late_ack_before_ = SteadyTime::max();
  for (const auto& [key, lease] : leases_) {
    if (lease.ack_expected) no_late_ack_before_ = std::min(no_late_ack_before_, AckLateAt(lease));
  }
  return now >= no_late_ack_before_;
}

void LeaseKeeper::Remove(const v1::LeasedTask& task) {
  const Lock lock(mutex_);
  leases_.erase(KeyOf(task));
}

size_t LeaseKeeper::size() {
  const Lock lock(mutex_);
  return leases_.size();
}

absl::Duration LeaseKeeper::duration() {
  const Lock lock(mutex_);
  return duration_;
}

void LeaseKeeper::Extend() {
  Lock lock(mutex_);
  while (!stopping_) {
    const SteadyTime now = std::chrono::steady_clock::now();
    if (const SteadyTime due = std::min(next_extension_, reports_due_); now < due) {
      changed_.wait_until(lock, std::min(due, Later(now, kUsualLease)));
      continue;
    }
    if (std::exchange(reports_due_, SteadyTime::max()) != SteadyTime::max()) next_report_ = now + kReportPause;
    for (const v1::ExtendLeaseRequest& request : LeasesToExtend()) {
      if (stopping_) return;
      std::promise<absl::StatusOr<v1::ExtendLeaseResponse>> promise;
      auto answer = promise.get_future();
      auto done = extension_->Add<v1::ExtendLeaseResponse>(
          [promise = std::move(promise)](auto given) mutable { promise.set_value(std::move(given)); });
      lock.unlock();
      client_.ExtendLeaseAsync(request, std::move(done));
      const absl::StatusOr<v1::ExtendLeaseResponse> response = answer.get();
      lock.lock();
      if (response.ok()) OnExtended(request, *response);
    }
  }
}

// Returns requests for the leases that have a new report or are due soon, and marks them as extended now.
// A lease that is lost only by our clock may have survived, so it is tried for as long as its handler runs.
std::vector<v1::ExtendLeaseRequest> LeaseKeeper::LeasesToExtend() {
  const SteadyTime now = std::chrono::steady_clock::now();
  const absl::Duration period = duration_ / 3;
  next_extension_ = SteadyTime::max();
  std::vector<v1::ExtendLeaseRequest> requests;
  for (auto& [key, lease] : leases_) {
    if (lease.stop.stop_requested()) continue;
    const bool extends = lease.reported || lease.due <= Later(now, period / 2);
    if (extends) lease.due = Later(now, period);
    next_extension_ = std::min(next_extension_, lease.due);
    if (!extends) continue;
    lease.extended = now;
    lease.reported = false;
    if (requests.empty() || requests.back().leases_size() == kExtensionsOfCallMax) {
      requests.emplace_back().set_queue(options_.queue);
      requests.back().set_worker_id(options_.worker_id);
      *requests.back().mutable_worker_info() = OwnWorkerInfo();
      *requests.back().mutable_lease_duration() = ToProto(duration_);
    }
    v1::LeaseRef* ref = requests.back().add_leases();
    ref->set_task_id(key.first);
    ref->set_lease_token(key.second);
    if (lease.unconfirmed && lease.progress) *ref->mutable_progress() = *lease.progress;
  }
  return requests;
}

void LeaseKeeper::OnExtended(const v1::ExtendLeaseRequest& request, const v1::ExtendLeaseResponse& response) {
  const SteadyTime now = std::chrono::steady_clock::now();
  for (int i = 0; i < std::min(request.leases_size(), response.results_size()); ++i) {
    const auto lease = leases_.find({request.leases(i).task_id(), request.leases(i).lease_token()});
    if (lease == leases_.end()) continue;
    if (!lease->second.reported) lease->second.unconfirmed = false;
    const v1::AckStatus status = response.results(i).status();
    if (status == v1::ACK_STATUS_STALE_LEASE || status == v1::ACK_STATUS_NOT_FOUND) Lose(lease->second, now);
    lease->second.lost_at = std::min(LostAt(now, FromProto(request.lease_duration())), lease->second.given_up_at);
    CheckAt(lease->second.lost_at);
  }
}

void LeaseKeeper::WatchDeadlines() {
  Lock lock(mutex_);
  while (!stopping_) {
    if (next_check_ == SteadyTime::max()) {
      changed_.wait(lock);
    } else if (const SteadyTime when = next_check_; std::chrono::steady_clock::now() < when) {
      changed_.wait_until(lock, when);
    } else {
      Check(lock);
    }
  }
}

void LeaseKeeper::Check(Lock& lock) {
  const SteadyTime now = std::chrono::steady_clock::now();
  std::vector<std::stop_source> to_stop;
  next_check_ = SteadyTime::max();
  for (auto& [key, lease] : leases_) {
    if (lease.over != Interruption::kNone) continue;
    if (now >= std::min(lease.limit_at, lease.lost_at)) {
      const bool timed_out = Later(now, kLimitHeadStart) >= lease.limit_at;
      lease.over = timed_out ? Interruption::kTimedOut : Interruption::kLeaseLost;
      if (lease.stop.stop_possible()) lease.given_up_at = now;
      to_stop.push_back(lease.stop);
    } else {
      next_check_ = std::min({next_check_, lease.limit_at, lease.lost_at});
    }
  }
  lock.unlock();  // the handlers' callbacks run here
  for (std::stop_source& stop : to_stop) stop.request_stop();
  lock.lock();
}

}  // namespace fila::client
