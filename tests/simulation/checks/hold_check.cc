#include "tests/simulation/checks/hold_check.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/queue/machine/task_machine.h"
#include "server/queue/rows/lookup.h"
#include "server/queue/views/demand.h"
#include "server/queue/views/views.h"
#include "server/queue/views/wait_causes.h"
#include "tests/simulation/base/violation.h"
#include "tests/support/short_text.h"

namespace fila::sim {
namespace {

using storage::v1::Hold;
using storage::v1::TaskDetails;

constexpr char kUnsaid[] = "21 a task that nothing holds back is delivered";
constexpr char kInventedHold[] = "21 a task that is held back is not delivered";
constexpr char kHolders[] = "21 a hold names the tasks that cause it";
constexpr char kDemand[] = "21 demand counts the tasks that workers can get";

constexpr LogIndex kEntriesPerCheck = 16;
constexpr int kDequeuesMax = 8;

bool IsForAllWorkers(const Hold& hold) {
  return hold.kind() < Hold::KIND_LAST_ATTEMPT || hold.kind() > Hold::KIND_WORKER_FREED;
}
bool IsReady(const TaskDetails& task) { return task.state() == storage::v1::TASK_STATE_READY; }

class HoldProbe {
 public:
  HoldProbe(queue::MapTable table, const EntryHeader& header, uint32_t apply_version, PlantedBug bug)
      : table_(std::move(table)), first_(header), header_(header), apply_version_(apply_version), bug_(bug) {}

  bool is_restoring() const { return machine_.restore_state() == queue::RestoreState::kIncomplete; }

  void Check(const std::string& name) {
    queue_ = name;
    std::ignore = Lease("", 0);  // an entry ends what is overdue, such as the leases that a restore has just brought
    const queue::Demand demand = queue::ReadDemand(table_, machine_.lease_index(), queue_);
    Look();
    const storage::v1::QueueSettings settings = queue::ReadQueue(table_, queue_).value().settings;
    const bool exact = queue::FindQueue(table_, queue_).value().suspects == 0 &&
                       (settings.ordered_groups() || !settings.groups_were_ordered());
    uint64_t delivered = 0;
    const size_t tasks_before = tasks_.size();
    const auto held_before = CountHeld();
    for (int i = 0; i < kDequeuesMax; ++i) {
      const std::optional<std::string> busy = i % 2 == 0 ? BusyWorker(i / 2) : std::nullopt;
      const bool got = Dequeue(busy.value_or(absl::StrCat("probe-", i)), busy.has_value());
      delivered += got ? 1 : 0;
      // Demand can't foresee that a task with a key is outrun or held.
      if (tasks_.size() < tasks_before || CountHeld() > held_before) return;
      if (got || busy.has_value()) continue;
      const uint64_t expected = demand.At(header_.cluster_time_us, 0) - demand.leased;
      Require(delivered == expected || !exact, kDemand, "workers get ", delivered, " tasks instead of ", expected);
      break;
    }
    Require(demand.leased + delivered <= demand.At(header_.cluster_time_us), kDemand, "workers get more than that");
  }

 private:
  template <typename... Words>
  void Require(bool holds, const char* check, const Words&... what) const {
    if (!holds) throw Violation(check, absl::StrCat("after entry ", first_.index, ", in ", queue_, ": ", what...));
  }
  void RequireOf(const TaskDetails& task, bool holds, const char* check, const std::string& what) const {
    if (!holds) Require(false, check, what, ": ", ShortText(task));
  }

  ptrdiff_t CountHeld() const {
    return std::ranges::count_if(tasks_, [](const auto& known) {
      return std::ranges::count(known.second.holds(), Hold::KIND_KEY, &Hold::kind) > 0;
    });
  }

  void Look() {
    storage::v1::TaskQuery query;
    query.set_queue(queue_);
    query.set_max_tasks(UINT32_MAX);
    storage::v1::TaskPage page = queue::ReadTasks(table_, query).value();
    queue::AddHolds(table_, machine_.lease_index(), queue_, queue::kHoldersNamedMax, &page, bug_);
    tasks_.clear();
    for (TaskDetails& task : *page.mutable_tasks()) tasks_[task.task_id()].Swap(&task);
    for (const auto& [id, task] : tasks_) {
      for (const Hold& hold : task.holds()) {
        CheckHolders(task, hold);
        CheckEnd(task, hold);
      }
    }
  }

  void CheckHolders(const TaskDetails& task, const Hold& hold) const {
    const bool of_group = hold.kind() >= Hold::KIND_GROUP_ORDER && hold.kind() <= Hold::KIND_GROUP_LIMIT;
    if (!of_group && hold.kind() != Hold::KIND_QUEUE_LIMIT) return;
    const uint64_t named = std::min<uint64_t>(hold.holder_count(), queue::kHoldersNamedMax);
    RequireOf(task, named > 0 && std::cmp_equal(hold.holders_size(), named), kHolders, "holders are missing");
    for (const Hold::Holder& holder : hold.holders()) {
      const auto other = tasks_.find(holder.task_id());
      const bool fits =
          other != tasks_.end() && other->second.state() == holder.state() &&
          other->second.worker_id() == holder.worker_id() &&
          (of_group ? other->second.group() == task.group() : holder.state() == storage::v1::TASK_STATE_LEASED);
      RequireOf(task, fits && holder.task_id() != task.task_id(), kHolders, "a holder is wrong");
    }
  }

  void CheckEnd(const TaskDetails& task, const Hold& hold) const {
    if (hold.kind() == Hold::KIND_SNOOZE) {
      RequireOf(task, task.snoozes() > 0 && hold.until_us() == task.due_us(), kInventedHold, "its snooze is wrong");
    } else if (hold.kind() == Hold::KIND_GROUP_SNOOZE || hold.kind() == Hold::KIND_GROUP_RATE) {
      RequireOf(task, !task.group().empty() && hold.until_us() > header_.cluster_time_us, kInventedHold,
                "a hold is over");
    }
  }

  // One of the workers that have tasks, if there are any.
  std::optional<std::string> BusyWorker(size_t choice) const {
    std::vector<std::string> workers;
    for (const auto& [id, task] : tasks_) {
      if (task.state() == storage::v1::TASK_STATE_LEASED) workers.push_back(task.worker_id());
    }
    if (workers.empty()) return std::nullopt;
    return workers[(first_.index / kEntriesPerCheck + choice) % workers.size()];
  }

  // Returns whether the worker got a task.
  bool Dequeue(const std::string& worker_id, bool is_busy) {
    // The leader proposes a waiting dequeue only if its hint says that there is a task.
    std::ignore = Lease(worker_id, 0);
    const bool hinted = std::ranges::any_of(machine_.TakeHints().ready,
                                            [&](const auto& hint) { return hint.queue == queue_ && hint.ready > 0; });
    for (const auto& [id, task] : tasks_) {
      RequireOf(task, hinted || !IsReady(task) || !task.holds().empty(), kUnsaid, "the leader wakes no worker");
    }
    storage::v1::LeaseOutcome outcome = Lease(worker_id, 1);
    // As the leader does, if the task was held for its key.
    while (outcome.tasks().empty() && !outcome.queue().empty()) {
      Look();
      outcome = Lease(worker_id, 1);
    }
    if (!outcome.tasks().empty()) CheckDelivered(tasks_.at(outcome.tasks(0).task_id()), worker_id, is_busy);
    Look();  // even a dequeue without a task can choose its worker to be freed
    if (!outcome.tasks().empty()) return true;
    for (const auto& [id, task] : tasks_) {
      const bool held = is_busy ? !task.holds().empty() : std::ranges::any_of(task.holds(), IsForAllWorkers);
      RequireOf(task, held || !IsReady(task), kUnsaid, "worker '" + worker_id + "' gets nothing");
    }
    return false;
  }

  void CheckDelivered(const TaskDetails& task, const std::string& worker_id, bool is_busy) const {
    for (const Hold& hold : task.holds()) {
      const bool named =
          std::ranges::any_of(hold.holders(), [&](const auto& by) { return by.worker_id() == worker_id; });
      const bool applies = IsForAllWorkers(hold) || named || (hold.kind() == Hold::KIND_LAST_ATTEMPT && is_busy);
      RequireOf(task, !applies, kInventedHold, "worker '" + worker_id + "' gets it");
    }
  }

  // Cluster time stands still, so nothing becomes due.
  storage::v1::LeaseOutcome Lease(const std::string& worker_id, uint32_t tasks_max) {
    storage::v1::Command command;
    command.mutable_lease()->set_queue(queue_);
    command.mutable_lease()->set_worker_id(worker_id);
    command.mutable_lease()->set_max_tasks(tasks_max);
    command.mutable_lease()->set_lease_duration_us(kSecond);
    storage::v1::Batch batch;
    batch.set_apply_version(apply_version_);
    batch.add_commands(command.SerializeAsString());
    header_.previous_hash = header_.Hash();
    ++header_.index;
    const Entry entry = MakeEntry(header_, batch.SerializeAsString());
    header_ = entry.header;
    return machine_.Apply(entry, queue::Results::kWanted).results.at(0).lease();
  }

  queue::MapTable table_;
  queue::TaskMachine machine_{&table_};
  const EntryHeader first_;
  EntryHeader header_;  // of the last entry that was applied
  const uint32_t apply_version_;
  const PlantedBug bug_;
  std::string queue_;
  std::map<std::string, TaskDetails> tasks_;  // of that queue, by id
};

}  // namespace

void CheckHolds(const queue::MapTable& table, const Entry& entry, PlantedBug bug) {
  storage::v1::Batch batch;
  const bool is_due = entry.header.kind == EntryKind::kBatch && entry.header.index % kEntriesPerCheck == 0;
  if (!is_due || !batch.ParseFromString(*entry.body)) return;
  std::optional<HoldProbe> probe;
  for (const std::string& name : queue::FindQueueNames(table, "", SIZE_MAX)) {
    if (queue::FindQueue(table, name).value().ready == 0) continue;
    if (!probe.has_value()) probe.emplace(table, entry.header, batch.apply_version(), bug);
    if (!probe->is_restoring()) probe->Check(name);
  }
}

}  // namespace fila::sim
