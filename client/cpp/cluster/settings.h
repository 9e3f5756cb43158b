// Completes a client's options from the environment, and checks them.
#ifndef FILA_CLIENT_CPP_CLUSTER_SETTINGS_H_
#define FILA_CLIENT_CPP_CLUSTER_SETTINGS_H_

#include "absl/status/status.h"
#include "fila/security.h"
#include "fila/types.h"

namespace fila::client {

// Takes each path that is empty from its variable.
SecurityFiles WithEnvironment(SecurityFiles files);

// INVALID_ARGUMENT if an option is unusable, or any address is.
absl::Status CompleteOptions(Options* options);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_SETTINGS_H_
