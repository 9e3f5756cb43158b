// Sets count their members, and add their follow-up task when the last one has ended.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/queue/views/views.h"
#include "tests/simulation/oracle/queue_oracle.h"

namespace fila::sim {
namespace {

constexpr char kFanIn[] = "a set adds its follow-up task once, when it is closed and empty";
constexpr char kMembers[] = "a set counts each member once";
constexpr char kSetChanges[] = "a set changes once, at one index";
constexpr int64_t kFinishedKeptUs = 600 * kSecond;
constexpr int64_t kSetRefusalKeptUs = 60 * kSecond;
constexpr int kAllSets = 1000;

std::optional<storage::v1::SetState> FindSetIn(const queue::Table& table, const std::string& name) {
  const storage::v1::SetPage page = queue::ReadSets(table, name, 1);
  if (page.sets().empty() || page.sets(0).name() != name) return std::nullopt;
  return page.sets(0);
}

bool HasPurged(const QueueOracle::Set& set) {
  return set.purged > 0 || std::ranges::any_of(set.listed, [](const auto& member) { return member.second.purged; });
}

bool MeansTheSame(const QueueOracle::Set& set, const storage::v1::SetDefinition& other) {
  const storage::v1::SetDefinition& one = set.definition;
  return one.abandon_after_us() == other.abandon_after_us() && one.require_success() == other.require_success() &&
         (set.lists_members || one.count_redriven() == other.count_redriven()) &&
         one.follow_up().queue() == other.follow_up().queue() &&
         one.follow_up().tasks(0).SerializeAsString() == other.follow_up().tasks(0).SerializeAsString();
}

// Tells in which order the nodes have added the follow-up tasks of sets that finished together.
struct FollowUpRank {
  friend auto operator<=>(const FollowUpRank&, const FollowUpRank&) = default;

  uint64_t place = 0;
  int in_series = 0;  // rises among tasks that replaced each other, which have the same place
  std::string set;
};

FollowUpRank RankOfFollowUp(const queue::Table& table, const std::string& name) {
  const storage::v1::SetState set = FindSetIn(table, name).value_or(storage::v1::SetState());
  FollowUpRank rank{.set = name};
  for (std::string id = set.task_id(); !id.empty(); --rank.in_series) {
    const auto page = queue::ReadTask(table, set.queue(), id);
    if (!page || page->tasks().empty()) break;
    rank.place = page->tasks(0).place();
    id = page->tasks(0).replaced_by();
  }
  return rank;
}

}  // namespace

void QueueOracle::OnChangeSet(const storage::v1::ChangeSetCommand& command, const storage::v1::SetOutcome& outcome) {
  const auto expect = [&](storage::v1::SetStatus status) {
    Require(outcome.status() == status, kSetChanges, "set ", command.name(), " answers ", outcome.status(),
            " instead of ", status);
  };
  if (apply_version_ < queue::kApplyVersionOfSets) return expect(storage::v1::SET_STATUS_TOO_EARLY);
  if (IsRepeat(&own_outcomes_, command.request_id(), outcome.SerializeAsString())) return;
  if (command.has_cancel() || command.has_redrive()) return OnChangeMembers(command, outcome);
  auto known = sets_.find(command.name());
  if (command.has_open() && known != sets_.end() && known->second.name_free_us != 0 &&
      known->second.name_free_us <= now_.cluster_time_us) {
    auto old = sets_.extract(known);
    old.key() = absl::StrCat(kFollowUpPrefix, old.key(), ":", old.mapped().number);
    sets_.insert(std::move(old));
    known = sets_.end();
  }
  const bool meant = known != sets_.end() && known->second.number == command.number();
  if (command.remove()) {
    if (meant) ForgetSet(command.name());
    return expect(storage::v1::SET_STATUS_OK);
  }
  if (command.close() && !meant) return expect(storage::v1::SET_STATUS_NOT_FOUND);
  const bool accepts =
      command.accept_failures() && !known->second.finished && std::exchange(known->second.require_success, false);
  if (command.close() && (!std::exchange(known->second.closed, true) || accepts)) {
    known->second.forget_us = 0;
    KeepAlive(&known->second);
    FinishSets();
  } else if (known == sets_.end()) {
    const std::string& parent = command.open().follow_up().tasks(0).set();
    const bool nested = !parent.empty() && apply_version_ >= queue::kApplyVersionOfComposedSets;
    if (nested && (!sets_.contains(parent) || sets_.at(parent).finished)) {
      return expect(storage::v1::SET_STATUS_PARENT_NOT_OPEN);
    }
    Require(outcome.set().number() > last_set_, kSetChanges, "number ", outcome.set().number(), " is not new");
    last_set_ = outcome.set().number();
    known = sets_.emplace(command.name(), Set{.number = last_set_, .definition = command.open()}).first;
    Set& set = known->second;
    const bool listed = nested && sets_.at(parent).lists_members;
    if (nested) set.opened_in = set.parent = listed ? Membership{parent, sets_.at(parent).number} : AddMember(parent);
    if (apply_version_ >= queue::kApplyVersionOfSetMembers) {
      set.lists_members = true;
      set.identity = ++identities_;
      set.require_success = command.open().require_success() || (nested && sets_.at(parent).require_success);
    }
    if (listed) {
      Enlist(&sets_.at(parent), set.identity,
             {.queue = command.open().follow_up().queue(),
              .id = absl::StrCat(kFollowUpPrefix, command.name(), ":", set.number),
              .inner_set = command.name()});
    }
    KeepAlive(&set);
  }
  expect(command.has_open() ? StatusOfReopening(known->second, command.open()) : storage::v1::SET_STATUS_OK);
  CheckSet(known->second, outcome.set());
}

storage::v1::SetStatus QueueOracle::StatusOfReopening(const Set& set,
                                                      const storage::v1::SetDefinition& definition) const {
  if (!MeansTheSame(set, definition)) return storage::v1::SET_STATUS_DIFFERENT;
  const bool is_orphan = SetOf(set.opened_in) != set.opened_in.set;
  if (!is_orphan || apply_version_ < queue::kApplyVersionOfHeldParents) return storage::v1::SET_STATUS_OK;
  return sets_.contains(set.opened_in.set) ? storage::v1::SET_STATUS_OTHER_PARENT
                                           : storage::v1::SET_STATUS_PARENT_NOT_OPEN;
}

void QueueOracle::KeepAlive(Set* set) {
  RestartTimer(set);
  if (SetOf(set->parent).empty() || apply_version_ < queue::kApplyVersionOfHeldParents) return;
  if (!std::exchange(set->holds_parent, true)) RestartTimer(&sets_.at(set->parent.set));
}

void QueueOracle::RestartTimer(Set* set) const {
  if (set->closed) return;
  const bool held = std::ranges::any_of(
      sets_, [&](const auto& inner) { return inner.second.holds_parent && inner.second.parent.number == set->number; });
  set->forget_us = held ? 0 : now_.cluster_time_us + set->definition.abandon_after_us();
}

bool QueueOracle::TakesMembers(const std::string& name, Ticket call) const {
  const auto known = sets_.find(name);
  return known != sets_.end() && !known->second.finished && !set_refusals_.contains({name, call});
}

void QueueOracle::OnSetNotOpen(const std::string& name, Ticket call) {
  Require(!name.empty() && !TakesMembers(name, call), kMembers, "set '", name, "' refuses a task");
  set_refusals_.emplace(std::pair(name, call), now_.cluster_time_us + kSetRefusalKeptUs);
}

bool QueueOracle::IsOutside(const std::string& name, const Task& task) const {
  const bool unfinished = task.state == Task::State::kReady || task.state == Task::State::kLeased;
  return apply_version_ == queue::kApplyVersionOfOutsiders && unfinished && sets_.contains(name) &&
         !sets_.at(name).finished && SetOf(task.member) != name;
}

void QueueOracle::Join(const std::string& name, Task* task) {
  if (name.empty() || apply_version_ < queue::kApplyVersionOfSets) return;
  Require(TakesMembers(name, task->call), kMembers, "set ", name, " takes a task of call #", task->call);
  Set& set = sets_.at(name);
  task->member = set.lists_members ? Membership{name, set.number} : AddMember(name);
  if (!set.lists_members) return;
  task->identity = ++identities_;
  task->listed_in = task->member;
  Enlist(&set, *task);
}

QueueOracle::Membership QueueOracle::AddMember(const std::string& name) {
  Set& set = sets_.at(name);
  ++set.members;
  KeepAlive(&set);
  return {name, set.number};
}

QueueOracle::Membership QueueOracle::Rejoin(const Membership& died_in) {
  if (SetOf(died_in).empty() || apply_version_ < queue::kApplyVersionOfComposedSets) return {};
  return sets_.at(died_in.set).definition.count_redriven() ? TakeBack(died_in) : Membership{};
}

QueueOracle::Membership QueueOracle::TakeBack(const Membership& died_in) {
  if (SetOf(died_in).empty() || sets_.at(died_in.set).finished || sets_.at(died_in.set).lists_members) return {};
  --sets_.at(died_in.set).failed;
  return AddMember(died_in.set);
}

std::string QueueOracle::SetOf(const Membership& member) const {
  const auto known = sets_.find(member.set);
  return known != sets_.end() && known->second.number == member.number ? member.set : "";
}

void QueueOracle::Leave(Membership* member, uint64_t Set::*count) {
  const std::string name = SetOf(std::exchange(*member, {}));
  if (name.empty() || sets_.at(name).lists_members) return;
  Set& set = sets_.at(name);
  --set.members;
  ++(set.*count);
  if (count != &Set::purged) KeepAlive(&set);
}

void QueueOracle::ForgetSet(const std::string& name) {
  Set& set = sets_.at(name);
  if (const std::string outer = SetOf(set.parent); !outer.empty() && sets_.at(outer).lists_members) {
    Listed& member = sets_.at(outer).listed.at(set.identity);
    const storage::v1::MemberState before = std::exchange(member.state, storage::v1::MEMBER_STATE_CANCELLED);
    set.holds_parent = false;
    Recount(&sets_.at(outer), before, member.state);
  }
  Leave(&set.parent, &Set::failed);
  sets_.erase(name);
}

// The newest first, because the end of a set may keep its parent alive.
std::vector<std::string> QueueOracle::OverdueSets() const {
  std::vector<std::string> names;
  for (const auto& [name, set] : sets_) {
    if (set.forget_us != 0 && set.forget_us <= now_.cluster_time_us) names.push_back(name);
  }
  std::ranges::sort(names, std::greater(), [this](const std::string& name) { return sets_.at(name).number; });
  return names;
}

// If a member ended among the same due rows, either may have come first.
void QueueOracle::ForgetSets(const std::vector<std::string>& overdue) {
  for (const std::string& name : overdue) {
    const Set& set = sets_.at(name);
    const bool may_stay = set.forget_us == 0 || set.forget_us > now_.cluster_time_us || HasPurged(set) || set.lingers;
    if (!may_stay || !FindSetIn(replay_.After(commands_done_), name)) ForgetSet(name);
  }
}

void QueueOracle::CountPurgedMembers() {
  std::optional<queue::MapTable> table;
  for (auto& [name, set] : sets_) {
    if (!HasPurged(set)) continue;
    if (!table) table = replay_.After(commands_done_);
    if (set.lists_members) {
      FollowPurges(&set, *table);
      continue;
    }
    const uint64_t counted = FindSetIn(*table, name).value_or(storage::v1::SetState()).failed() - set.failed;
    Require(counted <= set.purged, kMembers, "set ", name, " counts ", counted, " of ", set.purged, " purged members");
    set.purged -= counted;
    set.failed += counted;
    if (counted > 0) KeepAlive(&set);
  }
}

bool QueueOracle::CanFinish(const Set& set) {
  return set.closed && !set.finished && set.members + set.purged == 0 && !(set.require_success && set.failed > 0);
}

void QueueOracle::FinishSets() {
  CountPurgedMembers();
  TellParents();
  std::vector<FollowUpRank> emptied;
  for (const auto& [name, set] : sets_) {
    if (CanFinish(set)) emptied.push_back({.set = name});
  }
  if (emptied.size() > 1) {
    const queue::MapTable table = replay_.After(commands_done_);
    for (FollowUpRank& rank : emptied) rank = RankOfFollowUp(table, rank.set);
    std::ranges::sort(emptied);
  }
  while (!emptied.empty()) {
    auto next = std::ranges::find(emptied, tasks_enqueued_ + 1, &FollowUpRank::place);
    if (next == emptied.end()) next = emptied.begin();  // a replacement has left that place unused
    AddFollowUp(next->set, &sets_.at(next->set));
    emptied.erase(next);
  }
}

void QueueOracle::AddFollowUp(const std::string& name, Set* set) {
  set->finished = true;
  (set->lists_members ? set->name_free_us : set->forget_us) = now_.cluster_time_us + kFinishedKeptUs;
  const storage::v1::EnqueueCommand& follow_up = set->definition.follow_up();
  storage::v1::TaskToAdd added = follow_up.tasks(0);
  added.set_task_id(absl::StrCat(kFollowUpPrefix, name, ":", set->number));
  const auto add_header = [&](const char* header, const absl::AlphaNum& value) {
    added.add_headers()->set_name(header);
    added.mutable_headers()->rbegin()->set_value(absl::StrCat(value));
  };
  add_header("fila-set", name);
  add_header("fila-set-done", set->done);
  add_header("fila-set-failed", set->failed);
  CreateQueue(follow_up);
  Task& task = Admit(follow_up.queue(), added);
  task.member = std::exchange(set->parent, {});
  task.identity = set->identity;
  if (!SetOf(task.member).empty() && sets_.at(task.member.set).lists_members) task.listed_in = task.member;
  if (!SetOf(task.member).empty() && sets_.at(task.member.set).finished) task.member = {};
  Announce(task, storage::v1::MEMBER_STATE_PENDING);
  if (set->holds_parent && !SetOf(set->opened_in).empty()) RestartTimer(&sets_.at(set->opened_in.set));
  ++sets_finished_;
}

void QueueOracle::CheckSet(const Set& set, const storage::v1::SetState& state) const {
  Require(state.finished() == set.finished && state.closed() == set.closed, kFanIn, "set '", state.ShortDebugString(),
          "' must be ", set.finished ? "finished" : (set.closed ? "closed" : "open"));
  Require(state.number() == set.number && state.pending() == set.members + set.purged && state.done() == set.done &&
              state.failed() == set.failed,
          kMembers, "set '", state.ShortDebugString(), "' must count ", set.members + set.purged, " pending, ",
          set.done, " done and ", set.failed, " failed");
}

void QueueOracle::CheckSets(const queue::Table& table) const {
  const storage::v1::SetPage page = queue::ReadSets(table, "", kAllSets);
  for (const storage::v1::SetState& state : page.sets()) {
    Require(sets_.contains(state.name()), kSetChanges, "set ", state.name(), " must not exist");
    CheckSet(sets_.at(state.name()), state);
    CheckMembers(sets_.at(state.name()), table);
  }
  Require(static_cast<size_t>(page.sets_size()) == sets_.size(), "a set is abandoned only when nothing in it works",
          "a set is missing");
}

}  // namespace fila::sim
