// Adds a relay's tasks to Fila, and opens and closes its sets. Not thread-safe.
//
// Client::EnqueueBatch won't do: it repeats an atomic batch until a full queue has room, and other queues would wait.
#ifndef FILA_CLIENT_CLI_OUTBOX_BATCH_SENDER_H_
#define FILA_CLIENT_CLI_OUTBOX_BATCH_SENDER_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "fila/types.h"
#include "fila/v1/queue.pb.h"
#include "fila/v1/set.pb.h"

namespace fila::client {
class Core;
}  // namespace fila::client

namespace fila::cli {

// Whether the error says that this relay can't use the cluster now, and nothing about a task or a queue.
bool IsClusterOutage(const absl::Status& status);

class BatchSender {
 public:
  explicit BatchSender(client::Options options);
  ~BatchSender();

  // Returns a status for each task, unless the whole call fails. Each task names its queue, and those of a queue are
  // neighbours. None is added after a refused one of its queue: if any two share a queue, it is all or nothing.
  absl::StatusOr<std::vector<absl::Status>> Send(v1::EnqueueBatchRequest request);
  // Each makes its calls at the same time, and returns their answers in the same order.
  std::vector<absl::StatusOr<v1::OpenSetResponse>> OpenSets(std::vector<v1::OpenSetRequest> requests);
  std::vector<absl::StatusOr<v1::CloseSetResponse>> CloseSets(std::vector<v1::CloseSetRequest> requests);
  std::vector<absl::StatusOr<v1::GetSetResponse>> GetSets(std::vector<v1::GetSetRequest> requests);
  // Gives up after a short time.
  absl::StatusOr<bool> HasOrderedGroups(const std::string& queue);
  // OK if the leader answers. Changes nothing, and needs only the permission to add tasks to the queue.
  absl::Status Probe(const std::string& queue);

 private:
  std::unique_ptr<client::Core> core_;
};

}  // namespace fila::cli

#endif  // FILA_CLIENT_CLI_OUTBOX_BATCH_SENDER_H_
