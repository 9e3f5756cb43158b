// Snapshots: their files, and how a new task state takes one in.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/store/format_version.h"
#include "server/store/snapshot_file.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {
namespace {

using ::testing::ElementsAre;

class SnapshotTest : public MachineFixture {
 protected:
  // The rows of the table, as one part each.
  static std::vector<Command> Parts(const MirroredTable& table) {
    std::vector<Command> commands;
    for (const auto& [key, value] : table.rows()) {
      storage::v1::RestoreCommand* part = commands.emplace_back().mutable_restore();
      part->set_snapshot_id("one");
      part->set_part(commands.size() - 1);
      RowWriter writer(part->mutable_rows());
      writer.String(key);
      writer.String(value);
    }
    commands.back().mutable_restore()->set_last(true);
    return commands;
  }
  static Command OpenSet() {
    Command command;
    command.mutable_change_set()->set_name("s");
    command.mutable_change_set()->mutable_open()->set_abandon_after_us(kWindowUs);
    *command.mutable_change_set()->mutable_open()->mutable_follow_up() = Enqueue({""}).enqueue();
    return command;
  }
  // Continues with an empty state.
  void StartAnew() {
    table_.Clear();
    log_ = Log();
    Restart();
  }
};

TEST_F(SnapshotTest, ANewStateGoesOnWhereTheSnapshotEnds) {
  Run({Enqueue({"a", "b", "c"}), EnqueueTasks({DelayedTask("later", 50 * kSecondUs)}, "other")});
  const uint64_t token = TakeOne().token();
  Run({Ack("b", TakeOne().token())});
  const std::vector<Command> parts = Parts(table_);
  StartAnew();
  for (const Command& part : parts) {
    const bool complete = RunOne(part).restore().complete();
    EXPECT_EQ(complete, part.restore().last());
    EXPECT_EQ(RunOne(part).restore().next_part(), part.restore().part() + 1) << "a late copy";
    Restart();
    if (complete) break;
    EXPECT_TRUE(RunOne(Enqueue({"too early"})).being_restored());
    EXPECT_TRUE(RunOne(LeaseUpTo(1)).being_restored());
  }
  EXPECT_EQ(Status(Ack("a", token)), storage::v1::LEASE_STATUS_OK) << "its worker still has it";
  EXPECT_THAT(Ids(Take(9)), ElementsAre("c"));
  EXPECT_THAT(Exceptions(RunOne(Enqueue({"b"}))), ElementsAre(storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE));
  Pass(50 * kSecondUs);
  EXPECT_THAT(Ids(RunOne(LeaseUpTo(9, "", "w", kSecondUs, "other")).lease()), ElementsAre("later"));
  EXPECT_TRUE(RunOne(parts[0]).restore().complete()) << "a node that is started again with the same snapshot";
}

TEST_F(SnapshotTest, AnEmptyTemporaryQueueStillGoes) {
  Run({Temporary(Enqueue({"a"}))});
  Run({Ack("a", TakeOne().token())});
  std::vector<Command> parts = Parts(table_);
  parts.front().mutable_restore()->set_shift_us(kWindowUs + 1);
  StartAnew();
  Pass(kWindowUs + 1);
  Run(parts);
  Tick();
  EXPECT_TRUE(ReadQueue(table_, "q").has_value());
  Pass(6 * kSecondUs);
  Tick();
  EXPECT_FALSE(ReadQueue(table_, "q").has_value());
}

TEST_F(SnapshotTest, LeasesOfTheSnapshotEnd) {
  Run({Enqueue({"a"}), LeaseUpTo(1)});
  const std::vector<Command> parts = Parts(table_);
  StartAnew();
  Run(parts);
  Pass(30 * kSecondUs);
  EXPECT_THAT(Ids(Take(9)), ElementsAre("a"));
}

// Finds any time in a row that the shift forgets.
TEST_F(SnapshotTest, ItsTimesMoveAsIfAllHadHappenedByTheNewClock) {
  const auto work_at = [this](int64_t start_us) {
    StartAnew();
    now_us_ = start_us;
    changes_ = 0;
    Configure([](auto* settings) {
      settings->set_default_ttl_us(900 * kSecondUs);
      settings->set_deliveries_per_1000s(1000);
      settings->set_burst(9);
      settings->set_dedup_window_us(kWindowUs);
    });
    Run({Enqueue({"expires"}, "silent"), LeaseUpTo(1, "", "gone", kSecondUs, "silent")});
    Run({Enqueue({"acked", "nacked", "leased", "ready"}), EnqueueTasks({DelayedTask("later", 50 * kSecondUs)})});
    Run({Ack("acked", TakeOne().token())});
    Run({Nack("nacked", TakeOne().token(), 60 * kSecondUs)});
    TakeOne();
    Configure([](auto* settings) { settings->set_enqueues_paused(true); }, "paused");
    Command refused = Enqueue({"refused"}, "paused");
    refused.mutable_enqueue()->set_call(1);
    Command purge;
    purge.mutable_purge_queue()->set_queue("purged");
    purge.mutable_purge_queue()->set_request_id("r");
    Run({refused, Enqueue({"a"}, "purged"), purge, OpenSet()});
    Pass(2 * kSecondUs);
    Tick();
    return Parts(table_);
  };
  const auto restored = [this](std::vector<Command> parts, int64_t shift_us) {
    StartAnew();
    now_us_ = kStartUs + 2 * kSecondUs;
    parts.front().mutable_restore()->set_shift_us(shift_us);
    Run(parts);
    std::map<std::string, std::string> rows(table_.rows().begin(), table_.rows().end());
    MetaRow meta = DecodeMeta(rows.at("M"));
    meta.applied = {};
    Encode(meta, &rows["counters"]);
    rows.erase("M");
    rows.erase("O");
    return rows;
  };
  const auto expected = restored(work_at(kStartUs), 0);
  for (const int64_t ahead_us : {-10'800 * kSecondUs, 10'800 * kSecondUs}) {
    EXPECT_EQ(restored(work_at(kStartUs + ahead_us), -ahead_us), expected);
    EXPECT_NE(restored(work_at(kStartUs + ahead_us), 0), expected);
  }
}

TEST_F(SnapshotTest, AStateWithOtherDataRefusesIt) {
  Run({Enqueue({"a"})});
  std::vector<Command> parts = Parts(table_);
  EXPECT_TRUE(RunOne(parts[0]).restore().refused());
  StartAnew();
  Run({OpenSet()});
  EXPECT_TRUE(RunOne(parts[0]).restore().refused()) << "a set is data too";
  StartAnew();
  Run({parts[0]});
  parts[1].mutable_restore()->set_snapshot_id("another");
  EXPECT_TRUE(RunOne(parts[1]).restore().refused());
}

class SnapshotFileTest : public ::testing::Test {
 protected:
  class Rows final : public store::StateReader {
   public:
    explicit Rows(std::string chunk) : chunk_(std::move(chunk)) {}
    const AppliedState& applied() const override { return applied_; }
    const Configuration& configuration() const override { return configuration_; }
    uint64_t task_count() const override { return 0; }
    const store::StateTotals& totals() const override { return totals_; }
    absl::StatusOr<std::string> Next() override { return next_++ < 3 ? chunk_ : ""; }

   private:
    std::string chunk_;
    int next_ = 0;
    AppliedState applied_;
    Configuration configuration_;
    store::StateTotals totals_;
  };

  static std::string FileWith(uint64_t format, const std::string& chunk = "\1k\5value") {
    storage::v1::SnapshotHeader header;
    header.set_format(format);
    header.set_snapshot_id("id");
    store::SnapshotWriter writer(std::make_unique<Rows>(chunk), header);
    std::string bytes;
    for (std::string next = *writer.Next(); !next.empty(); next = *writer.Next()) bytes += next;
    return bytes;
  }
  // OK if the whole file can be read.
  absl::Status Read(const std::string& bytes) {
    std::ofstream(path_, std::ios::binary) << bytes;
    const auto file = store::SnapshotFile::Open(path_);
    if (!file.ok()) return file.status();
    EXPECT_EQ((*file)->header().snapshot_id(), "id");
    for (int parts = 0;; ++parts) {
      const absl::StatusOr<std::string> rows = (*file)->Next();
      if (!rows.ok()) return rows.status();
      if (!rows->empty()) continue;
      EXPECT_EQ(parts, 3);
      return absl::OkStatus();
    }
  }
  ~SnapshotFileTest() override { std::filesystem::remove(path_); }

  const std::string path_ = ::testing::TempDir() + "/fila-snapshot-" + std::to_string(getpid());
};

TEST_F(SnapshotFileTest, RightChecksumsDoNotExcuseBrokenRows) {
  for (const std::string& chunk : std::vector<std::string>{"\5k", "\1k", "\1k\2v", {'\0', '\0'}, "\1l\1v\1k\1v"}) {
    EXPECT_THAT(Read(FileWith(store::kFormatVersion, chunk)).ToString(), ::testing::HasSubstr("is damaged"));
  }
}

TEST_F(SnapshotFileTest, OnlyAWholeFileIsRead) {
  const std::string good = FileWith(store::kFormatVersion);
  EXPECT_TRUE(Read(good).ok());
  for (size_t size = 0; size < good.size(); size += 7) EXPECT_FALSE(Read(good.substr(0, size)).ok()) << size;
  for (size_t at = 0; at < good.size(); at += 3) {
    std::string bad = good;
    bad[at] ^= 1;
    EXPECT_FALSE(Read(bad).ok()) << at;
  }
  EXPECT_TRUE(absl::IsFailedPrecondition(Read(FileWith(store::kFormatVersion + 1))));
}

}  // namespace
}  // namespace fila::queue::testing
