// `fila enqueue --wait` and `fila task wait`: waits for the end of a task, and prints its result.
#ifndef FILA_CLIENT_CLI_QUEUES_AWAIT_RESULT_H_
#define FILA_CLIENT_CLI_QUEUES_AWAIT_RESULT_H_

#include <string>

#include "client/cli/base/command.h"

namespace fila::cli {

// Returns the exit code. A signal ends the process, and the task goes on.
int AwaitResult(const Common& common, const std::string& queue, const std::string& task_id, Console& console);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_AWAIT_RESULT_H_
