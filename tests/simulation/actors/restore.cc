#include "tests/simulation/actors/restore.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/queue/apply_version.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/map_table.h"
#include "server/queue/rows/rows.h"
#include "tests/simulation/base/group_changes.h"

namespace fila::sim {
namespace {

constexpr int kParts = 4;
constexpr int kLateCopies = 20;  // after the snapshot is complete, while clients work on its tasks
constexpr Span kPause{kMillisecond, 60 * kMillisecond};
constexpr int64_t kOldTimeUs = 1'600'000'000'000'000;  // before that of any simulated clock
// With controls, the old cluster's clock is so far ahead that a time which the restore does not shift never comes.
constexpr int64_t kOldClockAheadUs = 1'000'000'000'000'000;

storage::v1::Command Enqueue(const std::string& queue, int tasks, const ClientProfile& clients) {
  storage::v1::Command command;
  storage::v1::EnqueueCommand* enqueue = command.mutable_enqueue();
  enqueue->set_queue(queue);
  enqueue->set_dedup_window_us(clients.dedup_window);
  enqueue->set_max_attempts(clients.max_attempts);
  enqueue->set_call(1);
  for (int i = 0; i < tasks; ++i) {
    enqueue->add_tasks()->set_task_id(absl::StrCat(queue, i, "@old"));
    enqueue->mutable_tasks(i)->set_payload("old");
  }
  return command;
}

storage::v1::Command Lease(const std::string& queue) {
  storage::v1::Command command;
  command.mutable_lease()->set_queue(queue);
  command.mutable_lease()->set_max_tasks(2);
  command.mutable_lease()->set_lease_duration_us(kSecond);
  command.mutable_lease()->set_worker_id("old");
  return command;
}

// Gives the old tasks groups and keys, restricts groups before the lease, and snoozes one after it.
void AddOldControls(Random* random, std::vector<storage::v1::Command>* commands) {
  for (storage::v1::Command& command : *commands) {
    if (!command.has_enqueue()) continue;
    for (storage::v1::TaskToAdd& task : *command.mutable_enqueue()->mutable_tasks()) {
      task.set_group(DrawGroup(random));
      if (random->Chance(0.4)) task.set_replace_key(kSharedKey);
    }
  }
  for (const char* request_id : {"old-1", "old-2"}) {
    commands->insert(commands->end() - 1, DrawGroupChange(random, "mail", request_id, 7777));
  }
  storage::v1::NackCommand* snooze = commands->emplace_back().mutable_nack();
  snooze->set_queue("mail");
  snooze->add_leases()->set_task_id("mail0@old");
  snooze->mutable_leases(0)->set_token(1);
  snooze->set_delay_us(kSecond);
  snooze->set_snooze(true);
  snooze->set_whole_group(true);
  commands->push_back(Lease("mail"));  // parks the lane
}

// `oracle` can be null.
queue::MapTable OldState(const std::vector<storage::v1::Command>& commands, uint32_t version, int64_t time_us,
                         QueueOracle* oracle) {
  queue::MapTable table;
  queue::TaskMachine machine(&table);
  EntryHeader header{.index = 1, .epoch = {.round = 1, .node = NodeId{1}}, .cluster_time_us = time_us};
  for (const storage::v1::Command& command : commands) {
    storage::v1::Batch batch;
    batch.set_apply_version(version);
    batch.add_commands(command.SerializeAsString());
    const Entry entry = MakeEntry(header, batch.SerializeAsString());
    const queue::EntryResult result = machine.Apply(entry, queue::Results::kWanted);
    if (oracle != nullptr) oracle->Committed(entry, result.results);
    ++header.index;
    header.previous_hash = entry.header.Hash();
  }
  return table;
}

}  // namespace

void Restore::Start(std::function<void()> begun) {
  begun_ = std::move(begun);
  MakeParts();
  Propose();
}

void Restore::MakeParts() {
  const Profile& profile = world_->profile();
  std::vector<storage::v1::Command> commands = {Enqueue("default", 4, profile.clients),
                                                Enqueue("mail", 3, profile.clients), Lease("mail")};
  const bool controls = profile.clients.controls > 0 && !profile.upgrade;
  if (controls) AddOldControls(&world_->random(), &commands);
  const uint32_t version = controls ? queue::kApplyVersion : kFirstApplyVersion;
  queue::MapTable table = OldState(commands, version, kOldTimeUs, &world_->oracle());
  if (controls) table = OldState(commands, version, kOldTimeUs + kOldClockAheadUs, nullptr);
  parts_.resize(kParts);
  int row = 0;
  for (const auto& [key, value] : table.rows()) {
    queue::RowWriter writer(parts_[static_cast<size_t>(row++ % kParts)].mutable_restore()->mutable_rows());
    writer.String(key);
    writer.String(value);
  }
  for (size_t i = 0; i < kParts; ++i) {
    storage::v1::RestoreCommand* part = parts_[i].mutable_restore();
    part->set_snapshot_id("old");
    part->set_part(i);
    if (controls) part->set_shift_us(-kOldClockAheadUs);
    part->set_last(i + 1 == kParts);
  }
  world_->oracle().ExpectRestore(kParts);
}

void Restore::Propose() {
  const uint64_t next = world_->oracle().parts_restored();
  if (next > 0 && begun_ != nullptr) std::exchange(begun_, nullptr)();
  if (next == kParts && ++late_copies_ > kLateCopies) return;
  Wish wish;
  wish.kind = CallKind::kOperate;
  wish.node = world_->AnyNode();
  wish.deadline = 300 * kMillisecond;
  wish.command = parts_[next < kParts && world_->random().Chance(0.8) ? next : world_->random().Below(kParts)];
  // Older rules would ignore the shift. A part that comes too early changes nothing, but its batch names a version.
  if (wish.command.restore().shift_us() != 0 && world_->oracle().apply_version() < queue::kApplyVersion) {
    wish.command = parts_.back();
  }
  clients_->Make(kOperator, wish);
  world_->scheduler().After(kPause.Draw(&world_->random()), [this] { Propose(); });
}

}  // namespace fila::sim
