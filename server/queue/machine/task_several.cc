// One command adds tasks to several queues: each task by itself, or all or none (docs/TASK-RULES.md, Several queues).
#include <algorithm>
#include <map>

#include "server/queue/machine/task_machine.h"

namespace fila::queue {
namespace {

using storage::v1::EnqueueException;
using storage::v1::EnqueueOutcome;

// A refusal under this id is about a whole command. No task has an id with a control character.
constexpr std::string_view kWholeCommand = "\1";

}  // namespace

void TaskMachine::EnqueueSeveral(const storage::v1::EnqueueSeveralCommand& command, EnqueueOutcome* outcome) {
  const std::optional<EnqueueException> refusal = command.atomic() ? FirstRefusal(command) : std::nullopt;
  uint32_t first = 0;  // the position of the part's first task
  for (const storage::v1::EnqueueCommand& part : command.parts()) {
    const uint32_t end = first + static_cast<uint32_t>(part.tasks_size());
    if (refusal.has_value()) {
      for (uint32_t position = first; position < end; ++position) {
        EnqueueException* exception = outcome->add_exceptions();
        exception->set_position(position);
        exception->set_kind(position == refusal->position() ? refusal->kind()
                                                            : storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED);
      }
    } else {
      EnqueueOutcome added;
      ViewEnqueue(part, &enqueue_);
      Enqueue(enqueue_, &added);
      for (auto& exception : *added.mutable_exceptions()) exception.set_position(first + exception.position());
      for (auto& warning : *added.mutable_warnings()) warning.set_position(first + warning.position());
      outcome->MergeFrom(added);
    }
    first = end;
  }
}

std::optional<EnqueueException> TaskMachine::FirstRefusal(const storage::v1::EnqueueSeveralCommand& command) {
  std::map<std::string_view, Load> loads;  // by queue
  uint32_t first = 0;
  for (const storage::v1::EnqueueCommand& part : command.parts()) {
    ViewEnqueue(part, &enqueue_);
    if (std::optional<EnqueueException> refusal = RefusalOfPart(enqueue_, &loads[part.queue()])) {
      refusal->set_position(first + refusal->position());
      return refusal;
    }
    first += static_cast<uint32_t>(part.tasks_size());
  }
  return std::nullopt;
}

// The caller may add a refused task again with another call. A late copy of this command would take it for a duplicate,
// and add the tasks of the other queues. So the queue also remembers that it has refused the command.
std::optional<EnqueueException> TaskMachine::RefusalOfPart(const EnqueueView& part, Load* load) {
  CachedQueue* queue = queues_.FindEvenDormant(part.queue);
  if (queue != nullptr) FreeRemovedIds(queue, part);
  EnqueueOutcome refused;
  if (RefuseAll(queue, part, load, &refused)) {
    const EnqueueException& cause = *std::ranges::find_if(refused.exceptions(), [](const EnqueueException& one) {
      return one.kind() != storage::v1::ENQUEUE_EXCEPTION_KIND_ABORTED;
    });
    const bool passes = cause.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_FULL ||
                        cause.kind() == storage::v1::ENQUEUE_EXCEPTION_KIND_PAUSED;
    if (passes) KeepRefusal(queue, kWholeCommand, part.call, cause.kind());
    return cause;
  }
  const auto kept = queue == nullptr ? std::nullopt : KeptRefusal(*queue, kWholeCommand, part.call);
  if (!kept.has_value()) return std::nullopt;
  EnqueueException cause;
  cause.set_kind(*kept);
  return cause;
}

}  // namespace fila::queue
