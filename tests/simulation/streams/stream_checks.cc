#include "tests/simulation/streams/stream_checks.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/frontend/shared/leases/kept_leases.h"
#include "server/replica/state/stall_watch.h"

namespace fila::sim {
namespace {

// For news to reach a follower, or for a leader to expire a lease, even across a handover.
constexpr Micros kCalmSlack = kSecond;
constexpr Micros kPromptRenewal = 200 * kMillisecond;
// A lease that lasted this much less than its duration has lost time to a stall or a clock.
constexpr Micros kLeaseShortfall = 100 * kMillisecond;
// Renewals can pause while a worker is quiet for longer than this.
constexpr Micros kQuiet = 6 * kSecond;

// How long a lease can outlast its worker's last sign of life.
Micros Afterlife(Micros lease) { return std::max(2 * lease, 11 * kSecond); }

// Unspecified for a lease that its worker has settled.
v1::LeaseEnd ReasonFor(LeaseEvent::Kind end) {
  if (end == LeaseEvent::kSettled) return v1::LEASE_END_UNSPECIFIED;
  if (end == LeaseEvent::kCancelled) return v1::LEASE_END_CANCELLED;
  return end == LeaseEvent::kTimedOut ? v1::LEASE_END_TIMED_OUT : v1::LEASE_END_LOST;
}

template <typename... Words>
void RequireOfStream(bool holds, const char* check, StreamNumber number, const Words&... what) {
  if (!holds) throw Violation(check, absl::StrCat("stream ", number, " ", what...));
}

}  // namespace

StreamChecks::StreamChecks(World* world) : world_(world) {
  world->oracle().set_lease_watcher([this](const LeaseEvent& event) { OnLease(event); });
}

void StreamChecks::OnLease(const LeaseEvent& event) {
  const Micros now = world_->now();
  if (event.kind == LeaseEvent::kGranted) {
    leases_[event.token] = {.task_id = std::string(event.task_id), .ends_by = now + event.left, .duration = event.left};
  }
  Lease& lease = leases_.at(event.token);
  for (StreamNumber number = 0; event.kind == LeaseEvent::kExpired && number < streams_.size(); ++number) {
    const Stream& stream = streams_[number];
    const auto slot = stream.slots.find(event.token);
    if (slot == stream.slots.end()) continue;
    RequireOfStream(ExplainsExpiry(stream, slot->second, lease), "the lease of a healthy worker does not expire",
                    number, "loses token ", event.token, " after ", Silence(number) / kMillisecond, " ms of silence");
    if (calm_since_.has_value() && stream.open && Silence(number) > kHealthySilence)
      seen_.insert("silence ends a lease");
    if (!stream.open) seen_.insert("closing ends a lease");
  }
  lease.changed_at = now;
  if (event.kind != LeaseEvent::kGranted && event.kind != LeaseEvent::kExtended) lease.end = event.kind;
}

bool StreamChecks::ExplainsExpiry(const Stream& stream, const Slot& slot, const Lease& lease) const {
  const Micros now = world_->now();
  if (!stream.open || slot.settled_here || now - stream.heard_at > kHealthySilence) return true;
  if (std::max({stream.silent_at, stream.paused_at, slot.let_down_at}) >= lease.changed_at) return true;
  if (!slot.renewing.empty() && now - *slot.renewing.begin() > kPromptRenewal) return true;
  if (now - lease.changed_at < stream.terms.lease - kLeaseShortfall) return true;
  return now - slot.since <= kPromptRenewal + (slot.held ? 0 : stream.terms.lease / 3) + kLeaseShortfall;
}

StreamNumber StreamChecks::OnOpened(const StreamTerms& terms, const std::vector<TaskRef>& held) {
  Stream& stream = streams_.emplace_back(Stream{.terms = terms, .heard_at = world_->now()});
  for (const TaskRef& task : held) stream.slots[task.token] = {.since = world_->now(), .held = true};
  return streams_.size() - 1;
}

void StreamChecks::OnHeard(StreamNumber number) {
  Stream& stream = streams_[number];
  if (Silence(number) > kQuiet) stream.quiet_at = world_->now();
  if (Silence(number) > kHealthySilence) stream.silent_at = world_->now();
  stream.heard_at = world_->now();
}

void StreamChecks::OnGap(StreamNumber number) {
  streams_[number].gap_at = world_->now();
  for (auto& [token, slot] : streams_[number].slots) {
    slot.hears_settling = slot.hears_end = false;
    if (!leases_.at(token).settling) seen_.insert("a gap in the news");
  }
}

void StreamChecks::OnDelivered(StreamNumber number, uint64_t token) {
  Stream& stream = streams_[number];
  stream.slots[token] = {.since = world_->now(), .hears_settling = true, .hears_end = !leases_.at(token).end};
  const auto tasks = std::ranges::count_if(stream.slots, [this](const auto& entry) {
    const Lease& lease = leases_.at(entry.first);
    return !lease.settling && (!lease.end.has_value() || entry.second.hears_settling);
  });
  RequireOfStream(std::cmp_less_equal(tasks, stream.terms.concurrency), "a stream keeps to its concurrency", number,
                  "has ", tasks, " tasks with token ", token, ", but asked for ", stream.terms.concurrency);
}

void StreamChecks::OnTold(StreamNumber number, const v1::EndedLease& ended) {
  constexpr char kTrue[] = "a worker is told the truth about its leases";
  const std::string what = absl::StrCat("is told ", v1::LeaseEnd_Name(ended.reason()), " for ", ended.lease_token());
  const auto slot = streams_[number].slots.find(ended.lease_token());
  RequireOfStream(slot != streams_[number].slots.end(), kTrue, number, what, ", which it never had");
  RequireOfStream(!std::exchange(slot->second.told, true), kTrue, number, what, " again");
  const Lease& lease = leases_.at(ended.lease_token());
  RequireOfStream(ended.task_id() == lease.task_id, kTrue, number, what, " with task ", ended.task_id());
  if (!lease.end.has_value()) return RequireOfStream(false, kTrue, number, what, ", which is live");
  const bool exact = slot->second.hears_end && calm_since_.has_value() && lease.changed_at >= *calm_since_;
  RequireOfStream(ended.reason() == ReasonFor(*lease.end) || (ended.reason() == v1::LEASE_END_LOST && !exact), kTrue,
                  number, what, " instead of ", v1::LeaseEnd_Name(ReasonFor(*lease.end)));
  seen_.insert(v1::LeaseEnd_Name(ended.reason()));
}

void StreamChecks::OnSettledOnStream(StreamNumber number, uint64_t token) {
  const auto slot = streams_[number].slots.find(token);
  if (slot != streams_[number].slots.end()) slot->second.settled_here = true;
}

void StreamChecks::OnRenewing(StreamNumber number, uint64_t token) {
  constexpr char kOwn[] = "a node renews only what an open stream has";
  Stream& stream = streams_[number];
  const auto slot = stream.slots.find(token);
  RequireOfStream(stream.open, kOwn, number, "is closed, but token ", token, " is renewed");
  RequireOfStream(slot != stream.slots.end() && !slot->second.settled_here, kOwn, number, "lacks token ", token);
  RequireOfStream(Silence(number) + stream.terms.lease <= Afterlife(stream.terms.lease),
                  "a silent worker's leases are not renewed", number, "renews token ", token, " after ",
                  Silence(number) / kMillisecond, " ms of silence");
  slot->second.renewing.insert(world_->now());
}

void StreamChecks::OnRenewed(StreamNumber number, uint64_t token, Micros since, bool extended) {
  Stream& stream = streams_[number];
  Slot& slot = stream.slots.at(token);
  slot.renewing.erase(slot.renewing.find(since));
  if (!extended || world_->now() - since > kPromptRenewal) slot.let_down_at = world_->now();
  if (!extended || since <= stream.gap_at || leases_.at(token).end.has_value()) return;
  slot.hears_settling = slot.hears_end = true;
  if (slot.held) seen_.insert("a lease moves to another stream");
  if (world_->now() - slot.since > 3 * stream.terms.lease) seen_.insert("a task outlasts three leases");
}

bool StreamChecks::MustKnow(const Stream& stream, const Slot& slot, Micros happened) const {
  if (!calm_since_.has_value()) return false;
  const Micros now = world_->now();
  const Micros from = std::max({happened, slot.since, *calm_since_});
  if (slot.hears_end) return now > from + kCalmSlack;
  const Micros finding_out = stream.terms.lease / 3 + absl::ToInt64Microseconds(api::kDoubt) + kCalmSlack;
  return now - stream.heard_at <= kQuiet && now > std::max({from, stream.quiet_at, stream.gap_at}) + finding_out;
}

void StreamChecks::CheckStream(StreamNumber number, size_t slots_taken) {
  const Stream& stream = streams_[number];
  size_t unsettled = 0;
  for (const auto& [token, slot] : stream.slots) {
    if (slot.settled_here) continue;
    Lease& lease = leases_.at(token);
    const Micros ends_by =
        std::min(stream.heard_at + Afterlife(stream.terms.lease), world_->now() + stream.terms.lease);
    lease.ends_by = std::max(lease.ends_by, ends_by);
    if (lease.settled_at.has_value() && MustKnow(stream, slot, *lease.settled_at)) {
      seen_.insert("a call frees a slot");
    } else {
      ++unsettled;
    }
    RequireOfStream(!lease.end.has_value() || lease.settling || slot.told || !MustKnow(stream, slot, lease.changed_at),
                    "a worker is told when a lease ends", number, "has not heard of token ", token);
  }
  RequireOfStream(!calm_since_.has_value() || slots_taken <= unsettled, "a settled task frees its slot", number, "has ",
                  slots_taken, " slots taken by ", unsettled, " tasks");
}

void StreamChecks::CheckLeasesEnd() {
  if (!calm_since_.has_value()) return;
  for (const auto& [token, lease] : leases_) {
    // A renewal that a fault held up counts from its commit, and a stall spares leases for a while.
    const Micros after_faults = *calm_since_ + std::max(lease.duration, replica::kAfterStallUs);
    const Micros late = world_->now() - std::max(lease.ends_by, after_faults);
    if (lease.end.has_value() || late <= kCalmSlack) continue;
    throw Violation("a lease without a worker ends",
                    absl::StrCat("token ", token, " is live ", late / kMillisecond, " ms too long"));
  }
}

std::vector<TaskRef> StreamChecks::LiveLeases() const {
  std::vector<TaskRef> live;
  for (const auto& [token, lease] : leases_) {
    if (!lease.end.has_value()) live.push_back({.task_id = lease.task_id, .token = token});
  }
  return live;
}

}  // namespace fila::sim
