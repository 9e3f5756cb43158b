// No entry and no view does work in proportion to the state (docs/internals/task-rules.md, rule 18). For each shape of
// state and each setting, this changes the setting, runs every kind of command and every view, and counts.
//
// New commands and settings join by themselves. Add a new view to RunViews, and a new way to be large to states.cc.
// The choices are the same in every run. For others, use --gtest_shuffle, which prints its seed.
#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "server/frontend/shared/requests/limits.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/views/wait_causes.h"
#include "server/replica/options.h"
#include "server/schedules/ticks.h"
#include "server/store/tables/overlay_table.h"
#include "tests/bounded/command_maker.h"
#include "tests/bounded/every_view.h"

namespace fila::queue::testing {
namespace {

using google::protobuf::FieldDescriptor;

// Large enough that every step that has a limit of its own reaches it.
constexpr int kSmall = 3000;
// The large state may cost twice as much, and this much more: it is chance where a scan meets deleted rows.
constexpr Work kChance = {.rows = 3000, .bytes = 300'000};
// A view passes about this many deleted rows before it gives way (server/store/tables/layered_table.cc).
constexpr uint64_t kViewChanceRows = 10'000;
// Ending the order of groups scans their names. A drained state has 100 left, far apart, and the first scan passes
// about 128 deleted rows beside each. The small state has too few deleted rows for that.
constexpr uint64_t kScatteredGroupsRows = uint64_t{100} * 128;
// A step of a sweep reads 250 tasks twice, with their checkpoints. The small state is done with those steps sooner.
constexpr uint64_t kSweptCheckpointsBytes = uint64_t{250} * 2 * api::kCheckpointBytesMax;

uint32_t Seed() {
  return ::testing::GTEST_FLAG(shuffle) ? static_cast<uint32_t>(::testing::UnitTest::GetInstance()->random_seed()) : 0;
}

std::string NameOf(const FieldDescriptor* field) { return std::string(field->name()); }

// In a random order, but those that leave no tasks for the others come last.
std::vector<const FieldDescriptor*> KindsOfCommands(std::mt19937* random) {
  std::vector<const FieldDescriptor*> kinds(Command::descriptor()->field_count());
  std::ranges::generate(kinds, [i = 0]() mutable { return Command::descriptor()->field(i++); });
  std::ranges::shuffle(kinds, *random);
  std::stable_partition(kinds.begin(), kinds.end(), [](const FieldDescriptor* kind) {
    return kind->number() != Command::kPurgeQueueFieldNumber && kind->number() != Command::kDeleteQueueFieldNumber;
  });
  return kinds;
}

Command ChangeOf(const FieldDescriptor* setting, uint32_t value) {
  Command command;
  command.mutable_configure_queue()->set_queue("q");
  command.mutable_configure_queue()->set_call(value + 1);
  storage::v1::QueueSettings* settings = command.mutable_configure_queue()->mutable_settings();
  const google::protobuf::Reflection& fields = *settings->GetReflection();
  switch (setting->cpp_type()) {
    case FieldDescriptor::CPPTYPE_BOOL:
      fields.SetBool(settings, setting, value != 0);
      break;
    case FieldDescriptor::CPPTYPE_UINT32:
      fields.SetUInt32(settings, setting, value);
      break;
    case FieldDescriptor::CPPTYPE_UINT64:
      fields.SetUInt64(settings, setting, value);
      break;
    case FieldDescriptor::CPPTYPE_INT64:
      fields.SetInt64(settings, setting, value * kSecondUs);
      break;
    default:
      ADD_FAILURE() << "no value for the setting " << NameOf(setting);
  }
  if (settings->has_group_deliveries_per_1000s()) settings->set_group_burst(value);  // the API never sets one alone
  return command;
}

// Leaves the state as it was.
Costs CostsAfterChange(State* state, const FieldDescriptor* setting) {
  store::OverlayTable table(&state->table());
  CountedMachine machine(&table, state->machine());
  const uint32_t seed = Seed() * 100 + setting->number();
  std::mt19937 random(seed);
  CommandMaker maker(&machine.table(), seed, schedules::kSchedulesPerCommandMax);
  // These share a name, because a small state needs fewer of them to finish what a change has left to dequeues.
  const auto lease = [&](const std::string& worker_id) {
    maker.NoteLeases(machine.Run("lease", {LeaseUpTo(100, "", worker_id)}).at(0).lease());
  };
  // The same goes for the entries that bring a new rate to each group.
  const auto change = [&](const std::string& name, uint32_t value) {
    machine.Run(name, {ChangeOf(setting, value)});
    const auto unfinished = [&] { return FindQueue(table, "q").value_or(QueueRow()).review_from.has_value(); };
    for (int left = state->size(); left > 0 && unfinished(); --left) machine.Run(name, {});
    EXPECT_FALSE(unfinished());
  };
  change("the change", 1 + random() % 2);
  RunViews(&machine);
  lease("first");
  for (const FieldDescriptor* kind : KindsOfCommands(&random)) {
    if (kind->number() == Command::kPurgeQueueFieldNumber) {
      change("the change back", 0);
      lease("back");
      RunViews(&machine);
    }
    machine.Run(NameOf(kind), {maker.Make(kind)});
    lease(NameOf(kind));
  }
  machine.Pass(7200 * kSecondUs);
  machine.Run("everything is due", {});
  RunViews(&machine);
  return machine.costs();
}

// Very many callers wait, so each entry is as full as the leader makes it, with the largest commands of one kind.
void RunFullEntries(State* state) {
  const replica::Limits limits;
  store::OverlayTable table(&state->table());
  CountedMachine machine(&table, state->machine());
  std::mt19937 random(Seed());
  CommandMaker maker(&machine.table(), Seed(), 1000);
  for (int i = 0; i < 2; ++i) {
    const std::vector<Command> leases(limits.batch_commands, LeaseUpTo(1000));
    for (const auto& result : machine.Run("a full entry of leases", leases)) maker.NoteLeases(result.lease());
  }
  const CommandMaker with_leases = maker;
  for (const FieldDescriptor* kind : KindsOfCommands(&random)) {
    store::OverlayTable scratch(&table);
    CountedMachine copy(&scratch, machine);
    CommandMaker fresh = with_leases;
    std::vector<Command> commands;
    for (uint64_t bytes = 0; bytes < limits.batch_bytes && commands.size() < limits.batch_commands;) {
      bytes += commands.emplace_back(fresh.Make(kind)).ByteSizeLong();
    }
    copy.Run("a full entry of " + NameOf(kind), commands);
  }
}

// Leaves the state as it was.
void ReachExistingTasks(State* state) {
  store::OverlayTable table(&state->table());
  CountedMachine machine(&table, state->machine());
  Command change = ChangeOf(storage::v1::QueueSettings::descriptor()->FindFieldByName("default_ttl_us"), 1);
  change.mutable_configure_queue()->mutable_settings()->set_dead_retention_us(kSecondUs);
  change.mutable_configure_queue()->set_apply_to_existing(true);
  machine.Run("a ttl for existing tasks", {change});
  for (int step = 0; step < 10; ++step) machine.Run("its next step", {LeaseUpTo(1000)});
}

// A command that is refused costs nothing, and would pass the tests below.
TEST(CommandMaker, EachKindOfCommandChangesSomeState) {
  // A restore needs an empty state, and a verify writes nothing.
  std::set<std::string> effective = {"restore", "verify"};
  std::set<std::string> all;
  for (const char* shape : {"NearlyDrained", "ManySchedulesMostlyDeleted", "ManyKeptTasks"}) {
    State state(shape, kSmall);
    for (uint32_t seed = 0; seed < 5; ++seed) {
      store::OverlayTable table(&state.table());
      CountedMachine machine(&table, state.machine());
      std::mt19937 random(seed);
      CommandMaker maker(&machine.table(), seed, 100);
      maker.NoteLeases(machine.Run("lease", {LeaseUpTo(900)}).at(0).lease());
      for (const FieldDescriptor* kind : KindsOfCommands(&random)) {
        store::OverlayTable scratch(&table);
        CountedMachine(&scratch, machine).Run(NameOf(kind), {CommandMaker(maker).Make(kind)});
        all.insert(NameOf(kind));
        if (scratch.TakeWritten().size() > 1) effective.insert(NameOf(kind));  // every entry writes the counters
      }
    }
  }
  EXPECT_EQ(effective, all) << "teach CommandMaker::Aim the fields of the missing kinds";
}

// Half of the other leases are in another queue, and half in other groups.
TEST(Holders, AreFoundAmongAHundredThousandLeases) {
  DiskTable disk;
  CountedMachine machine(&disk.table(), &disk);
  for (int first = 0; first < 100'000; first += 1000) {
    const std::string queue = first % 2000 == 0 ? "q" : "elsewhere";
    std::vector<storage::v1::TaskToAdd> tasks;
    for (int i = first; i < first + 1000; ++i) tasks.emplace_back(Task(Numbered(i))).set_group(Numbered(i % 10));
    machine.Run("building the state", {EnqueueTasks(tasks, queue), LeaseUpTo(1000, "", "other", kWindowUs, queue)});
  }
  std::vector<storage::v1::TaskToAdd> tasks = {Task("holder"), Task("waiter")};
  for (storage::v1::TaskToAdd& task : tasks) task.set_group("mine");
  const auto limit = [](const char* name, uint32_t value) {
    return ChangeOf(storage::v1::QueueSettings::descriptor()->FindFieldByName(name), value);
  };
  machine.Run("the limits",
              {EnqueueTasks(tasks), LeaseUpTo(1), limit("max_leased_per_group", 1), limit("max_leased", 50'001)});
  storage::v1::TaskDetails task;
  machine.View("view", [&](const Table& table) { task = ReadOldestWaiting(table, machine.lease_index(), "q"); });
  ASSERT_EQ(task.holds_size(), 2);
  EXPECT_EQ(task.holds(0).holders().at(0).task_id(), "holder");
  EXPECT_EQ(task.holds(1).holders_size(), kHoldersNamedMax);
  EXPECT_EQ(task.holds(1).holder_count(), 50'001U);
  EXPECT_LE(machine.costs().at("view").rows, 3000U);
}

// Held groups take long, so they get only the settings that wake or park lanes.
bool IsWorthChanging(const std::string& shape, const std::string& setting) {
  if (setting.ends_with("rate_detail")) return false;  // changes only arithmetic
  if (shape == "ManyKeptTasks") return setting.starts_with("keep_done");
  if (setting == "keep_done_bytes") return false;  // needs a history
  return !shape.starts_with("ManyGroupsHeld") || setting == "group_deliveries_per_1000s" ||
         setting == "max_leased_per_group" || setting == "ordered_groups";
}

class WorkIsBounded : public ::testing::TestWithParam<std::string> {};

TEST_P(WorkIsBounded, AndDoesNotGrowWithTheState) {
  State small(GetParam(), kSmall);
  State large(GetParam(), LargeSize());
  const uint64_t chance_bytes = kChance.bytes + (GetParam() == "ManyLargeCheckpoints" ? kSweptCheckpointsBytes : 0);
  const google::protobuf::Descriptor* settings = storage::v1::QueueSettings::descriptor();
  for (int i = 0; i < settings->field_count(); ++i) {
    if (!IsWorthChanging(GetParam(), NameOf(settings->field(i)))) continue;
    SCOPED_TRACE("after a change of " + NameOf(settings->field(i)));
    const Costs before = CostsAfterChange(&small, settings->field(i));
    for (const auto& [name, work] : CostsAfterChange(&large, settings->field(i))) {
      uint64_t chance = name.starts_with("view") ? kViewChanceRows : kChance.rows;
      const bool ends_order = name == "the change back" && NameOf(settings->field(i)) == "ordered_groups";
      if (ends_order && GetParam() == "ManyGroupsNearlyDrained") chance = kScatteredGroupsRows;
      EXPECT_LE(work.rows, 2 * before.at(name).rows + chance) << name;
      EXPECT_LE(work.bytes, 2 * before.at(name).bytes + chance_bytes) << name;
    }
  }
}

TEST_P(WorkIsBounded, InFullEntries) {
  State large(GetParam(), LargeSize());
  RunFullEntries(&large);
  ReachExistingTasks(&large);
}

// To save time, the usual run leaves some shapes to stampede_test.cc. Each is much like one that stays.
std::vector<std::string> ShapesToTest() {
  std::vector<std::string> shapes = State::Shapes();
  if (LargeSize() > kUsualSize) return shapes;
  for (const char* shape : {"ManyGroupsHeldByPauses", "ManyGroupsHeldBySnoozes", "ManyNestedSetsWithDeadMembers"}) {
    std::erase(shapes, shape);
  }
  return shapes;
}

INSTANTIATE_TEST_SUITE_P(, WorkIsBounded, ::testing::ValuesIn(ShapesToTest()),
                         [](const auto& shape) { return shape.param; });

}  // namespace
}  // namespace fila::queue::testing
