#include "server/frontend/shared/workers/roster.h"

#include <algorithm>
#include <iterator>

#include "server/frontend/shared/workers/worker_registry.h"

namespace fila::api {
namespace {

using peer::v1::Sighting;

bool HasOpenCall(const Sighting& seen) {
  return seen.presence() == peer::v1::PRESENCE_WAITING || seen.presence() == peer::v1::PRESENCE_CONNECTED;
}

bool IsPresent(const Sighting& seen) { return HasOpenCall(seen) || seen.presence() == peer::v1::PRESENCE_RECENT; }

// It has tasks and asks for none. So it can be silent in its other queues without having left them.
bool IsBusy(const Roster::Seats& seats) {
  const auto holds = [](const auto& seat) {
    return seat.second.leased > 0 && seat.second.seen.presence() != peer::v1::PRESENCE_LEFT;
  };
  const auto waits = [](const auto& seat) { return seat.second.seen.presence() == peer::v1::PRESENCE_WAITING; };
  return std::ranges::any_of(seats, holds) && std::ranges::none_of(seats, waits);
}

}  // namespace

void MergeSighting(const Sighting& from, Sighting* to) {
  if (from.presence() == peer::v1::PRESENCE_UNSPECIFIED) return;
  const bool newer = to->presence() == peer::v1::PRESENCE_UNSPECIFIED || from.silent_us() < to->silent_us();
  const auto take = [newer](const std::string& text, std::string* known) {
    if (known->empty() || (newer && !text.empty())) *known = text;
  };
  take(from.host(), to->mutable_host());
  take(from.library(), to->mutable_library());
  take(from.user_agent(), to->mutable_user_agent());
  take(from.address(), to->mutable_address());
  if (newer) to->set_silent_us(from.silent_us());
  // An open call outweighs any that has ended.
  const bool stronger = HasOpenCall(from) ? !HasOpenCall(*to) || from.presence() == peer::v1::PRESENCE_WAITING
                                          : !HasOpenCall(*to) && newer;
  if (stronger) to->set_presence(from.presence());
}

void Roster::Add(const Sighting& sighting) {
  const std::string key = WorkerKey({.queue = sighting.queue(),
                                     .worker_id = sighting.worker_id(),
                                     .host = sighting.host(),
                                     .library = sighting.library(),
                                     .user_agent = sighting.user_agent(),
                                     .address = sighting.address()});
  const auto [seat, is_new] = workers_[key].try_emplace(sighting.queue());
  seat->second.seen.set_worker_id(sighting.worker_id());
  MergeSighting(sighting, &seat->second.seen);
  if (!sighting.worker_id().empty()) return;
  Unnamed& unnamed = unnamed_[sighting.queue()];
  if (is_new) unnamed.keys.push_back(key);
  unnamed.any_present = unnamed.any_present || IsPresent(sighting);
}

void Roster::Finish(const std::vector<LeaseHolder>& holders) {
  for (const LeaseHolder& holder : holders) {
    Seat& seat = workers_[KeyOfHolder(holder.queue, holder.worker_id)][holder.queue];
    seat.seen.set_worker_id(holder.worker_id);
    seat.leased = holder.leased;
  }
  for (auto worker = workers_.begin(); worker != workers_.end();) {
    Seats& seats = worker->second;
    std::erase_if(seats, [busy = IsBusy(seats)](const auto& seat) {
      const Sighting& seen = seat.second.seen;
      return seat.second.leased == 0 && !IsPresent(seen) && !(busy && seen.presence() == peer::v1::PRESENCE_SILENT);
    });
    for (const auto& [queue, seat] : seats) CountSeat(queue, seat);
    worker = seats.empty() ? workers_.erase(worker) : std::next(worker);
  }
}

void Roster::CountSeat(const std::string& queue, const Seat& seat) {
  if (seat.seen.presence() == peer::v1::PRESENCE_LEFT) return;
  if (seat.seen.presence() == peer::v1::PRESENCE_UNSPECIFIED && seat.seen.worker_id().empty()) {
    const auto unnamed = unnamed_.find(queue);
    if (unnamed != unnamed_.end() && unnamed->second.any_present) return;  // probably the leases are theirs
  }
  Attendance& attendance = queues_[queue];
  const int64_t silent_us = seat.seen.silent_us();
  attendance.silent_us = attendance.workers++ == 0 ? silent_us : std::min(attendance.silent_us, silent_us);
  if (seat.seen.presence() == peer::v1::PRESENCE_WAITING) ++attendance.waiting;
}

std::optional<Attendance> Roster::AttendanceOf(std::string_view queue) const {
  if (!complete) return std::nullopt;
  const auto found = queues_.find(queue);
  return found == queues_.end() ? Attendance{} : found->second;
}

std::string Roster::KeyOfHolder(const std::string& queue, const std::string& worker_id) const {
  if (!worker_id.empty()) return worker_id;
  const auto unnamed = unnamed_.find(queue);
  const bool only_one = unnamed != unnamed_.end() && unnamed->second.keys.size() == 1;
  return only_one ? unnamed->second.keys.front() : WorkerKey({.queue = queue});
}

}  // namespace fila::api
