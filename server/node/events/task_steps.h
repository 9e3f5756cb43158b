// Tells from an applied entry what happened to which task, so that people can follow a task through the protocol.
#ifndef FILA_SERVER_NODE_EVENTS_TASK_STEPS_H_
#define FILA_SERVER_NODE_EVENTS_TASK_STEPS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "server/queue/outcome.h"

namespace fila::node {

// For one entry. Nobody can read more, and the loop must not spend its time on them.
inline constexpr size_t kTaskStepsMax = 16;

// The events `task_step` for the first commands of a batch with this `body` and `result`. Pure.
std::vector<std::string> TaskSteps(std::string_view body, const queue::EntryResult& result);

}  // namespace fila::node

#endif  // FILA_SERVER_NODE_EVENTS_TASK_STEPS_H_
