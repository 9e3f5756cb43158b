// Very many groups, keys or sets change at the same moment. Each entry keeps its bound, which CountedMachine checks,
// and yet all of the work gets done.
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "server/queue/rows/sets/set_rows.h"
#include "server/queue/views/views.h"
#include "server/store/tables/overlay_table.h"
#include "tests/bounded/commands.h"
#include "tests/bounded/every_view.h"
#include "tests/bounded/states.h"

namespace fila::queue::testing {
namespace {

// Work that is left to later entries must get through this many groups or sets in each.
constexpr int kDonePerEntryMin = 50;

QueueRow QueueOf(State* state) { return FindQueue(state->table(), "q").value(); }

// Applies empty entries until `done`.
void IdleUntil(State* state, const std::function<bool()>& done) {
  for (int left = state->size() / kDonePerEntryMin; left > 0 && !done(); --left) state->Run({});
  EXPECT_TRUE(done());
  RunViews(&state->machine());
}

// Its task comes last by priority and by turn.
void ExpectFreeGroupIsServed(State* state) {
  storage::v1::TaskToAdd task = Task("free");
  task.set_group("free");
  const auto leased = state->Run({EnqueueTasks({task}), LeaseUpTo(1000)}).at(1).lease();
  ASSERT_EQ(leased.tasks_size(), 1);
  EXPECT_EQ(leased.tasks(0).task_id(), "free");
  state->Run({Ack("free", leased.tasks(0).token())});
}

// Leaves the state as it was.
void ChangeTheWholeQueue(State* state) {
  Command purge;
  purge.mutable_purge_queue()->set_queue("q");
  const std::map<std::string, Command> changes = {{"a higher rate", RateOfEachGroup(1'000'000)},
                                                  {"no rate", RateOfEachGroup(0)},
                                                  {"a purge", purge},
                                                  {"a deletion", DeletionOf(state->table(), "q")}};
  for (const auto& [name, change] : changes) {
    SCOPED_TRACE("after " + name);
    store::OverlayTable table(&state->table());
    CountedMachine machine(&table, state->machine());
    EXPECT_EQ(machine.Run("the change", {change}).at(0).queue().status(), storage::v1::QUEUE_STATUS_OK);
    RunViews(&machine);
    for (int i = 0; i < 2; ++i) machine.Run("lease", {LeaseUpTo(1000)});
  }
}

// Acks what a dequeue gets, until that was `tasks` or more.
void Serve(State* state, int tasks) {
  for (int left = tasks / kDonePerEntryMin; left > 0 && tasks > 0; --left) {
    const auto leased = state->Run({LeaseUpTo(1000)}).at(0).lease();
    Command ack;
    for (const auto& task : leased.tasks()) Name(ack.mutable_ack(), task.task_id(), task.token(), "q");
    if (ack.has_ack()) state->Run({ack});
    tasks -= leased.tasks_size();
  }
  EXPECT_LE(tasks, 0) << "tasks were not delivered";
  RunViews(&state->machine());
}

class HeldGroups : public ::testing::TestWithParam<std::string> {};

TEST_P(HeldGroups, HoldUpNoOtherAndCanAllOpenAtOnce) {
  State state("ManyGroupsHeldBy" + GetParam(), LargeSize() > kUsualSize ? LargeSize() : kUsualSize / 3);
  ExpectFreeGroupIsServed(&state);
  ChangeTheWholeQueue(&state);

  SCOPED_TRACE("when all holds end");
  if (GetParam() == "Pauses") {
    state.ForEach(state.size(), [](int i) { return PauseOfGroup(Numbered(i), /*paused=*/false); });
  }
  state.machine().Pass(2 * kHourUs);
  ChangeTheWholeQueue(&state);
  Serve(&state, GetParam() == "Rates" ? state.size() : static_cast<int>(QueueOf(&state).tasks()));

  SCOPED_TRACE("when the queue is deleted");
  const uint32_t number = QueueOf(&state).number;
  state.Run({DeletionOf(state.table(), "q")});
  std::string key;
  std::string name;
  IdleUntil(&state, [&] { return !state.table().Get(NumberKey(RowKind::kQueueName, number, &key), &name); });
}

INSTANTIATE_TEST_SUITE_P(, HeldGroups, ::testing::Values("Rates", "Pauses", "Snoozes"),
                         [](const auto& hold) { return hold.param; });

void AddGroupsWithTenPriorities(State* state) {
  state->ForEach(20'000, [](int i) {
    storage::v1::TaskToAdd task = Task(Numbered(i));
    task.set_group(Numbered(i / 10));
    task.set_priority(i % 10);
    return EnqueueTasks({task});
  });
}

TEST(GroupsWithTenPriorities, AreOpenedByTheRefundsOfOneEntry) {
  State state(kUsualSize);
  AddGroupsWithTenPriorities(&state);
  state.Run({RateOfEachGroup(1)});
  std::vector<Command> releases(2);
  for (Command& release : releases) {
    const auto leased = state.Run({LeaseUpTo(1000)}).at(0).lease();
    for (const auto& task : leased.tasks()) Name(release.mutable_release(), task.task_id(), task.token(), "q");
  }
  state.ForEach(2, [&](int i) { return releases.at(i); });
  Serve(&state, 2000);
}

// Closing a group parks ten lanes. In the worst case, a command for 1,000 groups begins just below the entry's budget.
TEST(GroupsWithTenPriorities, AreClosedByTwoCommandsOfOneEntry) {
  State state(kUsualSize);
  AddGroupsWithTenPriorities(&state);
  const auto run_on_copy = [&](const std::string& name, const std::vector<Command>& commands) {
    store::OverlayTable table(&state.table());
    CountedMachine(&table, state.machine()).Run(name, commands);
    EXPECT_GT(table.TakeWritten().size(), 6000U) << name << " has parked no lanes";
  };
  for (int first = 200; first <= 800; first += 150) {
    run_on_copy("leases", {RateOfEachGroup(1), LeaseUpTo(first), LeaseUpTo(1000)});
  }
  std::vector<Command> snoozes(2);
  for (Command& snooze : snoozes) {
    const auto leased = state.Run({LeaseUpTo(1000)}).at(0).lease();
    for (const auto& task : leased.tasks()) Name(snooze.mutable_nack(), task.task_id(), task.token(), "q");
    snooze.mutable_nack()->set_delay_us(kHourUs);
    snooze.mutable_nack()->set_snooze(true);
    snooze.mutable_nack()->set_whole_group(true);
  }
  for (int first = 800; first >= 200; first -= 150) {
    while (snoozes[0].nack().leases_size() > first) snoozes[0].mutable_nack()->mutable_leases()->RemoveLast();
    run_on_copy("snoozes", snoozes);
  }
}

// The most that a replacement can cost: it ends one lane and begins another.
TEST(ManyKeys, AreAllReplacedInFullEntries) {
  State state("ManyKeys", LargeSize());
  const uint64_t waiting = QueueOf(&state).tasks();
  const auto replace = [](int first) {
    std::vector<storage::v1::TaskToAdd> tasks;
    for (int i = first; i < first + 1000; ++i) {
      storage::v1::TaskToAdd& task = tasks.emplace_back(Task(std::to_string(i)));
      task.set_replace_key(Numbered(i));
      task.set_group(std::to_string(i));
      task.set_ttl_us(3 * kHourUs);
    }
    return EnqueueTasks(tasks);
  };
  state.ForEach(state.size() / 1000, [&](int i) { return replace(1000 * i); });
  EXPECT_EQ(QueueOf(&state).tasks(), waiting);
  RunViews(&state.machine());
  state.machine().Pass(2 * kHourUs);  // the replaced tasks are forgotten meanwhile
  Serve(&state, state.size());
  // Each place was deleted twice. At the usual size, a view could pass them all and still keep its bound.
  EXPECT_LT(state.machine().costs().at("view of TASK_STATE_READY").rows, waiting / 2);
}

// Every other part goes to another queue.
Command RedriveOfAThousand(int part) {
  Command command;
  command.mutable_redrive()->set_queue("q");
  command.mutable_redrive()->set_max_tasks(1000);
  for (int i = 0; i < 1000; ++i) command.mutable_redrive()->add_task_ids(Numbered(1000 * part + i));
  if (part % 2 == 0) command.mutable_redrive()->mutable_to()->set_queue("other");
  return command;
}

TEST(ManyLargeCheckpoints, AreExportedExpireAndAreRedriven) {
  State state("ManyLargeCheckpoints", LargeSize());
  const QueueRow before = QueueOf(&state);
  storage::v1::TaskQuery query;
  query.set_queue("q");
  query.set_max_tasks(1000);
  query.set_with_content(true);
  uint64_t exported = 0;
  do {
    storage::v1::TaskPage page;
    state.machine().View("export", [&](const Table& table) { page = ReadTasks(table, query).value(); });
    exported += page.tasks_size();
    query.set_from(page.next());
  } while (query.from() != 0);
  EXPECT_EQ(exported, before.tasks());

  SCOPED_TRACE("when all leases and delays end");
  state.machine().Pass(kHourUs);
  ChangeTheWholeQueue(&state);
  IdleUntil(&state, [&] { return QueueOf(&state).ready == before.tasks() - before.dead; });

  SCOPED_TRACE("when all ttls end, and redrives begin meanwhile");
  state.machine().Pass(kHourUs);
  state.ForEach(static_cast<int>(before.dead / 1000), RedriveOfAThousand);
  IdleUntil(&state, [&] { return QueueOf(&state).dead == before.tasks() - before.dead; });
}

void AbandonOpenSets(State* state) {
  state->machine().Pass(2 * kHourUs);
  IdleUntil(state, [&] { return StateOfSet(state->table(), Numbered(state->size() - 1)).name().empty(); });
}

TEST(NestedSets, OneOutlivesVeryManyChildren) {
  State state(LargeSize());
  state.Run({OpeningOf("parent")});
  state.ForEach(state.size(), [](int i) { return OpeningOf(Numbered(i), "parent"); });
  state.Run({ClosingOf(state.table(), "parent")});
  AbandonOpenSets(&state);
  EXPECT_TRUE(StateOfSet(state.table(), "parent").finished());
  EXPECT_EQ(StateOfSet(state.table(), "parent").failed(), static_cast<uint64_t>(state.size()));
}

// Every other set is closed, so each one that is abandoned finishes its parent.
TEST(NestedSets, AVeryLongChainIsAbandoned) {
  State state(LargeSize());
  state.ForEach(state.size(), [](int i) { return OpeningOf(Numbered(i), i == 0 ? "" : Numbered(i - 1)); });
  state.ForEach(state.size() / 2, [&](int i) { return ClosingOf(state.table(), Numbered(2 * i)); });
  AbandonOpenSets(&state);
  EXPECT_TRUE(StateOfSet(state.table(), Numbered(state.size() - 2)).finished());
}

TEST(NestedSets, VeryManyDeadMembersRejoin) {
  State state("ManyNestedSetsWithDeadMembers", LargeSize());
  const auto dead = static_cast<int>(QueueOf(&state).dead);
  state.ForEach(dead / 1000, RedriveOfAThousand);
  for (const int i : {0, 1000, dead - 1}) {
    EXPECT_EQ(StateOfSet(state.table(), Numbered(i)).pending(), 2U) << "its member and its child";
    EXPECT_EQ(StateOfSet(state.table(), Numbered(i)).failed(), 0U);
  }
}

Command JoiningOf(const std::string& set, int first, int count) {
  std::vector<storage::v1::TaskToAdd> tasks;
  for (int i = first; i < first + count; ++i) tasks.emplace_back(Task(Numbered(i))).set_set(set);
  return EnqueueTasks(tasks);
}

TEST(NestedSets, VeryManyShareOneTask) {
  State state(LargeSize());
  state.ForEach(state.size(), [](int i) { return OpeningOf(Numbered(i)); });
  state.ForEach(state.size(), [](int i) { return JoiningOf(Numbered(i), 0, 1); });
  state.ForEach(state.size(), [&](int i) { return ClosingOf(state.table(), Numbered(i)); });
  state.Run({Ack(Numbered(0), state.Run({LeaseUpTo(1)}).at(0).lease().tasks().at(0).token())});
  IdleUntil(&state, [&] { return StateOfSet(state.table(), Numbered(state.size() - 1)).finished(); });
}

TEST(NestedSets, OneWithVeryManySharedMembersIsCancelledAndDeleted) {
  State state(LargeSize());
  state.Run({OpeningOf(Numbered(0)), OpeningOf(Numbered(1))});
  for (const int set : {0, 1}) {
    state.ForEach(state.size() / 1000, [set](int i) { return JoiningOf(Numbered(set), 1000 * i, 1000); });
  }
  Serve(&state, state.size() / 2);
  const uint64_t number = StateOfSet(state.table(), Numbered(0)).number();
  std::vector<Command> cancels;
  for (const storage::v1::FoundMember& member : FindMembers(state.table(), number, 0, SIZE_MAX)) {
    if (cancels.empty() || cancels.back().change_set().cancel().members_size() == 1000) cancels.emplace_back();
    storage::v1::SeenMember* seen = cancels.back().mutable_change_set()->mutable_cancel()->add_members();
    seen->set_set(number);
    seen->set_number(member.number());
    seen->set_queue_number(member.membership().task().queue_number());
  }
  state.ForEach(static_cast<int>(cancels.size()), [&](int i) { return cancels.at(i); });
  EXPECT_EQ(StateOfSet(state.table(), Numbered(0)).failed(), static_cast<uint64_t>(state.size() / 2));
  state.machine().Pass(2 * kHourUs);  // both are abandoned
  std::string key;
  std::string counters;
  state.Run({});
  IdleUntil(&state, [&] {
    return state.table().Get(KindKey(RowKind::kMeta, &key), &counters) && DecodeMeta(counters).set_sweeps == 0;
  });
  EXPECT_TRUE(FindMembers(state.table(), number, 0, 1).empty());
}

}  // namespace
}  // namespace fila::queue::testing
