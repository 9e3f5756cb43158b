#include "tests/bounded/states.h"

#include <gtest/gtest.h>

#include <map>
#include <utility>

#include "server/queue/lookup.h"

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
            {"ManySuspects", &Builder::ManySuspects},
            {"ManyDeadLetters", &Builder::ManyDeadLetters},
            {"ManyQueuesMostlyDeleted", &Builder::ManyQueuesMostlyDeleted},
            {"ManyTemporaryQueuesMostlyGone", &Builder::ManyTemporaryQueuesMostlyGone},
            {"ManySets", &Builder::ManySets},
            {"ManySchedulesMostlyDeleted", &Builder::ManySchedulesMostlyDeleted}};
  }

  explicit Builder(State* state) : state_(state), size_(state->size_) {}

 private:
  static constexpr int kAtOnce = 1000;
  static constexpr int64_t kHourUs = 3600 * kSecondUs;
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
  void ManyQueuesMostlyDeleted() {
    Add(kAtOnce, &InItsOwnGroup);
    ForEach(size_, [](int i) { return Enqueue({"task"}, Numbered(i)); });
    ForEach(size_ - kAtOnce, [this](int i) {
      Command command;
      command.mutable_delete_queue()->set_queue(Numbered(i));
      command.mutable_delete_queue()->set_number(FindQueue(state_->table(), Numbered(i)).value().number);
      command.mutable_delete_queue()->set_force(true);
      return command;
    });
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
    ForEach(size_, [](int i) {
      Command command;
      command.mutable_change_set()->set_name(Numbered(i));
      command.mutable_change_set()->mutable_open()->set_abandon_after_us(kHourUs);
      *command.mutable_change_set()->mutable_open()->mutable_follow_up() = Enqueue({""}, Numbered(i)).enqueue();
      return command;
    });
    Add(size_, [](int i, storage::v1::TaskToAdd* task) { task->set_set(Numbered(i)); });
    ForEach(size_, [](int i) {
      Command command;
      command.mutable_change_set()->set_name(Numbered(i));
      command.mutable_change_set()->set_number(i + 1);
      command.mutable_change_set()->set_close(true);
      return command;
    });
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

  // The first 100 tasks fail, and the last 1,000 stay.
  void DrainBehindFailures() {
    Fail(50, /*reject=*/false);
    Fail(50, /*reject=*/true);
    for (int left = size_ - 100; left > kAtOnce; left -= 900) {
      Command ack;
      for (const auto& task : Take(900)) Name(ack.mutable_ack(), task.task_id(), task.token(), "q");
      Run({ack});
    }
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

  void Fail(int tasks, bool reject) {
    Command nack;
    for (const auto& task : Take(tasks)) Name(nack.mutable_nack(), task.task_id(), task.token(), "q");
    nack.mutable_nack()->set_delay_us(kHourUs);
    nack.mutable_nack()->set_reject(reject);
    Run({nack});
  }

  void ForEach(int count, const std::function<Command(int)>& make) {
    std::vector<Command> commands;
    for (int i = 0; i < count; ++i) {
      commands.push_back(make(i));
      if (commands.size() == kAtOnce || i + 1 == count) Run(std::exchange(commands, {}));
    }
  }

  std::vector<storage::v1::CommandResult> Run(const std::vector<Command>& commands) {
    if (++entries_ % (size_ / kAtOnce) == 0) state_->disk_.Freeze();
    std::vector<storage::v1::CommandResult> results = state_->machine_.Run("building the state", commands);
    for (const storage::v1::CommandResult& result : results) EXPECT_FALSE(result.put_off());
    return results;
  }

  State* state_;
  const int size_;
  int added_ = 0;
  int entries_ = 0;
};

std::vector<std::string> State::Shapes() {
  std::vector<std::string> names;
  for (const auto& [name, build] : Builder::All()) names.push_back(name);
  return names;
}

State::State(const std::string& shape, int size) : size_(size) {
  disk_.KeepDeletedRows();
  Builder builder(this);
  (builder.*Builder::All().at(shape))();
}

}  // namespace fila::queue::testing
