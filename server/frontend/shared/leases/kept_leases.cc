#include "server/frontend/shared/leases/kept_leases.h"

#include <algorithm>
#include <map>
#include <tuple>

namespace fila::api {
namespace {

constexpr size_t kRenewedAtOnceMax = 1'000;  // the most that a command may have
constexpr absl::Duration kShortestLease = absl::Seconds(1);
// A long lease is renewed this often all the same, because a renewal also finds ends that had no news.
constexpr absl::Duration kRenewalPeriodMax = absl::Seconds(10);
// Leases fall into so many batches, so that those of a large fleet don't all come at once.
constexpr int kBatchesPerPeriod = 4;
// Until the next try, after a failure or while the worker is silent.
constexpr absl::Duration kRenewalPause = absl::Milliseconds(100);

// Leases that are due at about the same time get the very same one, and so share a command.
absl::Time RoundDown(absl::Time time, absl::Duration step) {
  return absl::UnixEpoch() + absl::Floor(time - absl::UnixEpoch(), step);
}

absl::Time NextRenewal(absl::Time now, absl::Duration lease) {
  const absl::Duration step = std::min(std::max(lease, kShortestLease) / 3, kRenewalPeriodMax) / kBatchesPerPeriod;
  return RoundDown(now, step) + kBatchesPerPeriod * step;
}

absl::Time NextTry(absl::Time now) { return RoundDown(now, kRenewalPause) + kRenewalPause; }

// After the last renewal, two thirds of the lease are left, or all of it. So a silent worker's lease ends within two
// lease times, but never while a healthy one can be silent.
bool IsTooSilent(const Pulse& pulse, absl::Duration lease) {
  return pulse.silence > std::max(lease, pulse.healthy_silence_max() - lease * 2 / 3);
}

}  // namespace

KeptLeases::StreamId KeptLeases::Open(const storage::v1::LeaseCommand& terms) {
  streams_.emplace(++last_stream_, Stream{.queue = terms.queue(),
                                          .duration = absl::Microseconds(terms.lease_duration_us()),
                                          .default_duration = terms.default_duration()});
  return last_stream_;
}

void KeptLeases::Close(StreamId stream) {
  const auto found = streams_.find(stream);
  if (found == streams_.end()) return;
  while (!found->second.tokens.empty()) Forget({.token = *found->second.tokens.begin(), .stream = stream});
  streams_.erase(found);
  changed_.erase(stream);
}

KeptLeases::Lease* KeptLeases::Add(Key key, std::string_view task_id) {
  const auto stream = streams_.find(key.stream);
  if (stream == streams_.end() || !stream->second.tokens.insert(key.token).second) return nullptr;
  Lease& lease = leases_[key];
  lease.task_id = task_id;
  if (!stream->second.default_duration) lease.duration = stream->second.duration;
  return &lease;
}

void KeptLeases::Forget(Key key) {
  SetDue(key, absl::InfiniteFuture());
  streams_.at(key.stream).tokens.erase(key.token);
  leases_.erase(key);
}

void KeptLeases::SetDue(Key key, absl::Time due) {
  due_.erase({std::exchange(leases_.at(key).due, due), key});
  if (due != absl::InfiniteFuture()) due_.emplace(due, key);
}

void KeptLeases::Keep(StreamId stream, const storage::v1::LeasedTaskOutcome& task, absl::Time now) {
  const Key key{.token = task.token(), .stream = stream};
  if (leases_.contains(key)) Forget(key);  // the worker has named a token that did not exist yet
  Lease* const lease = Add(key, task.task_id());
  if (lease == nullptr) return;
  lease->duration = absl::Microseconds(task.lease_duration_us());
  lease->heard_all = true;
  SetDue(key, NextRenewal(now, lease->duration));
}

void KeptLeases::TakeOver(StreamId stream, std::string_view task_id, uint64_t token, absl::Time now) {
  const Key key{.token = token, .stream = stream};
  if (Add(key, task_id) != nullptr) SetDue(key, now);
}

void KeptLeases::Settle(StreamId stream, std::string_view task_id, uint64_t token) {
  const auto found = leases_.find(Key{.token = token, .stream = stream});
  if (found != leases_.end() && found->second.task_id == task_id) Forget(found->first);
}

size_t KeptLeases::SlotsTaken(StreamId stream) const {
  const auto found = streams_.find(stream);
  return found == streams_.end() ? 0 : found->second.tokens.size();
}

std::vector<v1::EndedLease> KeptLeases::TakeEnded(StreamId stream) {
  const auto found = streams_.find(stream);
  return found == streams_.end() ? std::vector<v1::EndedLease>() : std::exchange(found->second.ended, {});
}

std::vector<KeptLeases::StreamId> KeptLeases::TakeChanged() {
  std::vector<StreamId> changed(changed_.begin(), changed_.end());
  changed_.clear();
  return changed;
}

void KeptLeases::End(Key key, v1::LeaseEnd reason) {
  Lease& lease = leases_.at(key);
  if (std::exchange(lease.state, State::kEnded) == State::kEnded) return;
  v1::EndedLease& ended = streams_.at(key.stream).ended.emplace_back();
  ended.set_task_id(lease.task_id);
  ended.set_lease_token(key.token);
  ended.set_reason(reason);
  changed_.insert(key.stream);
  // If the worker has settled it unheard, nothing would ever free its slot.
  if (!lease.heard_all) return Forget(key);
  SetDue(key, absl::InfiniteFuture());
}

void KeptLeases::OnNews(std::span<const LeaseNews> news, absl::Time now) {
  for (const LeaseNews& one : news) {
    if (one.kind == LeaseNews::kGap) {
      OnGap(now);
      continue;
    }
    // Hear can remove a lease, so each is looked up anew.
    for (Key key{.token = one.token};; ++key.stream) {
      const auto next = leases_.lower_bound(key);
      if (next == leases_.end() || next->first.token != one.token) break;
      key = next->first;
      Hear(key, one, now);
    }
  }
}

void KeptLeases::Hear(Key key, const LeaseNews& news, absl::Time now) {
  Lease& lease = leases_.at(key);
  switch (news.kind) {
    case LeaseNews::kSettledLate:
      if (news.task != HashOfTask(streams_.at(key.stream).queue, lease.task_id)) return;
      [[fallthrough]];
    case LeaseNews::kSettled:
      changed_.insert(key.stream);
      return Forget(key);
    case LeaseNews::kExtended:
      if (lease.duration == absl::ZeroDuration()) lease.duration = absl::Microseconds(news.duration_us);
      // A worker that reports progress and names no duration gets the queue's, which can be too short for our pace.
      if (lease.state == State::kLive && absl::Microseconds(news.duration_us) < lease.duration) {
        SetDue(key, std::min(lease.due, NextRenewal(now, absl::Microseconds(news.duration_us))));
      }
      return;
    case LeaseNews::kCancelled:
      return End(key, v1::LEASE_END_CANCELLED);
    case LeaseNews::kTimedOut:
      return End(key, v1::LEASE_END_TIMED_OUT);
    case LeaseNews::kLost:
      return End(key, v1::LEASE_END_LOST);
    case LeaseNews::kGap:
      return;
  }
}

void KeptLeases::OnGap(absl::Time now) {
  ++gaps_;
  std::vector<Key> ended;
  for (auto& [key, lease] : leases_) {
    lease.heard_all = false;
    if (lease.state == State::kEnded) ended.push_back(key);
    if (lease.state == State::kLive) SetDue(key, now);
  }
  for (const Key key : ended) {
    changed_.insert(key.stream);
    Forget(key);
  }
}

std::vector<KeptLeases::Renewal> KeptLeases::Renew(absl::Time now, PulseOf pulse_of) {
  struct Batch {
    storage::v1::Command command;
    std::vector<Key> leases;
  };
  std::map<std::tuple<std::string_view, absl::Duration, bool>, Batch> batches;
  absl::flat_hash_map<StreamId, Pulse> pulses;
  for (size_t handled = 0; handled < kRenewedAtOnceMax && next_due() <= now; ++handled) {
    const Key key = due_.begin()->second;
    const Lease& lease = leases_.at(key);
    if (lease.state == State::kDoubted) {
      End(key, v1::LEASE_END_LOST);
      continue;
    }
    const auto [pulse, is_new] = pulses.try_emplace(key.stream);
    if (is_new) pulse->second = pulse_of(key.stream);
    if (IsTooSilent(pulse->second, lease.duration)) {
      SetDue(key, NextTry(now));
      continue;
    }
    SetDue(key, NextRenewal(now, lease.duration));
    const Stream& stream = streams_.at(key.stream);
    const bool of_queue = lease.duration == absl::ZeroDuration();
    Batch& batch = batches[{stream.queue, of_queue ? stream.duration : lease.duration, of_queue}];
    storage::v1::Lease* renewed = batch.command.mutable_extend()->add_leases();
    renewed->set_task_id(lease.task_id);
    renewed->set_token(key.token);
    batch.leases.push_back(key);
  }
  std::vector<Renewal> renewals;
  for (auto& [terms, batch] : batches) {
    const auto& [queue, duration, of_queue] = terms;
    // It has no `call`: a late copy does no harm, and the task's row keeps its room for the calls of the worker.
    storage::v1::ExtendCommand* extend = batch.command.mutable_extend();
    extend->set_queue(std::string(queue));
    extend->set_lease_duration_us(absl::ToInt64Microseconds(duration));
    extend->set_default_duration(of_queue);
    renewals.push_back(
        {.command = batch.command.SerializeAsString(), .leases = std::move(batch.leases), .gaps = gaps_});
  }
  return renewals;
}

void KeptLeases::OnRenewed(const Renewal& renewal, const CallOutcome& outcome, absl::Time now) {
  const auto& updates = outcome.result.update().updates();
  const bool answered = outcome.end == CallEnd::kDone && std::cmp_equal(updates.size(), renewal.leases.size());
  for (size_t position = 0; position < renewal.leases.size(); ++position) {
    const Key key = renewal.leases[position];
    const auto found = leases_.find(key);
    if (found == leases_.end() || found->second.state != State::kLive) continue;
    Lease& lease = found->second;
    if (!answered) {
      SetDue(key, std::min(lease.due, NextTry(now)));
    } else if (updates[static_cast<int>(position)].status() == storage::v1::LEASE_STATUS_OK) {
      // Whatever settles it comes later in the log, and so is heard, unless a gap has swallowed it meanwhile.
      if (renewal.gaps == gaps_) lease.heard_all = true;
    } else if (lease.heard_all) {
      lease.state = State::kDoubted;
      SetDue(key, now + kDoubt);
    } else {
      End(key, v1::LEASE_END_LOST);
    }
  }
}

}  // namespace fila::api
