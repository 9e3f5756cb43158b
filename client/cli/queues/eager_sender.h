// Sends atomic batches like Client::EnqueueBatch, but does not wait for a full group. Thread-safe.
#ifndef FILA_CLIENT_CLI_QUEUES_EAGER_SENDER_H_
#define FILA_CLIENT_CLI_QUEUES_EAGER_SENDER_H_

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "fila/types.h"
#include "fila/v1/queue.pb.h"

namespace fila::client {
class Core;
}  // namespace fila::client

namespace fila::cli {

class EagerSender {
 public:
  explicit EagerSender(client::Options options);
  ~EagerSender();

  // Each task must have its id and request id. client::FullGroupOf tells which group has no room.
  absl::StatusOr<std::vector<absl::StatusOr<client::Enqueued>>> Send(v1::EnqueueBatchRequest request);

 private:
  std::unique_ptr<client::Core> core_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_QUEUES_EAGER_SENDER_H_
