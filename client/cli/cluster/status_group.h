// `fila status --group`: one customer in all queues.
#ifndef FILA_CLIENT_CLI_CLUSTER_STATUS_GROUP_H_
#define FILA_CLIENT_CLI_CLUSTER_STATUS_GROUP_H_

#include <string>

#include "absl/status/statusor.h"
#include "client/cli/base/options.h"

namespace fila::cli {

// The complete output.
absl::StatusOr<std::string> DescribeGroupStatus(client::Client& client, const std::string& group, Format format);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_CLUSTER_STATUS_GROUP_H_
