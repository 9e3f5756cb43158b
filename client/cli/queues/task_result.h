// Keeps a part of a task's result from passing for the whole.
#ifndef FILA_CLIENT_CLI_QUEUES_TASK_RESULT_H_
#define FILA_CLIENT_CLI_QUEUES_TASK_RESULT_H_

#include <string>

#include "client/cli/base/command.h"
#include "client/cli/base/json.h"
#include "client/cli/queues/notes.h"
#include "nlohmann/json.hpp"

namespace fila::cli {

// For a response with `result` and `result_problem`. If there is a problem, what is left is called `partial_result`.
template <typename Response>
nlohmann::ordered_json JsonWithResult(const Response& response) {
  nlohmann::ordered_json json = ToJson(response);
  if (response.result_problem().empty()) return json;
  json.erase("result");
  json.erase("result_base64");
  PutBytes("partial_result", response.result(), json);
  return json;
}

// Empty unless it is whole.
template <typename Response>
std::string WholeResult(const Response& response) {
  return response.result_problem().empty() ? response.result() : "";
}

// Reports the problem, if there is one, and returns the exit code.
inline int ReportResultProblem(const Console& console, const std::string& task_id, const std::string& problem) {
  if (problem.empty()) return kExitDone;
  Note(console, "task ", task_id, " is done, but its result is missing or incomplete: ", problem);
  return kExitFailed;
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_TASK_RESULT_H_
