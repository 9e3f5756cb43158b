#include "server/frontend/shared/leases/lease_keeper.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "server/frontend/shared/workers/worker_registry.h"

namespace fila::api {
namespace {

// Under light load, a follower hears of commits up to 40 ms late, unless its clients have made a linearizable read in
// the last minute (rule 10). A slot would stay empty for that long after each ack that went to another node.
constexpr absl::Duration kPromptingReadPeriod = absl::Seconds(30);
// As long as other calls wait for a leader by default.
constexpr absl::Duration kStrandedAfter = absl::Seconds(4);

}  // namespace

std::shared_ptr<LeaseKeeper> LeaseKeeper::Start(Backend* backend, absl::Duration request_timeout) {
  auto keeper = std::make_shared<LeaseKeeper>(backend, request_timeout);
  backend->lease_news().Follow([self = keeper.get()](std::span<const LeaseNews> news) {
    const std::lock_guard lock(self->mutex_);
    if (self->watchers_.empty()) return;
    self->leases_.OnNews(news, SteadyTime());
    self->WakeIfNeeded();
  });
  keeper->thread_ = std::thread([self = keeper.get()] { self->Run(); });
  return keeper;
}

void LeaseKeeper::Stop() {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(stopping_, true)) return;
  }
  backend_->lease_news().Follow(nullptr);
  woken_.notify_one();
  thread_.join();
}

void LeaseKeeper::OnLeadershipChanged() {
  const bool has_leader = backend_->leader().id != kNoNode;
  const std::lock_guard lock(mutex_);
  const absl::Time now = SteadyTime();
  leaderless_since_ = has_leader ? absl::InfiniteFuture() : std::min(leaderless_since_, now);
  const bool is_stranded = now - leaderless_since_ >= kStrandedAfter;
  if (stranded_.exchange(is_stranded) || !is_stranded) return;
  tell_all_ = true;
  woken_.notify_one();
}

LeaseKeeper::StreamId LeaseKeeper::Open(const storage::v1::LeaseCommand& terms, const LeaseRefs& held,
                                        Watcher watcher) {
  const std::lock_guard lock(mutex_);
  const StreamId stream = leases_.Open(terms);
  watchers_.emplace(stream, std::move(watcher));
  const absl::Time now = SteadyTime();
  for (const v1::LeaseRef& lease : held) leases_.TakeOver(stream, lease.task_id(), lease.lease_token(), now);
  WakeIfNeeded();
  return stream;
}

void LeaseKeeper::Close(StreamId stream) {
  const std::lock_guard lock(mutex_);
  leases_.Close(stream);
  watchers_.erase(stream);
}

void LeaseKeeper::Keep(StreamId stream, const storage::v1::LeaseOutcome& leased) {
  if (leased.tasks().empty()) return;
  {
    const std::lock_guard lock(mutex_);
    const absl::Time now = SteadyTime();
    for (const storage::v1::LeasedTaskOutcome& task : leased.tasks()) leases_.Keep(stream, task, now);
    WakeIfNeeded();
    if (now < next_read_ || stopping_) return;
    next_read_ = now + kPromptingReadPeriod;
  }
  backend_->SubmitRead(request_timeout_, 0, [](CallOutcome&&) {});
}

void LeaseKeeper::Settle(StreamId stream, const LeaseRefs& leases) {
  const std::lock_guard lock(mutex_);
  for (const v1::LeaseRef& lease : leases) leases_.Settle(stream, lease.task_id(), lease.lease_token());
}

size_t LeaseKeeper::SlotsTaken(StreamId stream) {
  const std::lock_guard lock(mutex_);
  return leases_.SlotsTaken(stream);
}

std::vector<v1::EndedLease> LeaseKeeper::TakeEnded(StreamId stream) {
  const std::lock_guard lock(mutex_);
  return leases_.TakeEnded(stream);
}

void LeaseKeeper::WakeIfNeeded() {
  if (leases_.has_changed() || leases_.next_due() < sleeps_until_) woken_.notify_one();
}

void LeaseKeeper::Run() {
  pthread_setname_np(pthread_self(), "fila:leases");
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    std::vector<KeptLeases::Renewal> renewals =
        leases_.Renew(SteadyTime(), [this](StreamId stream) { return watchers_.at(stream).pulse(); });
    const std::vector<std::function<void()>> callbacks = TakeCallbacks(renewals);
    lock.unlock();
    for (KeptLeases::Renewal& renewal : renewals) Submit(std::move(renewal));
    for (const std::function<void()>& tell : callbacks) tell();
    lock.lock();
    if (stopping_ || tell_all_ || leases_.has_changed()) continue;
    sleeps_until_ = leases_.next_due();
    woken_.wait_for(lock, absl::ToChronoNanoseconds(std::min(sleeps_until_ - SteadyTime(), absl::Hours(1))));
    sleeps_until_ = absl::InfinitePast();
  }
}

std::vector<std::function<void()>> LeaseKeeper::TakeCallbacks(const std::vector<KeptLeases::Renewal>& renewals) {
  std::vector<std::function<void()>> callbacks;
  for (const StreamId stream : leases_.TakeChanged()) callbacks.push_back(watchers_.at(stream).changed);
  if (std::exchange(tell_all_, false)) {
    for (const auto& [stream, watcher] : watchers_) callbacks.push_back(watcher.changed);
  }
  absl::flat_hash_set<StreamId> renewed;
  for (const KeptLeases::Renewal& renewal : renewals) {
    for (const KeptLeases::Key& lease : renewal.leases) {
      if (renewed.insert(lease.stream).second) callbacks.push_back(watchers_.at(lease.stream).renewed);
    }
  }
  return callbacks;
}

void LeaseKeeper::Submit(KeptLeases::Renewal renewal) {
  std::string command = std::move(renewal.command);
  backend_->SubmitCommand(CommandClass::kFollowUp, std::move(command), request_timeout_, 0,
                          [self = shared_from_this(), renewal = std::move(renewal)](CallOutcome&& outcome) {
                            const std::lock_guard lock(self->mutex_);
                            self->leases_.OnRenewed(renewal, outcome, SteadyTime());
                            self->WakeIfNeeded();
                          });
}

}  // namespace fila::api
