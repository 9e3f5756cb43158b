// What `fila task get` shares with `fila queue stats`.
#ifndef FILA_CLIENT_CLI_TASK_H_
#define FILA_CLIENT_CLI_TASK_H_

#include <string>
#include <vector>

#include "client/cli/command.h"
#include "fila/v1/admin.pb.h"

namespace fila::cli {

// One row of a table for each reason.
std::vector<std::vector<std::string>> WaitRows(const google::protobuf::RepeatedPtrField<v1::WaitReason>& reasons,
                                               Console& console);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_TASK_H_
