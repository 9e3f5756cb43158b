#include "server/node/events/task_steps.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "common/text/quoted.h"
#include "server/queue/rows/enqueue_parser.h"

namespace fila::node {
namespace {

namespace stored = storage::v1;

// Larger commands are not parsed. A payload of the default limit fits.
constexpr size_t kStepCommandBytesMax = size_t{1100} << 10;

class StepList {
 public:
  explicit StepList(LogIndex index) : index_(index) {}

  void Read(const stored::Command& command, const stored::CommandResult& result) {
    if (result.has_enqueue() && command.has_enqueue()) Added(command.enqueue(), result.enqueue(), 0);
    if (result.has_enqueue() && command.has_enqueue_several()) {
      uint32_t first = 0;
      for (const stored::EnqueueCommand& part : command.enqueue_several().parts()) {
        Added(part, result.enqueue(), first);
        first += static_cast<uint32_t>(part.tasks_size());
      }
    }
    for (const auto& task : result.lease().tasks()) Add("leased", result.lease().queue(), task.task_id());
    if (command.has_ack()) Updated("acked", command.ack(), result.update());
    if (command.has_nack()) Updated(command.nack().snooze() ? "snoozed" : "failed", command.nack(), result.update());
    if (command.has_release()) Updated("released", command.release(), result.update());
    if (result.complete().status() == stored::LEASE_STATUS_OK && !result.complete().refused()) {
      const stored::CompleteCommand& complete = command.complete();
      for (const auto& lease : complete.ack().leases()) Add("acked", complete.ack().queue(), lease.task_id());
      for (int i = 0; i < std::min(complete.follow_ups_size(), result.complete().added_size()); ++i) {
        Added(complete.follow_ups(i), result.complete().added(i), 0);
      }
    }
  }

  bool full() const { return events_.size() == kTaskStepsMax; }
  const std::vector<std::string>& events() const { return events_; }

 private:
  void Add(const char* step, const std::string& queue, const std::string& task_id) {
    if (full()) return;
    events_.push_back(
        absl::StrCat("task_step queue=", queue, " task_id=", AsValue(task_id), " step=", step, " index=", index_));
  }

  // `first` is the position of the command's first task in `outcome`.
  void Added(const stored::EnqueueCommand& command, const stored::EnqueueOutcome& outcome, uint32_t first) {
    const auto tasks = static_cast<uint32_t>(command.tasks_size());
    for (uint32_t i = 0; i < tasks && first + i < kTaskStepsMax; ++i) {
      const bool added = std::none_of(outcome.exceptions().begin(), outcome.exceptions().end(),
                                      [&](const auto& exception) { return exception.position() == first + i; });
      if (added) Add("added", command.queue(), command.tasks(static_cast<int>(i)).task_id());
    }
  }

  template <typename Command>
  void Updated(const char* step, const Command& command, const stored::LeaseUpdateOutcome& outcome) {
    for (int i = 0; i < std::min(command.leases_size(), outcome.updates_size()); ++i) {
      if (outcome.updates(i).status() == stored::LEASE_STATUS_OK)
        Add(step, command.queue(), command.leases(i).task_id());
    }
  }

  const LogIndex index_;
  std::vector<std::string> events_;
};

}  // namespace

std::vector<std::string> TaskSteps(std::string_view body, const queue::EntryResult& result) {
  uint32_t apply_version = 0;
  std::vector<std::string_view> commands;
  if (!queue::ReadBatch(body, &apply_version, &commands)) return {};
  StepList steps(result.index);
  for (size_t i = 0; i < std::min({commands.size(), result.results.size(), kTaskStepsMax}) && !steps.full(); ++i) {
    stored::Command command;
    if (commands[i].size() > kStepCommandBytesMax) continue;
    if (command.ParseFromArray(commands[i].data(), static_cast<int>(commands[i].size()))) {
      steps.Read(command, result.results[i]);
    }
  }
  return steps.events();
}

}  // namespace fila::node
