// Sets list their members, share tasks, and cancel and redrive them.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/queue/rows/sets/set_rows.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

using storage::v1::MemberState;

constexpr char kListed[] = "a set counts each member once, and lists it";
constexpr char kSpared[] = "a set cancels only the tasks that nobody else wants";
constexpr int64_t kMembersKeptUs = 600 * kSecond;
constexpr MemberState kNoMember = storage::v1::MEMBER_STATE_UNSPECIFIED;
constexpr MemberState kPendingMember = storage::v1::MEMBER_STATE_PENDING;
constexpr MemberState kDoneMember = storage::v1::MEMBER_STATE_DONE;
constexpr MemberState kDeadMember = storage::v1::MEMBER_STATE_DEAD;
constexpr MemberState kCancelledMember = storage::v1::MEMBER_STATE_CANCELLED;

bool IsFinal(MemberState state) { return state == kDoneMember || state == kCancelledMember; }

std::vector<storage::v1::FoundMember> AllMembers(const queue::Table& table, uint64_t set) {
  return queue::FindMembers(table, set, 0, SIZE_MAX);
}

}  // namespace

void QueueOracle::Recount(Set* set, MemberState before, MemberState after) {
  if (set->finished || before == after) return;
  const auto count = [set](MemberState state) -> uint64_t& {
    return state == kPendingMember ? set->members : state == kDoneMember ? set->done : set->failed;
  };
  if (before != kNoMember) --count(before);
  if (after != kNoMember) ++count(after);
  KeepAlive(set);
}

void QueueOracle::Enlist(Set* set, const Task& task) {
  const uint32_t queue = queues_.at(task.queue).number;
  const uint64_t number = set->listed.contains(task.identity) ? set->listed.at(task.identity).number : 0;
  std::erase_if(set->listed, [&](const auto& known) {
    const Listed& old = known.second;
    const bool is_namesake = old.queue_number == queue && old.id == task.id && !old.outlived && !old.withdrawn;
    if (known.first != task.identity && !(is_namesake && (old.purged || old.state == kCancelledMember))) return false;
    Recount(set, old.state, kNoMember);
    return true;
  });
  const MemberState state = task.state == Task::State::kEnded  ? kDoneMember
                            : task.state == Task::State::kDead ? kDeadMember
                                                               : kPendingMember;
  set->listed[task.identity] = {
      .state = state, .queue = task.queue, .queue_number = queue, .id = task.id, .number = number};
  Recount(set, kNoMember, state);
}

void QueueOracle::Share(const std::string& name, Ticket call, Task* task) {
  if (name.empty() || apply_version_ < queue::kApplyVersionOfSetMembers) return;
  if (!TakesMembers(name, call)) return OnSetNotOpen(name, call);
  Set& set = sets_.at(name);
  const auto known = set.listed.find(task->identity);
  if (!set.lists_members || (known != set.listed.end() && !known->second.withdrawn)) return;
  if (task->identity == 0) task->identity = ++identities_;
  Enlist(&set, *task);
  const bool is_open = task->state == Task::State::kReady || task->state == Task::State::kLeased;
  if (is_open && task->member.set.empty()) task->member = {name, set.number};
}

void QueueOracle::Announce(const Task& task, MemberState state) {
  const uint32_t queue = queues_.at(task.queue).number;
  for (auto& [name, set] : sets_) {
    if (IsFinal(state) && task.identity != 0 && set.identity == task.identity) {
      set.forget_us = now_.cluster_time_us + kMembersKeptUs;
    }
    for (auto& [identity, member] : set.listed) {
      if (identity != task.identity) {
        member.outlived |= IsFinal(state) && member.queue_number == queue && member.id == task.id;
      } else if (!member.withdrawn && !member.purged && !IsFinal(member.state)) {
        member.queue = task.queue;
        member.queue_number = queue;
        Recount(&set, std::exchange(member.state, state), state);
      }
    }
  }
}

void QueueOracle::AnnouncePurge(const Task& task) {
  if (task.identity == 0 || task.state == Task::State::kEnded) return;
  for (auto& [name, set] : sets_) {
    if (set.identity == task.identity) {
      set.forget_us = now_.cluster_time_us + kMembersKeptUs;
      set.lingers = true;
    }
    const auto known = set.listed.find(task.identity);
    if (known != set.listed.end() && !known->second.withdrawn) known->second.purged = true;
  }
}

void QueueOracle::Relist(Task* task) {
  Announce(*task, kPendingMember);
  if (!task->member.set.empty() || SetOf(task->listed_in).empty()) return;
  const Set& own = sets_.at(task->listed_in.set);
  if (!own.finished && !own.listed.at(task->identity).withdrawn) task->member = task->listed_in;
}

void QueueOracle::FollowPurges(Set* set, const queue::Table& table) {
  const std::vector<storage::v1::FoundMember> found = AllMembers(table, set->number);
  Require(found.size() == set->listed.size(), kListed, found.size(), " members instead of ", set->listed.size());
  auto shown = found.begin();
  for (auto& [identity, member] : set->listed) {
    const bool is_cancelled = shown++->membership().task().state() == kCancelledMember;
    if (!member.purged || !is_cancelled) continue;
    member.purged = false;
    Recount(set, std::exchange(member.state, kCancelledMember), kCancelledMember);
  }
}

std::optional<bool> QueueOracle::IsWantedElsewhere(const Set& set, const Task& task) const {
  if (task.listed_in.set.empty()) return true;
  for (const auto& [name, other] : sets_) {
    const auto known = other.listed.find(task.identity);
    if (&other != &set && known != other.listed.end() && !known->second.withdrawn) return true;
  }
  if (orphans_.contains(task.identity)) return std::nullopt;
  return false;
}

// The workload names one member at a time.
void QueueOracle::OnChangeMembers(const storage::v1::ChangeSetCommand& command,
                                  const storage::v1::SetOutcome& outcome) {
  const storage::v1::SeenMember& seen = (command.has_cancel() ? command.cancel() : command.redrive()).members(0);
  const auto expect = [&](uint64_t changed, uint64_t spared) {
    Require(outcome.changed() == changed && outcome.spared() == spared, kSpared, "member ", seen.number(), " of set ",
            seen.set(), " gets '", outcome.ShortDebugString(), "'");
  };
  const auto known = std::ranges::find(sets_, seen.set(), [](const auto& one) { return one.second.number; });
  if (known == sets_.end()) return expect(0, 0);
  Set& set = known->second;
  const auto found = std::ranges::find(set.listed, seen.number(), [](const auto& one) { return one.second.number; });
  if (found == set.listed.end()) return expect(0, 0);
  Listed& member = found->second;
  if (member.withdrawn || member.purged || member.queue_number != seen.queue_number() ||
      member.state != (command.has_cancel() ? kPendingMember : kDeadMember)) {
    return expect(0, 0);
  }
  Task& task = tasks_.at(KeyOf(member.queue, member.id));
  if (command.has_redrive() || !IsWantedElsewhere(set, task).value_or(outcome.spared() > 0)) {
    command.has_redrive() ? Revive(&task, 0) : Remove(&task);
    return expect(1, 0);
  }
  member.withdrawn = true;
  Recount(&set, std::exchange(member.state, kCancelledMember), kCancelledMember);
  if (task.member.number == set.number) task.member = {};
  expect(0, 1);
}

void QueueOracle::CheckMembers(const Set& set, const queue::Table& table) const {
  const std::vector<storage::v1::FoundMember> found = AllMembers(table, set.number);
  Require(found.size() == set.listed.size(), kListed, found.size(), " members instead of ", set.listed.size());
  auto shown = found.begin();
  for (const auto& [identity, member] : set.listed) {
    const storage::v1::MemberTask& task = shown->membership().task();
    Require(task.task_id() == member.id && task.queue() == member.queue &&
                (task.state() == member.state || (member.purged && task.state() == kCancelledMember)),
            kListed, "member '", task.ShortDebugString(), "' must be ", member.id, " of ", member.queue, " in state ",
            member.state);
    member.number = shown++->number();
  }
}

}  // namespace fila::sim
