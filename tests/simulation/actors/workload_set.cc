// How clients open, close, delete and join sets.
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/actors/workload.h"

namespace fila::sim {
namespace {

constexpr uint64_t kSetNames = 4;
constexpr Micros kLongerThanARun = 3600 * kSecond;

Wish ChangeOf(const std::string& name, uint64_t number) {
  Wish wish;
  wish.kind = CallKind::kOperate;
  wish.command.mutable_change_set()->set_name(name);
  wish.command.mutable_change_set()->set_number(number);
  return wish;
}

// Cancels or redrives one member, if there is any whose number is known.
std::optional<Wish> ChangeOfMember(const QueueOracle::Set& set, Random* random) {
  std::vector<const QueueOracle::Listed*> known;
  for (const auto& [identity, member] : set.listed) {
    const bool is_open =
        member.state == storage::v1::MEMBER_STATE_PENDING || member.state == storage::v1::MEMBER_STATE_DEAD;
    if (member.number != 0 && member.queue_number != 0 && is_open) known.push_back(&member);
  }
  if (known.empty()) return std::nullopt;
  const QueueOracle::Listed& member = *random->Pick(known);
  Wish wish = ChangeOf("", 0);
  storage::v1::ChangeSetCommand* change = wish.command.mutable_change_set();
  const bool cancels = member.state == storage::v1::MEMBER_STATE_PENDING;
  storage::v1::SeenMember* seen = (cancels ? change->mutable_cancel() : change->mutable_redrive())->add_members();
  seen->set_set(set.number);
  seen->set_number(member.number);
  seen->set_queue_number(member.queue_number);
  wish.queue = member.queue;
  wish.tasks.push_back({member.id, "", 0});
  if (cancels) wish.removes = Call::Removes::kNamed;
  return wish;
}

}  // namespace

Wish Workload::OpenSet(int client, const std::string& name) {
  Wish wish = ChangeOf(name, 0);
  wish.command.mutable_change_set()->set_request_id(absl::StrCat("set", client, "-", ++user(client).made));
  storage::v1::SetDefinition* definition = wish.command.mutable_change_set()->mutable_open();
  definition->set_abandon_after_us(random().Chance(0.3) ? 150 * kMillisecond : kLongerThanARun);
  storage::v1::EnqueueCommand* follow_up = definition->mutable_follow_up();
  follow_up->set_queue(AnyQueue());
  follow_up->set_dedup_window_us(profile().dedup_window);
  follow_up->set_max_attempts(profile().max_attempts);
  storage::v1::TaskToAdd* task = follow_up->add_tasks();
  task->set_payload(absl::StrCat("after ", name));
  definition->set_count_redriven(Controls(0.7));
  if (world_->oracle().apply_version() >= queue::kApplyVersionOfSetMembers)
    definition->set_require_success(Controls(0.3));
  if (Controls(0.8)) task->set_set(ChooseSetToJoin());
  MaybeShareKey(task);
  // A lane takes a queue's number. The oracle could not tell when, if two sets finish at once and one has a key.
  if (!task->replace_key().empty() || !random().Chance(0.4)) return wish;
  task->add_headers()->set_name("album");
  task->set_priority(4);
  task->set_group("g");
  if (random().Chance(0.5)) task->set_delay_us(30 * kMillisecond);
  if (random().Chance(0.5)) task->set_ttl_us(100 * kMillisecond);
  return wish;
}

// A finished set keeps its name for longer than most runs, so it is deleted to make room.
Wish Workload::ChooseSetChange(int client) {
  const std::string name = absl::StrCat("z", random().Below(kSetNames));
  const auto known = world_->oracle().sets().find(name);
  if (known == world_->oracle().sets().end() || random().Chance(0.15)) return OpenSet(client, name);
  if (std::optional<Wish> change = Controls(0.4) ? ChangeOfMember(known->second, &random()) : std::nullopt) {
    change->command.mutable_change_set()->set_request_id(absl::StrCat("set", client, "-", ++user(client).made));
    return *change;
  }
  Wish wish = ChangeOf(name, known->second.number);
  if (random().Chance(known->second.finished ? 0.8 : 0.1)) {
    wish.command.mutable_change_set()->set_remove(true);
  } else {
    wish.command.mutable_change_set()->set_close(true);
  }
  return wish;
}

// Mostly an open one, or closed sets would never become empty.
std::string Workload::ChooseSetToJoin() {
  if (profile().sets == 0) return "";
  const std::string name = absl::StrCat("z", random().Below(kSetNames));
  const auto known = world_->oracle().sets().find(name);
  const bool open = known != world_->oracle().sets().end() && !known->second.closed;
  return random().Chance(open ? 0.8 : 0.1) ? name : "";
}

std::optional<Wish> Workload::CloseASet() {
  for (const auto& [name, set] : world_->oracle().sets()) {
    const bool has_failed = set.closed && !set.finished && set.require_success && set.failed > 0 && set.members == 0;
    if (!has_failed && (set.closed || set.definition.abandon_after_us() < kLongerThanARun)) continue;
    Wish wish = ChangeOf(name, set.number);
    wish.command.mutable_change_set()->set_accept_failures(has_failed);
    wish.command.mutable_change_set()->set_close(true);
    return wish;
  }
  return std::nullopt;
}

}  // namespace fila::sim
