// Prints what a call has done.
#ifndef FILA_CLIENT_CLI_BASE_REPORT_H_
#define FILA_CLIENT_CLI_BASE_REPORT_H_

#include <functional>
#include <ostream>
#include <string>

#include "absl/status/statusor.h"
#include "client/cli/base/command.h"
#include "client/cli/base/json.h"
#include "nlohmann/json.hpp"

namespace fila::cli {

// Prints the response as JSON, or `done` for people. Returns the exit code.
template <typename Response>
int Report(const Common& common, Console& console, const std::string& what, const absl::StatusOr<Response>& response,
           const std::function<std::string(const Response&)>& done) {
  if (!response.ok()) return FailNamed(console, what, response.status());
  if (common.format == Format::kJson) {
    console.out << Print(ToJson(*response)) << std::endl;
  } else {
    console.out << done(*response) << std::flush;
  }
  return kExitDone;
}

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_BASE_REPORT_H_
