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

bool Counts(const QueueOracle::Set& set, uint64_t identity) {
  return !set.finished && set.listed.contains(identity) && !set.listed.at(identity).withdrawn;
}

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
  const MemberState state = task.state == Task::State::kEnded  ? kDoneMember
                            : task.state == Task::State::kDead ? kDeadMember
                                                               : kPendingMember;
  const uint64_t number = set->listed.contains(task.identity) ? set->listed.at(task.identity).number : 0;
  Enlist(set, task.identity,
         {.state = state,
          .queue = task.queue,
          .queue_number = queues_.at(task.queue).number,
          .id = task.id,
          .number = number});
}

void QueueOracle::Enlist(Set* set, uint64_t identity, const Listed& member) {
  uint64_t replaced = 0;
  for (auto& [known, old] : set->listed) {
    const bool is_namesake = old.inner_set == member.inner_set &&
                             (!old.inner_set.empty() || (old.queue == member.queue && old.id == member.id));
    // A purged task is swept before its id is used again.
    const bool has_ended =
        IsFinal(old.state) || (old.purged && old.inner_set.empty() && old.queue_number == member.queue_number);
    if (is_namesake && has_ended && !std::exchange(old.outlived, true)) replaced = known;
  }
  if (set->listed.contains(identity)) replaced = identity;
  if (auto old = set->listed.extract(replaced)) Recount(set, old.mapped().state, kNoMember);
  set->listed[identity] = member;
  Recount(set, kNoMember, member.state);
}

void QueueOracle::TellParents() {
  for (bool changed = true; std::exchange(changed, false);) {
    for (auto& [name, set] : sets_) {
      const auto parent =
          std::ranges::find(sets_, set.parent.number, [](const auto& one) { return one.second.number; });
      if (parent == sets_.end() || !parent->second.listed.contains(set.identity)) continue;
      const bool has_failed = set.closed && set.members == 0 && set.require_success && set.failed > 0;
      const MemberState state = has_failed ? kDeadMember : kPendingMember;
      const MemberState before = std::exchange(parent->second.listed.at(set.identity).state, state);
      Recount(&parent->second, before, state);
      changed |= before != state;
    }
  }
}

void QueueOracle::SettleSetsAndKeys() {
  for (bool more = true; more;) {
    FinishSets();
    FollowHolds();
    OutrunInGroups();
    TellParents();
    more = apply_version_ >= queue::kApplyVersionOfSetMembers &&
           std::ranges::any_of(sets_, [](const auto& known) { return CanFinish(known.second); });
  }
}

void QueueOracle::Share(const std::string& name, Ticket call, Task* task) {
  if (apply_version_ < queue::kApplyVersionOfSetMembers) return;
  task->wanted_alone |= name.empty();
  if (name.empty()) return;
  if (!TakesMembers(name, call)) return OnSetNotOpen(name, call);
  Set& set = sets_.at(name);
  const auto known = set.listed.find(task->identity);
  if (!set.lists_members || (known != set.listed.end() && !known->second.withdrawn)) return;
  if (task->identity == 0) task->identity = ++identities_;
  Enlist(&set, *task);
  const bool is_open = task->state == Task::State::kReady || task->state == Task::State::kLeased;
  if (is_open && (SetOf(task->member).empty() || sets_.at(task->member.set).finished))
    task->member = {name, set.number};
}

void QueueOracle::Announce(const Task& task, MemberState state) {
  const uint32_t queue = queues_.at(task.queue).number;
  for (auto& [name, set] : sets_) {
    if (IsFinal(state) && task.identity != 0 && set.identity == task.identity) {
      set.forget_us = now_.cluster_time_us + kMembersKeptUs;
    }
    for (auto& [identity, member] : set.listed) {
      if (identity == task.identity && !member.withdrawn && !member.purged && !IsFinal(member.state)) {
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

void QueueOracle::Relist(Task* task, const Membership& died_in) {
  Announce(*task, kPendingMember);
  for (const Membership& own : {task->listed_in, died_in}) {
    if (task->member.set.empty() && !SetOf(own).empty() && Counts(sets_.at(own.set), task->identity))
      task->member = own;
  }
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

bool QueueOracle::IsWantedElsewhere(const Set& set, const Task& task) const {
  const auto waits = [&](const auto& other) { return &other.second != &set && Counts(other.second, task.identity); };
  return task.wanted_alone || task.listed_in.set.empty() || std::ranges::any_of(sets_, waits);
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
  if (command.has_redrive() || !IsWantedElsewhere(set, task)) {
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
