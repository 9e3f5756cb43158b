#include "server/replica/calls/command_summary.h"

#include "fila/storage/v1/command.pb.h"
#include "server/common/tasks/queue_of_enqueue.h"

namespace fila::replica {

CommandSummary Summarize(std::string_view command) {
  CommandSummary summary{.queue = std::string(QueueOfEnqueue(command))};
  queue::FindNewTasks(command, [&summary](std::string_view queue, const queue::NewTasks& tasks) {
    summary.new_tasks.push_back({.queue = std::string(queue), .tasks = tasks});
  });
  constexpr char kRedriveTag = storage::v1::Command::kRedriveFieldNumber << 3 | 2;
  if (command.starts_with(kRedriveTag)) {
    storage::v1::Command parsed;
    if (parsed.ParseFromArray(command.data(), static_cast<int>(command.size()))) {
      summary.moved_bytes = parsed.redrive().max_bytes();
    }
  }
  return summary;
}

}  // namespace fila::replica
