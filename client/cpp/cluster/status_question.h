// Asks one node for its status, without retries.
#ifndef FILA_CLIENT_CPP_CLUSTER_STATUS_QUESTION_H_
#define FILA_CLIENT_CPP_CLUSTER_STATUS_QUESTION_H_

#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "client/cpp/cluster/node.h"
#include "fila/v1/cluster.pb.h"

namespace fila::client {

struct Runtime;

struct StatusAnswer {
  grpc::Status status;
  v1::GetClusterStatusResponse response;
  std::string from;           // the IP address and port that answered
  absl::Duration round_trip;  // an estimate, if the connection had to be made first
};

// Call this on the client's loop. `done` runs there, too, unless the client stops first.
void AskStatus(Runtime& runtime, Node::Ptr node, absl::Duration timeout,
               absl::AnyInvocable<void(const StatusAnswer&) &&> done);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_CLUSTER_STATUS_QUESTION_H_
