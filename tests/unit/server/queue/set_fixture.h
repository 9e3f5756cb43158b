// A task machine with commands for sets. The usual set is "s".
#ifndef FILA_TESTS_UNIT_SERVER_QUEUE_SET_FIXTURE_H_
#define FILA_TESTS_UNIT_SERVER_QUEUE_SET_FIXTURE_H_

#include <algorithm>
#include <string>
#include <vector>

#include "server/queue/views/set_views.h"
#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {

class SetFixture : public MachineFixture {
 protected:
  static constexpr int64_t kAbandonUs = 3600 * kSecondUs;
  static constexpr auto kNotOpen = storage::v1::ENQUEUE_EXCEPTION_KIND_SET_NOT_OPEN;
  static constexpr auto kOutside = storage::v1::ENQUEUE_EXCEPTION_KIND_OUTSIDE_SET;
  static constexpr auto kDuplicate = storage::v1::ENQUEUE_EXCEPTION_KIND_DUPLICATE;

  // Its follow-up task goes to queue "after".
  Command Open(const std::string& name = "s", const std::string& payload = "zip") {
    Command command;
    storage::v1::ChangeSetCommand* change = command.mutable_change_set();
    change->set_name(name);
    change->set_request_id("r" + std::to_string(++changes_));
    change->mutable_open()->set_abandon_after_us(kAbandonUs);
    *change->mutable_open()->mutable_follow_up() = EnqueueTasks({Task("", payload)}, "after").enqueue();
    return command;
  }
  static storage::v1::TaskToAdd* FollowUpOf(Command* open) {
    return open->mutable_change_set()->mutable_open()->mutable_follow_up()->mutable_tasks(0);
  }
  Command Close(const std::string& name = "s") {
    Command command;
    command.mutable_change_set()->set_name(name);
    command.mutable_change_set()->set_number(Read(name).number());
    command.mutable_change_set()->set_close(true);
    return command;
  }
  Command Remove(const std::string& name = "s") {
    Command command = Close(name);
    command.mutable_change_set()->set_remove(true);
    return command;
  }
  Command Join(const std::vector<std::string>& task_ids, const std::string& queue = "q", const std::string& set = "s") {
    Command command = Enqueue(task_ids, queue);
    command.mutable_enqueue()->set_call(++changes_);
    for (storage::v1::TaskToAdd& task : *command.mutable_enqueue()->mutable_tasks()) task.set_set(set);
    return command;
  }
  static Command Complete(const LeasedTaskOutcome& task, const Command& follow_up) {
    Command command;
    *command.mutable_complete()->mutable_ack() = Ack(task.task_id(), task.token()).ack();
    *command.mutable_complete()->add_follow_ups() = follow_up.enqueue();
    return command;
  }
  static Command Purge() {
    Command command;
    command.mutable_purge_queue()->set_queue("q");
    return command;
  }
  void AckNext() {
    const LeasedTaskOutcome task = TakeOne();
    Run({Ack(task.task_id(), task.token())});
  }
  // As a leader without calls does: an empty batch whenever something is due.
  void Idle(int64_t span_us) {
    const int64_t until_us = now_us_ + span_us;
    for (int64_t due_us = 0; (due_us = machine_->TakeHints().next_due_us) != 0 && due_us <= until_us; Tick()) {
      now_us_ = std::max(now_us_, due_us);
    }
    now_us_ = until_us;
  }

  storage::v1::SetState Read(const std::string& name = "s") {
    const storage::v1::SetPage page = ReadSet(table_, name);
    return page.sets().empty() ? storage::v1::SetState() : page.sets(0);
  }
  // Pending, done and failed.
  std::vector<uint64_t> Members(const std::string& name = "s") {
    return {Read(name).pending(), Read(name).done(), Read(name).failed()};
  }
  uint64_t FollowUps() { return ReadQueue(table_, "after").value_or(QueueCounts()).added; }
  LeaseOutcome TakeFollowUps() { return RunOne(LeaseUpTo(9, "", "w", 30 * kSecondUs, "after")).lease(); }
  static std::vector<std::string> Headers(const LeasedTaskOutcome& task) {
    std::vector<std::string> headers;
    for (const storage::v1::Header& header : task.headers()) headers.push_back(header.name() + "=" + header.value());
    return headers;
  }
  // The kinds of all rows.
  std::string Kinds() {
    std::string kinds;
    for (const auto& [key, value] : table_.rows()) {
      if (!kinds.ends_with(key.front())) kinds += key.front();
    }
    return kinds;
  }
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_UNIT_SERVER_QUEUE_SET_FIXTURE_H_
