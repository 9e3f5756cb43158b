// A task state machine with shortcuts for groups, snoozes and keys.
#ifndef FILA_TESTS_UNIT_CUSTOMER_FIXTURE_H_
#define FILA_TESTS_UNIT_CUSTOMER_FIXTURE_H_

#include <algorithm>
#include <string>
#include <vector>

#include "tests/unit/server/queue/machine_fixture.h"

namespace fila::queue::testing {

class CustomerFixture : public MachineFixture {
 protected:
  static storage::v1::TaskToAdd Of(const std::string& group, const std::string& task_id, uint32_t priority = 0) {
    storage::v1::TaskToAdd task = Task(task_id);
    task.set_group(group);
    task.set_priority(priority);
    return task;
  }
  static storage::v1::TaskToAdd Keyed(storage::v1::TaskToAdd task, int64_t max_delay_us = 0) {
    task.set_replace_key("k");
    task.set_max_delay_us(max_delay_us);
    return task;
  }
  static Command Snooze(const LeasedTaskOutcome& task, int64_t delay_us) {
    Command command = Nack(task.task_id(), task.token(), delay_us);
    command.mutable_nack()->set_snooze(true);
    return command;
  }
  static Command SnoozeGroup(const LeasedTaskOutcome& task, int64_t delay_us) {
    Command command = Snooze(task, delay_us);
    command.mutable_nack()->set_whole_group(true);
    return command;
  }
  Command Resume(const std::string& group) {
    Command command;
    command.mutable_configure_group()->set_queue("q");
    command.mutable_configure_group()->set_group(group);
    command.mutable_configure_group()->set_request_id(std::to_string(++changes_));
    command.mutable_configure_group()->set_change_pause(true);
    return command;
  }
  Command Pause(const std::string& group) {
    Command command = Resume(group);
    command.mutable_configure_group()->mutable_settings()->set_paused(true);
    return command;
  }
  CommandResult Add(const std::vector<storage::v1::TaskToAdd>& tasks) { return RunOne(EnqueueTasks(tasks)); }
  storage::v1::TaskDetails Details(const std::string& task_id) { return ReadTask(table_, "q", task_id)->tasks().at(0); }
  void Cancel(const std::string& task_id) {
    Command command;
    command.mutable_cancel()->set_queue("q");
    command.mutable_cancel()->add_tasks()->set_task_id(task_id);
    command.mutable_cancel()->mutable_tasks(0)->set_place(Details(task_id).place());
    Run({command});
  }
  void Purge() {
    Command command;
    command.mutable_purge_queue()->set_queue("q");
    Run({command});
  }
  void LimitGroups(uint32_t per_1000s, uint32_t burst) {
    Configure([=](auto* settings) {
      settings->set_group_deliveries_per_1000s(per_1000s);
      settings->set_group_burst(burst);
    });
  }
  std::vector<std::string> Drain() { return Ids(Take(1000)); }
  int64_t RowsOf(RowKind kind) {
    return std::ranges::count_if(table_.rows(),
                                 [kind](const auto& row) { return row.first[0] == static_cast<char>(kind); });
  }
  void Sweep() {
    for (int step = 0; step < 20; ++step) {
      Pass(10'000);
      Tick();
    }
  }
};

}  // namespace fila::queue::testing

#endif  // FILA_TESTS_UNIT_CUSTOMER_FIXTURE_H_
