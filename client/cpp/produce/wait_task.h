// Waits for the end of a task or a set.
#ifndef FILA_CLIENT_CPP_PRODUCE_WAIT_TASK_H_
#define FILA_CLIENT_CPP_PRODUCE_WAIT_TASK_H_

#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/cpp/cluster/core.h"
#include "fila/v1/queue.pb.h"
#include "fila/v1/set.pb.h"

namespace fila::client {

// One WaitTask or GetSet, with its retries. It gets request.wait, and `patience` beyond that. Blocks.
absl::StatusOr<v1::WaitTaskResponse> WaitOnce(Core& core, v1::WaitTaskRequest request, absl::Duration patience);
absl::StatusOr<v1::GetSetResponse> WaitOnce(Core& core, v1::GetSetRequest request, absl::Duration patience);

// See Client::WaitUntilDone. Blocks.
absl::StatusOr<v1::WaitTaskResponse> AwaitDone(Core& core, std::string_view queue, std::string_view task_id,
                                               absl::Duration timeout);

}  // namespace fila::client

#endif  // FILA_CLIENT_CPP_PRODUCE_WAIT_TASK_H_
