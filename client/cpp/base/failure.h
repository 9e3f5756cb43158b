// Decides what an error means: whether to retry, and whether the call may have taken effect. The rules are in the first
// comment of queue.proto.
#ifndef FILA_CLIENT_CPP_BASE_FAILURE_H_
#define FILA_CLIENT_CPP_BASE_FAILURE_H_

#include <grpcpp/support/status.h>

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fila/types.h"
#include "google/rpc/status.pb.h"

namespace fila::client {

struct Failure {
  absl::Status status;
  bool retry = false;       // another attempt with the same ids is safe and may succeed
  bool maybe_done = false;  // this attempt may have taken effect
  bool verdict = false;  // proves that earlier attempts did nothing either: after a success, this error is impossible
  bool connection = false;  // the node did not answer
  bool queue_full = false;  // so other queues may have room
  bool group_full = false;  // only that part of the queue is, so other groups may have room too
  absl::Duration retry_after = absl::ZeroDuration();
  bool wrong_cluster = false;  // the node belongs to another cluster
};

Failure Classify(const grpc::Status& status);
Failure Classify(const google::rpc::Status& status);

// For the library's own errors: sets what ReasonOf returns.
absl::Status WithReason(absl::Status status, const char* reason);
// Whether a task was refused because its set is missing or finished. Errors that can pass have the same status code.
bool IsSetNotOpen(const absl::Status& status);

// If a task was refused because its group is full: that group. Empty if the node does not know its name.
std::optional<std::string> FullGroupOf(const absl::Status& status);

// Whether a later call may succeed. The client has already retried this one until its deadline.
bool IsTemporary(const absl::Status& failure);

// Says why the node at `address` did not answer, for people. Uses plain words if nothing listens there or the name does
// not resolve, otherwise gRPC's message. NobodyAnswers (fila/types.h) recognizes these two cases.
std::string WhyUnreached(const std::string& address, const std::string& message);

// The error for a call that ended because its client was destroyed.
absl::Status ClientClosed();

// The error for a call that no node accepted within `timeout`, so nothing was done. `problem`: the reason, if known.
absl::Status NotTaken(absl::Duration timeout, const std::string& problem);

// The error for a call whose last attempt did nothing and failed with `last`, while an earlier attempt may have taken
// effect. Keeps the code of `last`, but not its message, which would be wrong for the earlier attempt. `problem`: why
// the later attempts failed, if known.
absl::Status EarlierTryUnanswered(const absl::Status& last, const std::string& problem = "");

// The status to return for a call or task whose last attempt failed with `last`. `earlier_maybe_done`: an earlier
// attempt may have taken effect.
absl::Status FinalStatus(const Failure& last, bool earlier_maybe_done);

// Marks `status` as a definite failure, or as an unknown outcome if `maybe_done`.
absl::Status WithOutcome(absl::Status status, bool maybe_done);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_BASE_FAILURE_H_
