// The chain of steps, and the rows that it leads to.
#include "server/migration/steps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <future>
#include <ostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "server/common/consensus/crc32c.h"
#include "server/journal/format.h"
#include "server/journal/journal.h"
#include "server/migration/task_state.h"
#include "server/node/storage/state_transfer.h"
#include "server/queue/rows/map_table.h"
#include "server/store/format_version.h"
#include "server/store/raw_store.h"
#include "tests/releases/migration/old_data.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::testing {
namespace {

using ::testing::HasSubstr;

constexpr int kFlushedStores = 12;

TEST(MigrationSteps, LeadFromEveryReleasedFormatToTodays) {
  for (const uint64_t format : {1, 5}) EXPECT_EQ(migration::StoreSteps(format, "a store").status(), absl::OkStatus());
  for (uint64_t format = 5; format <= store::kFormatVersion; ++format) {
    EXPECT_EQ(migration::StoreSteps(format, "a store").status(), absl::OkStatus());
  }
  for (uint64_t format = 1; format <= journal::kFormatVersion; ++format) {
    EXPECT_EQ(migration::JournalSteps(format, "a journal").status(), absl::OkStatus());
  }
}

TEST(MigrationSteps, OtherFormatsAreRefusedByName) {
  EXPECT_THAT(migration::StoreSteps(3, "it").status().ToString(), HasSubstr("it has format 3, and this build can't"));
  EXPECT_THAT(migration::StoreSteps(99, "it").status().ToString(), HasSubstr("A newer version"));
  EXPECT_THAT(migration::JournalSteps(99, "it").status().ToString(), HasSubstr("it has format 99"));
}

// The log of a node. Migrates its directory first.
std::vector<Entry> LogOf(const std::string& data_dir, uint32_t id) {
  EXPECT_EQ(OpenAsNode(data_dir, id), absl::OkStatus());
  journal::JournalOptions options;
  options.directory = data_dir;
  options.read_only = true;
  RecoveredLog log;
  const auto journal = journal::Journal::Open(options, &log);
  return journal.value()->Read(1, log.last_index, uint64_t{1} << 30U).value();
}

// Applies the log up to `last` with today's code, and flushes.
void ApplyUpTo(const std::vector<Entry>& log, LogIndex last, const std::string& directory) {
  const auto store = store::Store::Open({.directory = directory});
  ASSERT_TRUE(store.ok()) << store.status();
  std::vector<store::ToApply> entries;
  for (LogIndex index = (*store)->applied().index + 1; index <= last; ++index) {
    entries.push_back({log.at(index - 1), queue::Results::kWanted});
  }
  std::vector<queue::EntryResult> results;
  queue::Hints hints;
  ASSERT_TRUE((*store)->Apply(entries, &results, &hints).ok());
  ASSERT_TRUE((*store)->Flush().ok());
}

LogIndex MigrateFlushed(int number, const std::string& to) {
  const absl::Status migrated =
      migration::MigrateStore(OldData(absl::StrCat("flushed/", number)), to, *migration::StoreSteps(1, ""));
  EXPECT_EQ(migrated, absl::OkStatus());
  return store::Store::Open({.directory = to, .read_only = true}).value()->applied().index;
}

// Empty if the rows are the same.
std::string FirstDifference(const Rows& a, const Rows& b) {
  const auto [in_a, in_b] = std::ranges::mismatch(a, b);
  const auto show = [](const auto& row) { return absl::CHexEscape(row.first + " = " + row.second.substr(0, 200)); };
  if (in_a == a.end() && in_b == b.end()) return "";
  return absl::StrCat(in_a == a.end() ? "" : show(*in_a), "\n", in_b == b.end() ? "" : show(*in_b));
}

// The old program wrote each of these stores. Today's code applies the same log, from the start and from each of them.
TEST(MigrationSteps, TheRowsAreTheSameAtWhicheverIndexAStoreIsMigrated) {
  const TempFolder folder;
  CopyOldData("busy/1", folder / "node");
  const std::vector<Entry> log = LogOf(folder / "node", 1);
  std::map<LogIndex, std::string> migrated;
  for (int number = 1; number <= kFlushedStores; ++number) {
    const std::string directory = folder / absl::StrCat(number);
    migrated[MigrateFlushed(number, directory)] = directory;
  }
  std::set<char> kinds;
  for (const auto& [index, directory] : migrated) {
    ApplyUpTo(log, index, folder / "applied");
    const Rows rows = RowsOf(directory);
    EXPECT_EQ(FirstDifference(rows, RowsOf(folder / "applied")), "") << "at index " << index;
    for (const auto& [key, row] : rows) kinds.insert(key.front());
  }
  EXPECT_EQ(std::string(kinds.begin(), kinds.end()), "ADFLMNPQRSTUVWXZ");
  ApplyUpTo(log, log.size(), folder / "applied");
  for (const auto& [index, directory] : migrated) {
    ApplyUpTo(log, log.size(), directory);
    EXPECT_EQ(FirstDifference(RowsOf(directory), RowsOf(folder / "applied")), "") << "from index " << index;
  }
}

struct Release {
  std::string name;
  char format = 0;
  std::string new_kinds;  // server/queue/rows/rows.h lists the kinds of rows

  friend void PrintTo(const Release& release, std::ostream* out) { *out << release.name; }
};

class MigrationRelease : public ::testing::TestWithParam<Release> {
 protected:
  void SetUp() override { UnpackRelease(GetParam().name, folder_); }

  const TempFolder folder_;
};

INSTANTIATE_TEST_SUITE_P(
    , MigrationRelease,
    ::testing::ValuesIn(std::vector<Release>{
        {"0.2.0", 6, "GIJKcnsu"},  // lanes, schedules, sets and suspects
        {"0.3.0", 7, "ghk"},       // groups and replace keys
        {"0.4.0", 8, "adijlovr"},  // stack traces, the history, delivered keys, revokes, tasks that keep coming back
        {"0.5.0", 9, "Y"},         // refusals
        {"0.6.0", 10, "et"},       // retries and the clock
    }));

TEST_P(MigrationRelease, ItsStoresHaveItsFormatAndItsNewRows) {
  for (const char* store : {"1/store", "2/store", "3/store"}) {
    Rows rows = RowsOf(folder_ / store);
    EXPECT_EQ(rows["V"], std::string(1, GetParam().format)) << store;
    std::set<char> kinds;
    for (const auto& [key, row] : rows) kinds.insert(key.front());
    EXPECT_THAT(kinds, ::testing::IsSupersetOf(GetParam().new_kinds)) << store;
  }
}

// Node 1 flushed halfway through the log, and node 3 near its end, for a backup. So the nodes of a mixed cluster agree.
TEST_P(MigrationRelease, TodaysCodeMakesTheSameRowsFromItsLog) {
  LogIndex reached = 0;
  for (const uint32_t id : {1U, 3U}) {
    const std::string node = folder_ / absl::StrCat(id);
    const std::vector<Entry> log = LogOf(node, id);
    const LogIndex index =
        store::Store::Open({.directory = node + "/store", .read_only = true}).value()->applied().index;
    ASSERT_GT(index, std::exchange(reached, index));
    ApplyUpTo(log, index, folder_ / "applied");
    EXPECT_EQ(FirstDifference(RowsOf(node + "/store"), RowsOf(folder_ / "applied")), "") << "at index " << index;
  }
}

// The order in which a batch changes its queues is part of the keys of their ended tasks.
TEST(MigrationSteps, AnOldRedriveThatFindsNothingChangesNoRow) {
  namespace make = queue::testing;
  const auto rows_after = [](const storage::v1::Command& first) {
    queue::MapTable table;
    queue::TaskMachine machine(&table);
    make::Log log;
    const auto apply = [&](const std::vector<storage::v1::Command>& commands) {
      machine.Apply(log.Append(EntryKind::kBatch, make::kStartUs, make::BatchOf(commands, 2)), queue::Results::kNone);
    };
    apply({make::Enqueue({"x", "y"}, "a"), make::LeaseUpTo(2, "request", "w", make::kSecondUs, "a"),
           make::Enqueue({"z"}, "b"), make::LeaseUpTo(1, "", "w", make::kSecondUs, "b")});
    apply({first, make::Ack("z", 3, "b"), make::Ack("x", 1, "a")});
    EXPECT_EQ(machine.task_count(), 1);
    Rows rows(table.rows().begin(), table.rows().end());
    rows.erase("M");  // has the hash of the log
    return rows;
  };
  storage::v1::Command redrive;
  redrive.mutable_redrive()->set_queue("a");
  redrive.mutable_redrive()->set_max_tasks(1);
  EXPECT_EQ(FirstDifference(rows_after(redrive), rows_after({})), "");
}

absl::Status RenameToNewer(const queue::Table& rows, const queue::Table::Visitor& put) {
  rows.Scan("N", "O", [&](auto key, auto name) { return put(key, "newer " + std::string(name)); });
  return absl::OkStatus();
}

TEST(MigrationSteps, AFurtherStepContinuesFromTheOneBefore) {
  const TempFolder folder;
  std::vector<migration::StoreStep> steps = *migration::StoreSteps(1, "");
  steps.push_back({.from = store::kFormatVersion, .to = 'z', .convert = RenameToNewer});
  ASSERT_EQ(migration::MigrateStore(OldData("flushed/1"), folder / "store", steps), absl::OkStatus());
  Rows rows = RowsOf(folder / "store");
  EXPECT_EQ(rows[std::string("N\0\0\0\1", 5)], "newer kept");
  EXPECT_EQ(rows["V"], "z");
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(folder / ""), {}), 1) << "nothing else is left";
}

// Sends the rows of a store as any release does.
class OldNode final : public transport::StateClient {
 public:
  explicit OldNode(const std::string& store) : rows_(RowsOf(store)) {}

  absl::Status Copy(NodeId /*source*/, const std::string& /*cluster_id*/,
                    const std::function<absl::Status(const peer::v1::CopyStateResponse&)>& take) override {
    peer::v1::CopyStateResponse part;
    part.mutable_begin();
    absl::Status taken = take(part);
    part.set_rows(ChunkOf(rows_));
    taken.Update(take(part));
    part.mutable_end()->set_rows(rows_.size());
    part.mutable_end()->set_crc(Crc32c(ChunkOf(rows_)));
    taken.Update(take(part));
    return taken;
  }
  void Stop() override {}

 private:
  const Rows rows_;
};

// Returns whether the node installed the state of `theirs`.
bool CopyState(const std::string& theirs, const std::string& ours) {
  OldNode source(theirs);
  const auto store = store::LiveStore::Open({.directory = ours});
  node::StateTransfer transfer(ours, 0, store.value().get(), &source);
  std::promise<bool> copied;
  transfer.Take({.request = 1, .source = NodeId{2}}, "cluster",
                [&](const replica::StateCopied& event) { copied.set_value(event.copy.has_value()); });
  return copied.get_future().get() && transfer.Install().ok();
}

TEST(MigrationSteps, AStateCopyFromAnOldNodeIsMigrated) {
  const TempFolder folder;
  ASSERT_TRUE(CopyState(OldData("flushed/9"), folder / "node/store"));
  MigrateFlushed(9, folder / "expected");
  EXPECT_EQ(FirstDifference(RowsOf(folder / "node/store"), RowsOf(folder / "expected")), "");
  EXPECT_FALSE(std::filesystem::exists(folder / "node/migration"));
}

TEST(MigrationSteps, AStateCopyFromANewerNodeIsRefused) {
  const TempFolder folder;
  CopyOldData("flushed/9", folder / "newer");
  SetStoreFormat(folder / "newer", 99);
  EXPECT_THAT(migration::MigrateStateCopy(folder / "newer", absl::OkStatus).ToString(), HasSubstr("has format 99"));
  MigrateFlushed(1, folder / "node/store");
  const Rows before = RowsOf(folder / "node/store");
  EXPECT_FALSE(CopyState(folder / "newer", folder / "node/store"));
  EXPECT_EQ(FirstDifference(RowsOf(folder / "node/store"), before), "");
  EXPECT_FALSE(std::filesystem::exists(folder / "node/store.copy"));
}

}  // namespace
}  // namespace fila::testing
