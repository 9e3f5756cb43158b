// Completes a client's options from the environment, and checks them.
#ifndef FILA_CLIENT_CPP_CLUSTER_SETTINGS_H_
#define FILA_CLIENT_CPP_CLUSTER_SETTINGS_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "fila/security.h"
#include "fila/types.h"

namespace fila::client {

// Takes each path that is empty from its variable.
SecurityFiles WithEnvironment(SecurityFiles files);

// INVALID_ARGUMENT if the token must not go to one of the servers. `security` can be null.
absl::Status CheckTokenFor(const std::vector<std::string>& servers, const std::shared_ptr<const Security>& security);

// INVALID_ARGUMENT if an option is unusable, or any address is.
absl::Status CompleteOptions(Options* options);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_SETTINGS_H_
