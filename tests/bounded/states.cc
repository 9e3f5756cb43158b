#include "tests/bounded/states.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <map>
#include <stdexcept>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/text/names.h"
#include "server/frontend/shared/requests/limits.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/views/views.h"
#include "tests/bounded/commands.h"

namespace fila::queue::testing {

class Builder {
 public:
  using Shapes = std::map<std::string, void (Builder::*)()>;
  static Shapes All() {
    return {{"Backlog", &Builder::Backlog},
            {"NearlyDrained", &Builder::NearlyDrained},
            {"OneHugeGroupNearlyDrained", &Builder::OneHugeGroupNearlyDrained},
            {"ManyGroupsNearlyDrained", &Builder::ManyGroupsNearlyDrained},
            {"ManyGroupsWaitingForRetries", &Builder::ManyGroupsWaitingForRetries},
            {"ManyGroupsHeldByRates", &Builder::ManyGroupsHeldByRates},
            {"ManyGroupsHeldByPauses", &Builder::ManyGroupsHeldByPauses},
            {"ManyGroupsHeldBySnoozes", &Builder::ManyGroupsHeldBySnoozes},
            {"ManyKeys", &Builder::ManyKeys},
            {"ManyRevokeKeys", &Builder::ManyRevokeKeys},
            {"ManyTasksThatKeepComingBack", &Builder::ManyTasksThatKeepComingBack},
            {"ManySuspects", &Builder::ManySuspects},
            {"ManyDeadLetters", &Builder::ManyDeadLetters},
            {"ManyKeptTasks", &Builder::ManyKeptTasks},
            {"ManyLargeCheckpoints", &Builder::ManyLargeCheckpoints},
            {"ManyQueuesMostlyDeleted", &Builder::ManyQueuesMostlyDeleted},
            {"ManyTemporaryQueuesMostlyGone", &Builder::ManyTemporaryQueuesMostlyGone},
            {"ManySets", &Builder::ManySets},
            {"ManyNestedSetsWithDeadMembers", &Builder::ManyNestedSetsWithDeadMembers},
            {"ManySchedulesMostlyDeleted", &Builder::ManySchedulesMostlyDeleted}};
  }

  explicit Builder(State* state) : state_(state), size_(state->size_) {}

 private:
  static constexpr int kAtOnce = 1000;
  using Change = std::function<void(int, storage::v1::TaskToAdd*)>;

  void Backlog() {
    Add(size_, [](int, storage::v1::TaskToAdd* task) { task->set_ttl_us(kHourUs); });
  }
  void NearlyDrained() {
    Add(size_, [](int, storage::v1::TaskToAdd*) {});
    DrainBehindFailures();
  }
  void OneHugeGroupNearlyDrained() {
    Add(size_, [](int, storage::v1::TaskToAdd* task) { task->set_group(Numbered(0)); });
    DrainBehindFailures();
  }
  void ManyGroupsNearlyDrained() {
    Add(size_, &InItsOwnGroup);
    DrainBehindFailures();
  }
  void ManyGroupsWaitingForRetries() {
    Add(size_, &InItsOwnGroup);
    for (int taken = 0; taken < size_; taken += kAtOnce) Fail(kAtOnce, /*reject=*/false);
    Add(size_, &InItsOwnGroup);
  }
  // A delivery of the highest priority exhausts each group, which also has a task of the lowest.
  void ManyGroupsHeldByRates() {
    AddGroups();
    Run({RateOfEachGroup(1)});
    Add(size_, &InItsOwnGroup);
    for (int taken = 0; taken < size_; taken += kAtOnce) Finish(kAtOnce);
  }
  void ManyGroupsHeldByPauses() {
    AddGroups();
    ForEach(size_, [](int i) { return PauseOfGroup(Numbered(i), /*paused=*/true); });
  }
  void ManyGroupsHeldBySnoozes() {
    AddGroups();
    for (int taken = 0; taken < size_; taken += kAtOnce) {
      Command snooze = NackForAnHour(kAtOnce);
      snooze.mutable_nack()->set_snooze(true);
      snooze.mutable_nack()->set_whole_group(true);
      Run({snooze});
    }
  }
  // Tasks are ready or delayed, with or without a group. Even a small state keeps more groups than a view looks at.
  void ManyKeys() {
    Add(size_ + 3 * kAtOnce, [](int i, storage::v1::TaskToAdd* task) {
      task->set_replace_key(Numbered(i));
      task->set_ttl_us(3 * kHourUs);
      if (i % 4 == 0) task->set_delay_us(kHourUs);
      if (i % 3 != 0) InItsOwnGroup(i, task);
    });
  }
  // All are delayed, and every other one has the same key. Half as many other keys were revoked.
  void ManyRevokeKeys() {
    Add(size_, [](int i, storage::v1::TaskToAdd* task) {
      task->set_delay_us(kHourUs);
      if (i % 3 != 0) InItsOwnGroup(i, task);
      storage::v1::Header* header = task->add_headers();
      header->set_name(std::string(kRevokeKeyHeader));
      header->set_value("s/" + Numbered(i % 2 == 0 ? 0 : i));
    });
    for (int first = 0; first < size_ / 2; first += kAtOnce) {
      Command revoke;
      revoke.mutable_revoke()->set_scope("s");
      revoke.mutable_revoke()->add_keys(Numbered(0));
      for (int i = 1; i < kAtOnce; ++i) revoke.mutable_revoke()->add_keys("gone-" + Numbered(first + i));
      Run({revoke});
    }
    for (int i = 0; i < 3 * kAtOnce; i += kAtOnce) Add(kAtOnce, &InItsOwnGroup);
  }
  // A third of them are in a group. The rotations are longer than anything that a view looks at.
  void ManyTasksThatKeepComingBack() {
    Add(size_, [](int i, storage::v1::TaskToAdd* task) { task->set_group(i % 3 == 0 ? "g" : ""); });
    for (int taken = 0; taken < 3 * size_; taken += kAtOnce) {
      Command nack = NackForAnHour(kAtOnce);
      nack.mutable_nack()->clear_delay_us();
      Run({nack});
    }
  }
  void ManySuspects() {
    Add(size_, [](int i, storage::v1::TaskToAdd* task) { task->set_group(Numbered(i % 2)); });
    for (int taken = 0; taken < size_; taken += kAtOnce) Take(kAtOnce);
    state_->machine_.Pass(kHourUs);
    for (int expired = 0; expired < size_; expired += kDueRowsPerBatchMax) Run({});
  }
  void ManyDeadLetters() {
    Add(size_, [](int i, storage::v1::TaskToAdd* task) { task->set_priority(i % 10); });
    for (int taken = 0; taken < size_ * 2 / 3; taken += kAtOnce) Fail(kAtOnce, /*reject=*/true);
  }
  // Half of them are of one group. Of the older half, all but the first were erased. Some have failed before.
  void ManyKeptTasks() {
    Add(size_ + 3 * kAtOnce,
        [](int i, storage::v1::TaskToAdd* task) { task->set_group(Numbered(i % 2 == 0 ? 0 : i)); });
    Command keep;
    keep.mutable_configure_queue()->set_queue("q");
    keep.mutable_configure_queue()->mutable_settings()->set_keep_done_us(kHourUs);
    Run({keep});
    Command nack = NackForAnHour(kAtOnce);
    nack.mutable_nack()->clear_delay_us();
    nack.mutable_nack()->set_stack_trace(std::string(kStackTraceBytesMax, 'x'));
    Run({nack});
    for (int left = size_; left > 0; left -= kAtOnce) Finish(kAtOnce);
    for (int first = 100; first + kAtOnce < size_ / 2; first += kAtOnce) {
      Command erase;
      erase.mutable_erase()->set_queue("q");
      erase.mutable_erase()->set_number(FindQueue(state_->table(), "q")->number);
      for (int i = 0; i < kAtOnce; ++i) erase.mutable_erase()->add_tasks(first + i);
      Run({erase});
    }
  }
  // As many are dead, delayed, leased and ready. Even a small state has more of each than a command or a view takes.
  void ManyLargeCheckpoints() {
    const int each = (size_ / 4 / kAtOnce + 2) * kAtOnce;
    Add(4 * each, [](int i, storage::v1::TaskToAdd* task) {
      task->set_ttl_us(3 * kHourUs / 2);
      if (i % 2 == 0) InItsOwnGroup(i, task);
    });
    const std::string checkpoint(api::kCheckpointBytesMax, 'x');
    std::vector<Command> nacks;
    for (int taken = 0; taken < 4 * each; taken += kAtOnce) {
      Command nack = NackForAnHour(kAtOnce), save;
      save.mutable_extend()->set_queue("q");
      save.mutable_extend()->set_lease_duration_us(kHourUs);
      for (storage::v1::Lease lease : nack.nack().leases()) {
        lease.set_checkpoint(checkpoint);
        *save.mutable_extend()->add_leases() = std::move(lease);
      }
      Run({save});
      nack.mutable_nack()->set_reject(taken < each);
      if (taken >= 2 * each) nack.mutable_nack()->clear_delay_us();
      if (taken < 3 * each) nacks.push_back(nack);
    }
    for (const Command& nack : nacks) Run({nack});
    EXPECT_EQ(ReadTask(state_->table(), "q", Numbered(0))->tasks(0).checkpoint(), checkpoint);
  }
  // Even a small state must have queues left to sweep when a test ends.
  void ManyQueuesMostlyDeleted() {
    Add(kAtOnce, &InItsOwnGroup);
    ForEach(size_, [](int i) { return Enqueue({"task"}, Numbered(i)); });
    ForEach(size_ - 100, [this](int i) { return DeletionOf(state_->table(), Numbered(i)); });
  }
  // Their tasks expire. The state ends when the last queues are due to go.
  void ManyTemporaryQueuesMostlyGone() {
    Add(kAtOnce, &InItsOwnGroup);
    ForEach(size_, [](int i) {
      storage::v1::TaskToAdd task = Task("task");
      task.set_ttl_us(kHourUs);
      return Temporary(EnqueueTasks({task}, Numbered(i)));
    });
    state_->machine_.Pass(2 * kHourUs);
    for (int expired = 0; expired < size_; expired += kDueRowsPerBatchMax) Run({});
    state_->machine_.Pass(6 * kSecondUs);
    for (int gone = kAtOnce; gone < size_; gone += kDueRowsPerBatchMax) Run({});
    EXPECT_FALSE(FindQueue(state_->table(), Numbered(0)).has_value());
  }
  void ManySets() {
    ForEach(size_, [](int i) { return OpeningOf(Numbered(i)); });
    FillAndCloseSets();
  }
  // Each set is within the one before it.
  void ManyNestedSetsWithDeadMembers() {
    ForEach(size_, [](int i) { return OpeningOf(Numbered(i), i == 0 ? "" : Numbered(i - 1)); });
    FillAndCloseSets();
    for (int taken = 0; taken < size_ / 3; taken += kAtOnce) Fail(kAtOnce, /*reject=*/true);
  }
  // The first hundred have the largest payloads that the API accepts.
  void ManySchedulesMostlyDeleted() {
    Add(kAtOnce, &InItsOwnGroup);
    ForEach(size_, [](int i) {
      Command command;
      command.mutable_change_schedule()->set_name(Numbered(i));
      command.mutable_change_schedule()->set_next_us(kStartUs - i);
      *command.mutable_change_schedule()->mutable_create()->mutable_enqueue() =
          EnqueueTasks({Task("", std::string(i < 100 ? 64 << 10 : 1, 'x'))}).enqueue();
      return command;
    });
    ForEach(size_ - 100, [](int i) {
      Command command;
      command.mutable_change_schedule()->set_name(Numbered(i + 100));
      command.mutable_change_schedule()->set_remove(true);
      return command;
    });
  }

  static void InItsOwnGroup(int i, storage::v1::TaskToAdd* task) { task->set_group(Numbered(i)); }

  // The first 1,000 groups, as many as one command can reach, have a task of each priority. The others have one task.
  void AddGroups() {
    Add(size_, [](int i, storage::v1::TaskToAdd* task) {
      InItsOwnGroup(i, task);
      task->set_priority(kPriorityMax);
    });
    Add(kPriorityMax * kAtOnce, [](int i, storage::v1::TaskToAdd* task) {
      InItsOwnGroup(i % kAtOnce, task);
      task->set_priority(i / kAtOnce);
    });
  }

  void FillAndCloseSets() {
    Add(size_, [](int i, storage::v1::TaskToAdd* task) { task->set_set(Numbered(i)); });
    ForEach(size_, [this](int i) { return ClosingOf(state_->table(), Numbered(i)); });
  }

  // The first 100 tasks fail, and the last 1,000 stay.
  void DrainBehindFailures() {
    Fail(50, /*reject=*/false);
    Fail(50, /*reject=*/true);
    for (int left = size_ - 100; left > kAtOnce; left -= 900) Finish(900);
  }

  void Add(int tasks, const Change& change) {
    for (int first = 0; first < tasks; first += kAtOnce) {
      std::vector<storage::v1::TaskToAdd> batch;
      for (int i = first; i < first + kAtOnce; ++i) change(i, &batch.emplace_back(Task(Numbered(added_++))));
      Run({EnqueueTasks(batch)});
    }
    state_->disk_.Freeze();
  }

  std::vector<storage::v1::LeasedTaskOutcome> Take(int tasks) {
    const storage::v1::LeaseOutcome leased = Run({LeaseUpTo(tasks)}).at(0).lease();
    EXPECT_EQ(leased.tasks_size(), tasks);
    return {leased.tasks().begin(), leased.tasks().end()};
  }

  void Finish(int tasks) {
    Command ack;
    for (const auto& task : Take(tasks)) Name(ack.mutable_ack(), task.task_id(), task.token(), "q");
    Run({ack});
  }

  Command NackForAnHour(int tasks) {
    Command nack;
    for (const auto& task : Take(tasks)) Name(nack.mutable_nack(), task.task_id(), task.token(), "q");
    nack.mutable_nack()->set_delay_us(kHourUs);
    return nack;
  }

  void Fail(int tasks, bool reject) {
    Command nack = NackForAnHour(tasks);
    nack.mutable_nack()->set_reject(reject);
    Run({nack});
  }

  void ForEach(int count, const std::function<Command(int)>& make) { state_->ForEach(count, make, kAtOnce); }

  std::vector<storage::v1::CommandResult> Run(const std::vector<Command>& commands) {
    std::vector<storage::v1::CommandResult> results = state_->Run(commands);
    for (const storage::v1::CommandResult& result : results) EXPECT_FALSE(result.put_off());
    return results;
  }

  State* state_;
  const int size_;
  int added_ = 0;
};

std::vector<std::string> State::Shapes() {
  std::vector<std::string> names;
  for (const auto& [name, build] : Builder::All()) names.push_back(name);
  return names;
}

int LargeSize() {
  const char* const text = std::getenv("FILA_BOUNDED_SIZE");
  int size = kUsualSize;
  if (text == nullptr || (absl::SimpleAtoi(text, &size) && size >= kUsualSize && size % 1000 == 0)) return size;
  throw std::invalid_argument("FILA_BOUNDED_SIZE must be a multiple of 1000, and at least 30000");
}

State::State(int size) : size_(size) { disk_.KeepDeletedRows(); }

State::State(const std::string& shape, int size) : State(size) {
  Builder builder(this);
  (builder.*Builder::All().at(shape))();
}

std::vector<storage::v1::CommandResult> State::Run(const std::vector<Command>& commands) {
  if (++entries_ % (size_ / 1000) == 0) disk_.Freeze();
  const auto* kind = commands.empty() ? nullptr : Command::descriptor()->FindFieldByNumber(commands[0].kind_case());
  return machine_.Run(kind == nullptr ? "an empty entry" : "an entry of " + std::string(kind->name()), commands);
}

void State::ForEach(int count, const std::function<Command(int)>& make, size_t per_entry_max) {
  std::vector<Command> commands;
  for (int made = 0; made < count || !commands.empty();) {
    uint64_t bytes = 0;
    for (const Command& command : commands) bytes += command.ByteSizeLong();
    while (made < count && commands.size() < per_entry_max && bytes < replica::Limits().batch_bytes) {
      bytes += commands.emplace_back(make(made++)).ByteSizeLong();
    }
    std::vector<Command> entry = std::exchange(commands, {});
    const std::vector<storage::v1::CommandResult> results = Run(entry);
    for (size_t i = 0; i < entry.size(); ++i) {
      if (results.at(i).put_off()) commands.push_back(std::move(entry[i]));
    }
  }
}

}  // namespace fila::queue::testing
