#include "server/frontend/shared/workers/worker_registry.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "absl/time/clock.h"
#include "common/text/cut_text.h"
#include "common/text/names.h"
#include "server/frontend/shared/requests/limits.h"

namespace fila::api {
namespace {

// A full registry makes room for this many workers at once, so that it rarely has to.
constexpr size_t kSightingsFreed = kSightingsMax / 4;

// A user agent can be any bytes.
std::string_view DescriptionOf(std::string_view text) {
  text = CutText(text, kWorkerTextBytesMax);
  return IsUtf8(text) ? text : std::string_view();
}

// A call that says less than an earlier one changes nothing.
void Describe(std::string_view text, std::string* known) {
  if (text == *known) return;
  text = DescriptionOf(text);
  if (!text.empty()) known->assign(text);
}

void AppendWorkerKey(const WorkerCall& call, std::string* key) {
  key->append(call.worker_id);
  if (!call.worker_id.empty()) return;
  for (const std::string_view part : {call.address, call.host, call.library, call.user_agent}) {
    key->append(1, '\1').append(DescriptionOf(part));  // no id has a control character
  }
}

}  // namespace

absl::Time SteadyTime() {
  return absl::UnixEpoch() + absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

std::string WorkerKey(const WorkerCall& call) {
  std::string key;
  AppendWorkerKey(call, &key);
  return key;
}

WorkerRegistry::Visit& WorkerRegistry::Visit::operator=(Visit&& other) noexcept {
  End();
  registry_ = other.registry_;
  entry_ = std::exchange(other.entry_, nullptr);
  asking_ = std::exchange(other.asking_, false);
  return *this;
}

void WorkerRegistry::Visit::Ask() {
  if (entry_ == nullptr || std::exchange(asking_, true)) return;
  const std::lock_guard lock(registry_->mutex_);
  ++entry_->asking;
}

void WorkerRegistry::Visit::Answer(const storage::v1::LeaseOutcome& leases) {
  if (entry_ == nullptr) return;
  const absl::Time now = registry_->clock_();
  const std::lock_guard lock(registry_->mutex_);
  if (std::exchange(asking_, false)) --entry_->asking;
  entry_->heard = now;
  if (!leases.tasks().empty()) registry_->NoteDelivery(leases, entry_);
}

void WorkerRegistry::Visit::Hear() {
  if (entry_ == nullptr) return;
  const absl::Time now = registry_->clock_();
  const std::lock_guard lock(registry_->mutex_);
  entry_->heard = now;
}

void WorkerRegistry::Visit::Close(Parting parting) {
  Entry* const entry = std::exchange(entry_, nullptr);
  if (entry == nullptr) return;
  const absl::Time now = registry_->clock_();
  const std::lock_guard lock(registry_->mutex_);
  if (std::exchange(asking_, false)) --entry->asking;
  --entry->visits;
  entry->heard = now;
  entry->left = parting == Parting::kLeaves;
}

WorkerRegistry::Visit WorkerRegistry::Open(const WorkerCall& call) {
  const absl::Time now = clock_();
  Visit visit;
  visit.registry_ = this;
  const std::lock_guard lock(mutex_);
  visit.entry_ = &Note(call, now);
  ++visit.entry_->visits;
  visit.entry_->asked = now;
  visit.entry_->busy_until = absl::InfinitePast();
  return visit;
}

void WorkerRegistry::Hear(const WorkerCall& call, absl::Duration lease) {
  const absl::Time now = clock_();
  const std::lock_guard lock(mutex_);
  Entry& entry = Note(call, now);
  entry.busy_until = now + lease;
  entry.lease = std::max(entry.lease, lease);
}

// A worker that is stopping still finishes its tasks, so this does not undo its leaving.
void WorkerRegistry::HearHolder(std::string_view queue, uint64_t token, absl::Duration lease) {
  const absl::Time now = clock_();
  const std::lock_guard lock(mutex_);
  const auto delivery = deliveries_.lower_bound(token);
  if (delivery == deliveries_.end()) return;
  Entry& entry = *delivery->second;
  if (token < entry.first_token || entry.seen.queue() != queue) return;
  entry.heard = now;
  entry.lease = std::max(entry.lease, lease);
}

peer::v1::RollCallResponse WorkerRegistry::Report() {
  const absl::Time now = clock_();
  peer::v1::RollCallResponse report;
  const std::lock_guard lock(mutex_);
  ForgetOld(now);
  report.set_cut_short(entries_.size() > kSightingsMax);
  for (const auto& [key, entry] : entries_) {
    if (static_cast<size_t>(report.sightings_size()) == kSightingsMax) break;
    peer::v1::Sighting& sighting = *report.add_sightings() = entry.seen;
    sighting.set_presence(PresenceOf(entry, now));
    if (entry.asking == 0 && now > entry.heard) sighting.set_silent_us(absl::ToInt64Microseconds(now - entry.heard));
  }
  return report;
}

WorkerRegistry::BusySince WorkerRegistry::FindBusy(absl::Time now) const {
  BusySince busy;
  for (const auto& [key, entry] : entries_) {
    if (entry.busy_until > now && !entry.left) busy.emplace(entry.seen.worker_id(), entry.asked);
  }
  for (const auto& [key, entry] : entries_) {
    const auto since = busy.find(entry.seen.worker_id());
    if (since != busy.end()) since->second = std::max(since->second, entry.asking > 0 ? now : entry.asked);
  }
  return busy;
}

bool WorkerRegistry::IsBusyElsewhere(const Entry& entry, const BusySince& busy) {
  const auto since = busy.find(entry.seen.worker_id());
  return !entry.left && since != busy.end() && since->second < entry.heard + kWorkerLinger;
}

peer::v1::Presence WorkerRegistry::PresenceOf(const Entry& entry, absl::Time now) {
  if (entry.asking > 0) return peer::v1::PRESENCE_WAITING;
  if (entry.visits > 0) return peer::v1::PRESENCE_CONNECTED;
  const bool may_poll = !entry.left && !entry.seen.library().starts_with("fila-");
  if (now - entry.heard < (may_poll ? kWorkerLinger : kWorkerGrace)) return peer::v1::PRESENCE_RECENT;
  return entry.left ? peer::v1::PRESENCE_LEFT : peer::v1::PRESENCE_SILENT;
}

WorkerRegistry::Entry& WorkerRegistry::Note(const WorkerCall& call, absl::Time now) {
  key_.assign(call.queue).append(1, ' ');
  AppendWorkerKey(call, &key_);
  auto found = entries_.find(key_);
  if (found == entries_.end()) {
    if (entries_.size() >= full_at_) MakeRoom(now);
    found = entries_.try_emplace(key_).first;
    found->second.seen.set_queue(std::string(call.queue));
    found->second.seen.set_worker_id(std::string(call.worker_id));
  }
  Entry& entry = found->second;
  Describe(call.host, entry.seen.mutable_host());
  Describe(call.library, entry.seen.mutable_library());
  Describe(call.user_agent, entry.seen.mutable_user_agent());
  Describe(call.address, entry.seen.mutable_address());
  entry.heard = now;
  entry.left = false;
  return entry;
}

// The tokens of one delivery follow each other.
void WorkerRegistry::NoteDelivery(const storage::v1::LeaseOutcome& leases, Entry* entry) {
  const storage::v1::LeasedTaskOutcome& last = *leases.tasks().rbegin();
  // This machine's clock is good enough: this only decides how long the worker's description is kept.
  const absl::Duration lease = absl::FromUnixMicros(last.deadline_us()) - absl::Now();
  entry->lease = std::clamp(lease, entry->lease, std::max(entry->lease, kLeaseDurationMax));
  auto place = deliveries_.extract(entry->last_token);
  bool placed = false;
  if (place.empty()) {
    placed = deliveries_.emplace(last.token(), entry).second;
  } else {
    place.key() = last.token();
    placed = deliveries_.insert(std::move(place)).inserted;
  }
  // Workers without an id can repeat each other's request, and get the same leases.
  entry->last_token = placed ? last.token() : 0;
  entry->first_token = leases.tasks(0).token();
}

WorkerRegistry::Entries::iterator WorkerRegistry::Erase(Entries::iterator entry) {
  deliveries_.erase(entry->second.last_token);
  return entries_.erase(entry);
}

void WorkerRegistry::ForgetOld(absl::Time now) {
  const BusySince busy = FindBusy(now);
  for (auto at = entries_.begin(); at != entries_.end();) {
    const Entry& entry = at->second;
    const bool old = entry.visits == 0 && now - entry.heard >= entry.lease + kWorkerLinger;
    at = old && !IsBusyElsewhere(entry, busy) ? Erase(at) : std::next(at);
  }
}

// Forgets the oldest workers of the queues that have the most. So a caller that uses a new id for each call does not
// push out the workers of other queues.
void WorkerRegistry::MakeRoom(absl::Time now) {
  ForgetOld(now);
  struct Idle {
    absl::Time heard;
    Entries::iterator at;
    size_t newer = 0;  // in its queue
  };
  std::vector<Idle> idle;
  for (auto at = entries_.begin(); at != entries_.end(); ++at) {
    if (at->second.visits == 0) idle.push_back({.heard = at->second.heard, .at = at});
  }
  std::ranges::sort(idle, std::greater(), &Idle::heard);
  std::unordered_map<std::string_view, size_t> counts;
  for (Idle& one : idle) one.newer = counts[one.at->second.seen.queue()]++;
  std::ranges::stable_sort(idle, std::less(), &Idle::newer);
  for (; !idle.empty() && entries_.size() > kSightingsMax - kSightingsFreed; idle.pop_back()) Erase(idle.back().at);
  full_at_ = entries_.size() + kSightingsFreed;
}

}  // namespace fila::api
