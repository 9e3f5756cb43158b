// One queue on one state machine, without a cluster, under all of QueueOracle's checks.
#ifndef FILA_TESTS_SIMULATION_ORACLE_LONE_QUEUE_H_
#define FILA_TESTS_SIMULATION_ORACLE_LONE_QUEUE_H_

#include <cstdint>
#include <optional>

#include "absl/strings/str_cat.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/views/ready_times_cache.h"
#include "server/queue/views/views.h"
#include "tests/simulation/checks/hold_check.h"
#include "tests/simulation/oracle/queue_oracle.h"
#include "tests/unit/server/queue/machine_helper.h"

namespace fila::sim {

// Not thread-safe.
class LoneQueue {
 public:
  // Applies the command in an entry of its own, this much later than the last one. Throws Violation.
  storage::v1::CommandResult Apply(Micros after, const storage::v1::Command& command) {
    now_us_ += after;
    const Entry entry = log_.Append(EntryKind::kBatch, now_us_, queue::testing::BatchOf({command}, apply_version_));
    const queue::EntryResult result = machine_.Apply(entry, queue::Results::kWanted);
    CheckTwin(entry);
    oracle_.Committed(entry, result.results);
    oracle_.CheckCounts(table_);
    oracle_.CheckGroups(table_, machine_.lease_index());
    const queue::Hints hints = machine_.TakeHints();
    if (!hints.ready.empty()) hints_.ready = hints.ready;
    hints_.next_due_us = hints.next_due_us;
    oracle_.CheckHints(hints_);
    CheckHolds(table_, entry, PlantedBug::kNone);
    CheckRememberedTimes(hints);
    return result.results.at(0);
  }

  // For the next entries. It must not fall after the first one.
  void set_apply_version(uint32_t version) { apply_version_ = version; }
  // Replaces the twin with one that has just started from the rows. Both must write the same rows from now on.
  void RestartTwin() {
    twin_.reset();
    twin_table_ = table_;
    twin_.emplace(&twin_table_);
  }

  const queue::MapTable& table() const { return table_; }

 private:
  void CheckTwin(const Entry& entry) {
    if (!twin_.has_value()) return;
    twin_->Apply(entry, queue::Results::kNone);
    if (twin_table_.rows() == table_.rows()) return;
    throw Violation("a restart changes nothing", absl::StrCat("entry ", entry.header.index, " writes other rows"));
  }

  void CheckRememberedTimes(const queue::Hints& hints) {
    times_.ForgetChanged(hints);
    queue::VisitQueues(table_, "", [this](std::string_view name, const queue::QueueCounts& read) {
      const queue::QueueCounts remembered = queue::ReadQueue(table_, name, &times_).value();
      if (remembered.longest_ready_us != read.longest_ready_us ||
          remembered.oldest_ready_enqueued_us != read.oldest_ready_enqueued_us) {
        throw Violation("a list of queues shows their oldest tasks", "the hints did not name a queue that changed");
      }
      return true;
    });
  }

  queue::ReadyTimesCache times_;
  QueueOracle oracle_;
  queue::Hints hints_;  // what a leader would know
  queue::MapTable table_;
  queue::TaskMachine machine_{&table_};
  queue::MapTable twin_table_;
  std::optional<queue::TaskMachine> twin_;
  uint32_t apply_version_ = queue::kApplyVersion;
  queue::testing::Log log_;
  Micros now_us_ = queue::testing::kStartUs;
};

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_ORACLE_LONE_QUEUE_H_
