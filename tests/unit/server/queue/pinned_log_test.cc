// During an upgrade, old and new nodes apply the same log. So each apply version must keep its writes, its results and
// the work that it counts, whatever happens to the code.
#include "tests/unit/server/queue/pinned_log.h"

#include <gtest/gtest.h>

#include <memory>
#include <set>

#include "absl/strings/str_cat.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/hash.h"
#include "server/queue/rows/map_table.h"
#include "server/queue/views/views.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::queue::testing {
namespace {

struct Pin {
  uint32_t version = 0;  // 0: all, one after the other
  uint64_t rows = 0;
  uint64_t results = 0;  // without the fields that its release lacked
  uint64_t work = 0;
  uint64_t rest = 0;  // whole results, and the hints for the leader
};

// To pin a release, compile this test with its server/queue and protos, without the lines that name what it lacks.
// `rows` and `results` come from the release that is named. So does `work`, from version 6 on; before that, from
// 0.4.0. Never change those. `rest` binds no other node, so you can update it, and the pins without a release.
// The first release had another format, so version 2 is pinned as the later ones apply it (first_release.h).
constexpr Pin kPins[] = {
    {1, 0xfe218c684b6b8f5a, 0xf6609b2170e74ebb, 0x7990b51680c6c50d, 0x9553f52acf902e50},  // 0.1.0
    {2, 0x3663218ea8301c7e, 0x9e365475fdecf968, 0x35493caf2f375e9b, 0xa2b4cd7c45768bdf},  // 0.2.0
    {3, 0x876479d5fb6c2f6b, 0x841a68398e15e855, 0xe6b39efc56db9bee, 0xa870393f1ca97a39},  // 0.1.0
    {4, 0x6afcae67f6187bc1, 0xc026aabfd6b4fdc4, 0x8a90e7a2fa76733c, 0x7514c21f526a549f},  // 0.1.0
    {5, 0x95d9c770b2d34b0a, 0x482c85af981c295e, 0xb826cbbeee2a7b4c, 0x079d8b58796d235e},  // 0.2.0
    {6, 0xd5731777e6e76295, 0x125d29daec5ef7a3, 0x896178248d6dd2e7, 0x0feaff9b2148b8d1},  // 0.3.0
    {7, 0x73966eb481999f92, 0xb42a8609f3a3b99d, 0xaccf722a695a48d6, 0xf4fe8424ccee45f0},  // 0.4.0
    {8, 0x9b3d69600a1812c4, 0x486a6d68267074b7, 0x6a633da8921a21a9, 0xa0d21ccdfeb32159},  // 0.5.0
    {9, 0x8c2bf3018a8aa72f, 0xe8fb0b13f9a8af37, 0xc9c7d410e257772b, 0xd2497d25db0b7eea},  // 0.6.0
    {10, 0x10042664a164816a, 0xcbfdaa92489fb7d0, 0x9f0401a90a67cef1, 0x7b130e3022c28f82},
    {0, 0x436bfbb154ee81ed, 0xb36452c42de2d2f8, 0x6aef502ddf197e68, 0x63b3e88e329ac2e6},
};
static_assert(std::size(kPins) == kApplyVersion + 1, "each apply version needs a pin");

void ClearNewerFields(uint32_t version, google::protobuf::Message* message) {
  static const std::map<std::string, uint32_t> kSince = {{"EnqueueException.first_state", 5},
                                                         {"LeasedTaskOutcome.group", 6},
                                                         {"LeasedTaskOutcome.priority", 7},
                                                         {"CommandResult.warning", 8},
                                                         {"EnqueueOutcome.warnings", 8},
                                                         {"LeasedTaskOutcome.last_attempt", 8},
                                                         {"LeasedTaskOutcome.lease_duration_us", 8},
                                                         {"LeasedTaskOutcome.attempts_since_redrive", 10}};
  const google::protobuf::Reflection& of = *message->GetReflection();
  std::vector<const google::protobuf::FieldDescriptor*> fields;
  of.ListFields(*message, &fields);
  for (const auto* field : fields) {
    const auto since = kSince.find(absl::StrCat(field->containing_type()->name(), ".", field->name()));
    if (since != kSince.end() && version < since->second) {
      of.ClearField(message, field);
    } else if (field->message_type() != nullptr && field->is_repeated()) {
      for (int i = 0; i < of.FieldSize(*message, field); ++i) {
        ClearNewerFields(version, of.MutableRepeatedMessage(message, field, i));
      }
    } else if (field->message_type() != nullptr) {
      ClearNewerFields(version, of.MutableMessage(message, field));
    }
  }
}

std::string TextOfHints(const Hints& hints) {
  std::string text = absl::StrCat(hints.next_due_us, " ", hints.verify.size());
  const TaskCounts& n = hints.counts;
  for (const uint64_t count : {n.enqueued, n.leased, n.acked, n.nacked, n.expired, n.released, n.dead, n.redriven,
                               n.cancelled, n.too_late, n.refused, n.scheduled, n.snoozed, n.replaced}) {
    absl::StrAppend(&text, " ", count);
  }
  for (const ReadyCount& one : hints.ready) {
    absl::StrAppend(&text, one.queue, " ", one.ready, " ", one.next_us, " ", one.others, " ", one.task_bytes);
    for (const auto& [worker_id, allowed] : one.limited) absl::StrAppend(&text, worker_id, static_cast<int>(allowed));
  }
  for (const auto& task : hints.requeued) absl::StrAppend(&text, "r", task.queue, task.task_id, task.attempt);
  for (const auto& task : hints.dead) absl::StrAppend(&text, "d", task.queue, task.task_id, task.attempts);
  for (const auto& time : hints.times) {
    absl::StrAppend(&text, "t", time.queue, static_cast<int>(time.phase), time.duration_us, time.tasks);
  }
  return text;
}

// A node that applies a log, with restarts, new leaders and restores.
class PinnedNode {
 public:
  explicit PinnedNode(uint32_t seed) : commands_(seed) {}

  void Run(uint32_t version, int entries) {
    version_ = version;
    for (int left = entries; left > 0; --left) {
      now_us_ += commands_.Below(500) == 0 ? 400 * kSecondUs : int64_t{commands_.Below(200)} * 1000;
      if (left % 301 == 0) machine_ = std::make_unique<TaskMachine>(&table_);
      if (left % 203 == 0) Apply(log_.Barrier(now_us_, now_us_ + kSecondUs));
      if (left % 499 == 0 && version != 2) RestoreElsewhere();
      std::vector<Command> batch(1 + commands_.Below(4));
      for (Command& command : batch) command = commands_.Next(table_, version, now_us_);
      Apply(batch);
      if (left % 10 == 0 && version >= kApplyVersionOfRetryIndex) CheckRetries();
      if (left % 100 != 1) continue;
      for (const auto& [key, value] : table_.rows()) pin.rows = Hash64(value, Hash64(key, pin.rows));
    }
  }

  Pin pin;
  std::set<int> kinds;  // of the commands

 private:
  void Apply(const std::vector<Command>& commands) {
    storage::v1::Batch batch;
    batch.set_apply_version(version_);
    if (version_ >= 6 && commands_.Below(20) == 0) batch.set_rows_max(20);
    if (version_ >= 9) batch.set_disk(static_cast<storage::v1::DiskLevel>(machine_->applied().index / 200 % 3));
    if (version_ >= 10 && commands_.Below(20) == 0) batch.set_expire_before_us(now_us_ - kSecondUs);
    for (const Command& command : commands) {
      batch.add_commands(command.SerializeAsString());
      kinds.insert(command.kind_case());
    }
    Apply(log_.Append(EntryKind::kBatch, now_us_, batch.SerializeAsString()));
  }

  void Apply(const Entry& entry) {
    EntryResult applied = machine_->Apply(entry, commands_.Below(10) == 0 ? Results::kNone : Results::kWanted);
    pin.rows = Hash64(absl::StrCat(machine_->applied().state_hash), pin.rows);
    pin.work = Hash64(absl::StrCat(machine_->work().rows, " ", machine_->work().bytes), pin.work);
    pin.rest = Hash64(TextOfHints(machine_->TakeHints()), pin.rest);
    for (storage::v1::CommandResult& result : applied.results) {
      commands_.Note(result.lease());
      pin.rest = Hash64(result.SerializeAsString(), pin.rest);
      ClearNewerFields(version_, &result);
      pin.results = Hash64(result.SerializeAsString(), pin.results);
    }
  }

  // Whatever the commands did, the counts and the index say what the tasks themselves say.
  void CheckRetries() {
    VisitQueues(table_, "", [this](std::string_view queue, const QueueCounts& counts) {
      if (!counts.retries.has_value()) return true;
      storage::v1::TaskQuery query;
      query.set_queue(std::string(queue));
      query.set_max_tasks(1000);
      const storage::v1::TaskPage all = ReadTasks(table_, query).value();
      RetryCounts found;
      for (const storage::v1::TaskDetails& task : all.tasks()) {
        found.tasks += task.retrying() ? 1 : 0;
        found.delayed += task.retrying() && task.state() == storage::v1::TASK_STATE_DELAYED ? 1 : 0;
      }
      query.set_retrying(true);
      EXPECT_EQ(ReadTasks(table_, query)->looked_at(), found.tasks);
      EXPECT_EQ(counts.retries->tasks, found.tasks);
      EXPECT_EQ(counts.retries->delayed, found.delayed);
      return true;
    });
  }

  void RestoreElsewhere() {
    Command first;
    first.mutable_restore()->set_snapshot_id(absl::StrCat(now_us_));
    Apply({first});  // refused
    if (version_ >= 5) first.mutable_restore()->set_shift_us(commands_.Below(2) * kSecondUs);
    Command last = first;
    last.mutable_restore()->set_part(1);
    last.mutable_restore()->set_last(true);
    for (const auto& [key, value] : table_.rows()) {
      RowWriter writer((key < "T" ? first : last).mutable_restore()->mutable_rows());
      writer.String(key);
      writer.String(value);
    }
    table_ = {};
    log_ = {};
    machine_ = std::make_unique<TaskMachine>(&table_);
    now_us_ += kSecondUs;
    Apply({first, Enqueue({"too early"})});
    machine_ = std::make_unique<TaskMachine>(&table_);
    Apply({first, last});
  }

  PinnedCommands commands_;
  MapTable table_;
  std::unique_ptr<TaskMachine> machine_ = std::make_unique<TaskMachine>(&table_);
  Log log_;
  uint32_t version_ = 0;
  int64_t now_us_ = kStartUs;
};

class PinnedLog : public ::testing::TestWithParam<Pin> {};

TEST_P(PinnedLog, KeepsItsRowsResultsAndWork) {
  const Pin& expected = GetParam();
  PinnedNode node(expected.version);
  if (expected.version != 0) {
    node.Run(expected.version, 6000);
  } else {
    for (const uint32_t version : {2U, 1U, 4U, 1U}) node.Run(version, 600);
    for (uint32_t version = 3; version <= kApplyVersion; ++version) node.Run(version, 600);
    for (int i = 0; i < Command::descriptor()->field_count(); ++i) {
      const auto* kind = Command::descriptor()->field(i);
      EXPECT_TRUE(node.kinds.contains(kind->number())) << "the grammar lacks " << kind->name();
    }
  }
  EXPECT_EQ(node.pin.rows, expected.rows);
  EXPECT_EQ(node.pin.results, expected.results);
  EXPECT_EQ(node.pin.work, expected.work);
  EXPECT_EQ(node.pin.rest, expected.rest);
}

INSTANTIATE_TEST_SUITE_P(Version, PinnedLog, ::testing::ValuesIn(kPins),
                         [](const auto& test) { return std::to_string(test.param.version); });

}  // namespace
}  // namespace fila::queue::testing
