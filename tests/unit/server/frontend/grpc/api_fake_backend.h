// A fake node for tests of the API. Records all calls, and answers them as the test says.
#ifndef FILA_TESTS_UNIT_API_FAKE_BACKEND_H_
#define FILA_TESTS_UNIT_API_FAKE_BACKEND_H_

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/frontend/shared/requests/backend.h"
#include "server/node/events/event_hub.h"

namespace fila::api {

// Thread-safe.
class FakeBackend : public Backend, public LocalReads {
 public:
  struct Asked {
    CommandClass command_class = CommandClass::kNewWork;
    storage::v1::Command command;
    absl::Duration wait;  // for a dequeue
    absl::Duration remaining;
    uint64_t lamport = 0;
    Done done;
  };
  // Optional. Answers calls at once, on the caller's thread. Without it, the test calls Answer. Set it before the first
  // call.
  std::function<CallOutcome(const storage::v1::Command&)> answer_at_once;
  // Optional. Runs before a command is recorded, on the caller's thread. Set it before the first call.
  std::function<void(const storage::v1::Command&)> before_command;
  std::atomic<bool> restoring = false;
  std::atomic<std::optional<CallEnd>> sending_away{std::nullopt};

  Ticket SubmitCommand(CommandClass command_class, std::string command, absl::Duration remaining, uint64_t lamport,
                       Done done) override {
    Asked asked{.command_class = command_class,
                .command = {},
                .wait = {},
                .remaining = remaining,
                .lamport = lamport,
                .done = std::move(done)};
    const bool parsed = asked.command.ParseFromString(command) && asked.command.kind_case() != 0;
    EXPECT_TRUE(parsed || command_class == CommandClass::kReplaceMember || command_class == CommandClass::kChangeMember)
        << "a node would skip it";
    if (before_command) before_command(asked.command);
    return Add(std::move(asked));
  }
  Ticket SubmitDequeue(storage::v1::LeaseCommand lease, absl::Duration wait, absl::Duration remaining, uint64_t lamport,
                       Done done) override {
    Asked asked{.command_class = CommandClass::kFollowUp,
                .command = {},
                .wait = wait,
                .remaining = remaining,
                .lamport = lamport,
                .done = std::move(done)};
    *asked.command.mutable_lease() = std::move(lease);
    return Add(std::move(asked));
  }
  Ticket SubmitRead(absl::Duration remaining, uint64_t lamport, Done done) override {
    return Add({.command_class = CommandClass::kFollowUp,
                .command = {},
                .wait = {},
                .remaining = remaining,
                .lamport = lamport,
                .done = std::move(done)});
  }
  Ticket SubmitTransfer(NodeId target, absl::Duration remaining, uint64_t lamport, Done done) override {
    transfer_target = target;
    return Add({.command_class = CommandClass::kFollowUp,
                .command = {},
                .wait = {},
                .remaining = remaining,
                .lamport = lamport,
                .done = std::move(done)});
  }
  NodeId transfer_target = kNoNode;  // of the last transfer
  node::EventHub events{NodeId{3}};  // the test publishes events here
  std::vector<EventPtr> RecentEvents(size_t events_max) override { return events.Recent(events_max); }
  WatchBegun WatchEvents(EventScope scope, size_t recent_max, std::function<void()> wake) override {
    return events.Watch(scope, recent_max, std::move(wake));
  }
  void Cancel(Ticket ticket) override {
    Done dropped;
    std::lock_guard lock(mutex_);
    cancelled_.push_back(ticket);
    if (!keep_cancelled) dropped = std::move(asked_[ticket - 1].done);
    changed_.notify_all();
  }

  // Number of calls, answered or not.
  size_t submitted() const {
    std::lock_guard lock(mutex_);
    return asked_.size();
  }

  uint64_t Lamport(uint64_t observed) override {
    std::lock_guard lock(mutex_);
    return lamport_ = std::max(lamport_, observed) + 1;
  }
  LeaderHint leader() const override {
    std::lock_guard lock(mutex_);
    return leader_;
  }
  std::optional<NoData> WhyNoData() const override {
    return restoring ? std::optional(NoData::kRestoring) : std::nullopt;
  }
  std::optional<CallEnd> sends_away() const override { return sending_away.load(); }
  bool ready() const override {
    std::lock_guard lock(mutex_);
    return ready_;
  }
  v1::GetClusterStatusResponse ClusterStatus() const override {
    v1::GetClusterStatusResponse response;
    response.set_cluster_id("test");
    return response;
  }
  LocalReads& reads() override { return *this; }
  absl::Status read_failure;  // of GetQueue, ListQueues and GetTask; set it while no call runs
  absl::StatusOr<QueueStatsPage> GetQueue(const std::string& queue) override {
    if (!read_failure.ok()) return read_failure;
    std::lock_guard lock(mutex_);
    const auto found = queues_.find(queue);
    if (found == queues_.end()) return absl::NotFoundError(queue);
    return QueueStatsPage{.queues = {found->second}, .next = "", .index = 77};
  }
  absl::StatusOr<QueueStatsPage> ListQueueCounts(const std::string& from, uint32_t queues_max) override {
    return ListQueues(from, queues_max);
  }
  absl::StatusOr<QueueStatsPage> ListQueues(const std::string& from, uint32_t queues_max) override {
    if (!read_failure.ok()) return read_failure;
    std::lock_guard lock(mutex_);
    QueueStatsPage page{.queues = {}, .next = "", .index = 77};
    for (auto it = queues_.lower_bound(from); it != queues_.end(); ++it) {
      if (page.queues.size() == queues_max) {
        page.next = it->first;
        break;
      }
      page.queues.push_back(it->second);
    }
    return page;
  }

  std::function<void()> before_get_task;  // optional
  absl::StatusOr<storage::v1::TaskPage> GetTask(const std::string& queue, const std::string& task_id) override {
    if (before_get_task) before_get_task();
    if (!read_failure.ok()) return read_failure;
    std::lock_guard lock(mutex_);
    if (queues_.find(queue) == queues_.end()) return absl::NotFoundError(queue);
    storage::v1::TaskPage page = EmptyPage();
    for (const storage::v1::TaskDetails& task : tasks_) {
      if (task.task_id() == task_id) *page.add_tasks() = task;
    }
    return page;
  }
  absl::StatusOr<std::unique_ptr<SnapshotSource>> ReadSnapshot(const v1::CreateSnapshotRequest&) override {
    return absl::UnimplementedError("");
  }
  absl::StatusOr<v1::VerifyReplicasResponse> VerifyReplicas(bool /*repair*/, absl::Duration /*limit*/) override {
    return absl::UnimplementedError("");
  }
  std::vector<storage::v1::TaskDetails> FindOutlines(const std::vector<TaskName>& names) override {
    return std::vector<storage::v1::TaskDetails>(names.size());
  }
  storage::v1::SchedulePage schedules;  // what ListSchedules returns, from the name on
  absl::StatusOr<storage::v1::SchedulePage> ListSchedules(const std::string& from, int schedules_max) override {
    storage::v1::SchedulePage page;
    for (const storage::v1::ScheduleState& schedule : schedules.schedules()) {
      if (schedule.name() < from) continue;
      if (page.schedules_size() == schedules_max) {
        page.set_next(schedule.name());
        break;
      }
      *page.add_schedules() = schedule;
    }
    return page;
  }
  std::map<std::string, storage::v1::GroupPage> group_pages;  // by the name that they start at
  absl::StatusOr<storage::v1::RevocationPage> FindRevocations(const storage::v1::RevocationQuery& query) override {
    storage::v1::RevocationPage page;
    page.mutable_revoked_us()->Resize(query.task_ids_size(), 0);
    return page;
  }
  absl::StatusOr<storage::v1::GroupPage> ListGroups(const std::string&, const std::string& from) override {
    return group_pages.contains(from) ? group_pages.at(from) : storage::v1::GroupPage();
  }
  absl::StatusOr<storage::v1::SetPage> GetSet(const std::string&) override { return storage::v1::SetPage(); }
  absl::StatusOr<storage::v1::MemberPage> ListMembers(const storage::v1::MemberQuery&) override {
    return storage::v1::MemberPage();
  }
  absl::StatusOr<storage::v1::TaskPage> GetEndedMember(const std::string&, const std::string&) override {
    return storage::v1::TaskPage();
  }
  absl::StatusOr<storage::v1::SetPage> ListSets(const std::string&, int) override { return storage::v1::SetPage(); }
  absl::StatusOr<HolderPage> ListHolders(const std::string&) override { return HolderPage(); }
  absl::StatusOr<LeasePage> ListLeases(const std::string&, const std::string&) override { return LeasePage(); }
  // A task's place is its position, from 1. Of the query's filters, only ids and states count.
  absl::StatusOr<storage::v1::TaskPage> ListTasks(storage::v1::TaskQuery query) override {
    std::lock_guard lock(mutex_);
    last_query_ = query;
    if (queues_.find(query.queue()) == queues_.end()) return absl::NotFoundError(query.queue());
    storage::v1::TaskPage page = EmptyPage();
    for (uint64_t place = std::max<uint64_t>(query.from(), 1); place <= tasks_.size(); ++place) {
      if (query.task_ids().empty() && static_cast<uint32_t>(page.tasks_size()) == query.max_tasks()) {
        page.set_next(place);
        break;
      }
      if (!IsListed(query, tasks_[place - 1])) continue;
      storage::v1::TaskDetails* task = page.add_tasks();
      *task = tasks_[place - 1];
      task->set_place(place);
      if (task->attempts_size() > 1) task->mutable_attempts()->DeleteSubrange(0, task->attempts_size() - 1);
      if (query.with_content()) continue;
      task->clear_payload();
      task->clear_headers();
    }
    return page;
  }
  storage::v1::TaskQuery last_query() const {
    std::lock_guard lock(mutex_);
    return last_query_;
  }

  void SetState(LeaderHint leader, bool ready) {
    std::lock_guard lock(mutex_);
    leader_ = std::move(leader);
    ready_ = ready;
  }
  void AddQueue(QueueStats stats) {
    std::lock_guard lock(mutex_);
    queues_[stats.queue] = std::move(stats);
  }

  void AddTask(storage::v1::TaskDetails task) {
    std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
  }

  size_t asked_count() const {
    std::lock_guard lock(mutex_);
    return asked_.size();
  }
  bool WaitForAsked(size_t count, std::chrono::milliseconds limit = std::chrono::seconds(20)) {
    return WaitUntil([&] { return asked_.size() >= count; }, limit);
  }
  bool WaitForCancels(size_t count) {
    return WaitUntil([&] { return cancelled_.size() >= count; });
  }
  // The n-th call, from 0, without its callback.
  Asked asked(size_t n) const {
    std::lock_guard lock(mutex_);
    Asked copy = asked_[n];
    copy.done = nullptr;
    return copy;
  }
  std::vector<Ticket> cancelled() const {
    std::lock_guard lock(mutex_);
    return cancelled_;
  }
  void Answer(size_t n, CallOutcome outcome) {
    Done done;
    {
      std::lock_guard lock(mutex_);
      done = std::move(asked_[n].done);
      if (outcome.lamport == 0) outcome.lamport = lamport_ = std::max(lamport_, asked_[n].lamport) + 1;
    }
    done(std::move(outcome));
  }

  // If true, cancelled calls can still be answered, as if the outcome was already in progress. Set it before the first
  // call.
  bool keep_cancelled = false;

 private:
  static bool IsListed(const storage::v1::TaskQuery& query, const storage::v1::TaskDetails& task) {
    const auto allows = [](const auto& list, const auto& value) {
      return list.empty() || std::find(list.begin(), list.end(), value) != list.end();
    };
    return task.state() != storage::v1::TASK_STATE_ENDED && task.state() != storage::v1::TASK_STATE_CANCELLED &&
           allows(query.task_ids(), task.task_id()) && allows(query.states(), task.state());
  }
  static storage::v1::TaskPage EmptyPage() {
    storage::v1::TaskPage page;
    page.set_index(77);
    page.set_cluster_time_us(1'700'000'100'000'000);
    return page;
  }
  Ticket Add(Asked asked) {
    std::unique_lock lock(mutex_);
    asked_.push_back(std::move(asked));
    const Ticket ticket = asked_.size();
    changed_.notify_all();
    if (answer_at_once) {
      const size_t n = asked_.size() - 1;
      CallOutcome outcome = answer_at_once(asked_[n].command);
      lock.unlock();
      Answer(n, std::move(outcome));
    }
    return ticket;
  }
  template <typename Condition>
  bool WaitUntil(Condition condition, std::chrono::milliseconds limit = std::chrono::seconds(20)) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, limit, condition);
  }

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Asked> asked_;
  std::vector<Ticket> cancelled_;
  std::map<std::string, QueueStats> queues_;
  std::vector<storage::v1::TaskDetails> tasks_;
  storage::v1::TaskQuery last_query_;
  LeaderHint leader_{.address = "127.0.0.1:50053", .id = NodeId{3}, .epoch = {4, NodeId{3}}, .is_self = true};
  bool ready_ = true;
  uint64_t lamport_ = 10;
};

// The result of a command whose tasks were all added, by the entry `index` in epoch 4.3.
inline CallOutcome Enqueued(LogIndex index) {
  CallOutcome outcome;
  storage::v1::EnqueueOutcome* enqueue = outcome.result.mutable_enqueue();
  enqueue->set_round(4);
  enqueue->set_node(3);
  enqueue->set_index(index);
  enqueue->set_replicas_synced(2);
  return outcome;
}

inline CallOutcome Ended(CallEnd end) {
  CallOutcome outcome;
  outcome.end = end;
  return outcome;
}

inline CallOutcome LeasedOne(const std::string& task_id, uint64_t token) {
  CallOutcome outcome;
  storage::v1::LeasedTaskOutcome* task = outcome.result.mutable_lease()->add_tasks();
  task->set_task_id(task_id);
  task->set_payload("payload of " + task_id);
  task->set_attempt(1);
  task->set_token(token);
  task->set_deadline_us(1'700'000'030'000'000);
  task->set_enqueued_us(1'700'000'000'500'000);
  storage::v1::Header* header = task->add_headers();
  header->set_name("content-type");
  header->set_value("text/plain");
  return outcome;
}

}  // namespace fila::api

#endif  // FILA_TESTS_UNIT_API_FAKE_BACKEND_H_
