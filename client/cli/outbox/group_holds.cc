#include "client/cli/outbox/group_holds.h"

#include <algorithm>
#include <utility>

namespace fila::cli {
namespace {

constexpr size_t kHeldGroupsMax = 10'000;  // of a queue; each read names them all
constexpr size_t kTriedGroupsMax = 16;     // in one read; each can cost a call
constexpr absl::Duration kGroupPauseMin = absl::Milliseconds(20);
constexpr absl::Duration kGroupPauseMax = absl::Seconds(1);
// After a read that found all rows, the queue rests this many times as long as that took.
constexpr int kPassingRestFactor = 4;
constexpr absl::Duration kPassingRestMax = absl::Seconds(5);
constexpr absl::Duration kQueueForgottenAfter = absl::Minutes(1);

}  // namespace

bool GroupHolds::Has(const OutboxRow& row) const {
  const auto queue = queues_.find(row.queue);
  return queue != queues_.end() && queue->second.groups.contains(row.group);
}

bool GroupHolds::Rests(const std::string& queue, absl::Time now) const {
  const auto held = queues_.find(queue);
  return held != queues_.end() && now < held->second.rests_until;
}

std::vector<OutboxTable::HeldGroup> GroupHolds::ToRead(const std::string& queue, absl::Time now) const {
  const auto held = queues_.find(queue);
  if (held == queues_.end()) return {};
  std::vector<const std::pair<const std::string, Group>*> by_time;
  for (const auto& group : held->second.groups) by_time.push_back(&group);
  std::ranges::sort(by_time, {}, [](const auto* group) { return group->second.until; });
  std::vector<OutboxTable::HeldGroup> groups;
  for (const auto* entry : by_time) {
    const Group& group = entry->second;
    const bool tried = !held->second.others_next && group.until <= now && groups.size() < kTriedGroupsMax;
    groups.push_back({.name = entry->first, .first_id = group.first_id, .rows = tried ? group.rows : 0});
  }
  return groups;
}

void GroupHolds::NoteRead(const std::vector<OutboxTable::Share>& shares, const OutboxTable::Rows& read,
                          absl::Time now) {
  for (const OutboxTable::Share& share : shares) {
    if (share.held.empty()) continue;
    std::map<std::string, size_t> found;
    size_t rows = 0;
    for (const OutboxRow& row : read.rows) {
      if (row.queue != share.queue) continue;
      ++found[row.group];
      ++rows;
    }
    Queue& queue = queues_[share.queue];
    const bool found_all = !read.more && rows < share.rows;
    queue.others_next = !found_all && rows > 0 && share.held.front().rows > 0;
    queue.rests_until = found_all ? now + std::min(kPassingRestFactor * read.took, kPassingRestMax) : now;
    for (const OutboxTable::HeldGroup& group : share.held) {
      if (found_all && group.rows > 0 && found[group.name] < group.rows) queue.groups.erase(group.name);
    }
  }
}

bool GroupHolds::Hold(const OutboxRow& row, absl::Time now) {
  Queue& queue = queues_[row.queue];
  if (queue.groups.size() == kHeldGroupsMax && !queue.groups.contains(row.group)) return false;
  Group& group = queue.groups[row.group];
  group.first_id = row.key.id;
  group.pause = std::clamp(2 * group.pause, kGroupPauseMin, kGroupPauseMax);
  group.until = now + group.pause;
  group.rows = std::max<size_t>(1, group.rows / 4);
  return true;
}

bool GroupHolds::Ease(const OutboxRow& row) {
  if (!Has(row)) return false;
  Queue& queue = queues_[row.queue];
  queue.rests_until = absl::InfinitePast();
  Group& group = queue.groups[row.group];
  group.pause = absl::ZeroDuration();
  if (++group.rows >= kRoundRowsMax) queue.groups.erase(row.group);
  return true;
}

// Such a queue has not been read, because it has no rows.
void GroupHolds::ForgetOld(absl::Time now) {
  std::erase_if(queues_, [now](const auto& queue) {
    return std::ranges::all_of(queue.second.groups,
                               [now](const auto& group) { return now - group.second.until > kQueueForgottenAfter; });
  });
}

}  // namespace fila::cli
