// Reads the settings that a cluster has now, for `fila export` and `fila apply`.
#ifndef FILA_CLIENT_CLI_SETTINGS_CLUSTER_SETTINGS_H_
#define FILA_CLIENT_CLI_SETTINGS_CLUSTER_SETTINGS_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "fila/client.h"

namespace fila::cli {

struct ClusterQueues {
  struct Queue {
    v1::QueueSettings settings;
    uint64_t kept_bytes = 0;  // the size of its history
  };

  std::map<std::string, Queue> queues;  // without temporary ones
  v1::QueueSettings defaults;
};
absl::StatusOr<ClusterQueues> ReadAllQueues(client::Client& client);

// Those that have a rate or a limit of their own. None if the queue does not exist.
absl::StatusOr<std::map<std::string, v1::GroupSettings>> ReadOwnGroupSettings(client::Client& client,
                                                                              const std::string& queue);

absl::StatusOr<std::map<std::string, v1::Schedule>> ReadAllSchedules(client::Client& client);

// The names of the file's tables, such as "queues.mail.groups.ana".
std::string TableOfQueue(const std::string& queue);
std::string TableOfGroup(const std::string& queue, const std::string& group);
std::string TableOfSchedule(const std::string& schedule);

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_SETTINGS_CLUSTER_SETTINGS_H_
