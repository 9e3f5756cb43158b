// Formats the tasks of `fila work --json`.
#ifndef FILA_CLIENT_CLI_WORK_TASK_JSON_H_
#define FILA_CLIENT_CLI_WORK_TASK_JSON_H_

#include <string>

#include "fila/v1/queue.pb.h"

namespace fila::cli {

// Returns the same text as Print(ToJson(task)), which takes about as long as all other work on a task. A test fails if
// LeasedTask has a field that is missing here.
std::string TaskJson(const v1::LeasedTask& task);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_WORK_TASK_JSON_H_
